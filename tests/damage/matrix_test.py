#!/usr/bin/env python3
"""One file of one server is damaged, and nothing is lost.

  matrix_test.py --meta | --chunk   each pair of file and damage once
  matrix_test.py --sample           one pair for each kind of server
  matrix_test.py CASE...            such as chunk-wal-middle-bit-power-1

CAIRN_SEED chooses the member and the moment of each pair, and the sample.
"""

import functools
import itertools
import os
import random
import re
import sys

from damage_cluster import SERVERS, wait_until
from damages import DAMAGES, FILES, newest
from isolated_cases import main

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
MOMENTS = ("running", "stopped", "power")
# These stay after the repair, until the server is restarted.
RECORDS = {"CHECKSUM_ERROR", "META_DAMAGED"}
ABSENT = {"META_DOWN", "CHUNKSERVER_DOWN", "DISK_DOWN"}


def harm(cluster, victim, pattern, damage, moment):
    """Writes two more rounds and damages the file. All servers have been started on return."""
    def read():
        return newest(cluster.data(*victim), pattern).read_bytes()

    versions = [read()]
    cluster.start_all()
    cluster.wait_full()
    cluster.attach()
    cluster.write_round()
    versions.insert(0, read())
    cluster.write_round()
    cluster.meta_hash()
    cluster.detach()
    if moment == "power":
        cluster.cut_power()
        cluster.boot()
    if moment == "stopped":
        cluster.stop(*victim)
    damage(newest(cluster.data(*victim), pattern), versions)
    for server in SERVERS:
        if moment == "power" or (moment == "stopped" and server == victim):
            cluster.start(*server)
    cluster.leader(60)
    if cluster.has_ended(*victim):  # systemd would try again, and now there is a leader to tell.
        cluster.start(*victim)


def chunk_copies(cluster, number):
    """A block that came from the journal or from another member is padded with zeros."""
    paths = (cluster.data("chunk", number) / "chunks").rglob("*")
    return {path.name: path.read_bytes().rstrip(b"\0") for path in paths if path.is_file()}


def replace(cluster, kind, number):
    """The steps of the manual for a server that does not come back."""
    cluster.stop(kind, number)
    data = cluster.data(kind, number)
    if kind == "meta":
        listed = cluster.meta_ls()["members"]
        old = next(row["server"] for row in listed if row["address"] == cluster.frames[number])
        cluster.cairn("meta", "remove", old)
    data.rename(data.with_name("damaged"))
    cluster.start(kind, number)
    if kind == "meta":
        words = ["meta", "add", cluster.frames[number], "--grpc", cluster.grpc[number]]
        wait_until(lambda: cluster.cairn(*words, check=False).returncode == 0, 60, "the new member")
        return
    wait_until(lambda: len(cluster.status()["chunkservers"]) == 4, 60, "the new disk")
    cluster.cairn("repair", "now")
    old = replaced_disk(cluster)
    wait_until(lambda: cluster.cairn("server", "remove", old, check=False).returncode == 0, 120,
               "the old disk to be removed without giving anything up")


def replaced_disk(cluster):
    """Its own identity may be the damaged file, so it is the number that no other has."""
    texts = [(cluster.data("chunk", number) / "identity").read_text() for number in (1, 2, 3)]
    numbers = {int(re.search(r"^server (\d+)$", text, re.M).group(1)) for text in texts}
    return ({1, 2, 3} - numbers).pop()


def settle(cluster, victim, said):
    """Waits for full copies. A server that health names as down, and that has given up, is
    replaced. The codes that health shows are added to `said`."""
    def has_settled():
        codes = cluster.health_codes() - {"MOUNT_TROUBLE"}  # It outlasts its cause by a minute.
        said.update(codes)
        if "META_BEHIND" in codes and "transfer-leader" in cluster.cairn("health").stdout:
            cluster.cairn("meta", "transfer-leader", "--wait", check=False)
        if codes & ABSENT and "META_NO_LEADER" not in codes and has_given_up(cluster, victim):
            said.add("replaced")
            replace(cluster, *victim)
            return False
        return not codes - RECORDS and not has_given_up(cluster, victim)
    try:
        wait_until(has_settled, 120, "full copies")
    except AssertionError:
        print(cluster.cairn("health", check=False).stdout)
        raise


def has_given_up(cluster, victim):
    return cluster.has_ended(*victim) or (cluster.data(*victim) / "disk-failed").exists()


def survives(kind, file, damage, moment, number, cluster):
    victim, said = (kind, number), set()
    harm(cluster, victim, FILES[kind][file], DAMAGES[damage], moment)
    sound = [other for other in (1, 2, 3) if ("chunk", other) != victim]
    cluster.attach()
    cluster.assert_files_whole()
    kept = [chunk_copies(cluster, other) for other in sound]
    settle(cluster, victim, said)
    cluster.cairn("scrub", "start", "--wait", check=False)
    settle(cluster, victim, said)
    if moment == "running":  # Most files are read only at a start.
        cluster.stop(*victim)
        cluster.start(*victim)
        wait_until(lambda: has_given_up(cluster, victim) or is_back(cluster, victim), 60, "a start")
        settle(cluster, victim, said)
    assert kept == [chunk_copies(cluster, other) for other in sound], "a sound copy has changed"
    cluster.write_round()
    cluster.detach()
    cluster.attach()
    cluster.assert_files_whole()
    settle(cluster, victim, said)
    assert_full_copies(cluster)
    said.update(cluster.cairn("events", "--limit", 1000).stdout.split())
    print(" ".join(sorted(said & (RECORDS | ABSENT | {"DISK_DAMAGED", "replaced"}))) or "unnoticed")


def is_back(cluster, victim):
    log = (cluster.root / "log" / f"{victim[0]}{victim[1]}.log").read_text()
    since = log.rsplit("stopped", 1)[-1]
    return "metaserver started" in since or "joined the cluster" in since


def assert_full_copies(cluster):
    copies = [chunk_copies(cluster, number) for number in (1, 2, 3)]
    differing = {name: [len(copy.get(name, "")) for copy in copies]
                 for name in set().union(*copies)
                 if len({copy.get(name) for copy in copies}) > 1}
    assert copies[0] and not differing, f"chunk files differ, and have these sizes: {differing}"
    cluster.meta_hash()
    cluster.cairn("fsck")


def name_of(*parts):
    return "-".join(map(str, parts))


def choose(_):
    print(f"CAIRN_SEED={SEED}")
    chance, names = random.Random(SEED), []
    for kind, files in FILES.items():
        pairs = list(itertools.product(files, DAMAGES))
        chosen = [name_of(kind, *pair, chance.choice(MOMENTS), chance.randint(1, 3))
                  for pair in pairs]
        if "--sample" in sys.argv:
            names.append(chance.choice(chosen))
        elif f"--{kind}" in sys.argv:
            names += chosen
    assert names, __doc__
    return names


if __name__ == "__main__":
    main({name_of(kind, *case): functools.partial(survives, kind, *case)
          for kind, files in FILES.items()
          for case in itertools.product(files, DAMAGES, MOMENTS, (1, 2, 3))}, choose)
