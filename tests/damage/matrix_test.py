#!/usr/bin/env python3
"""One file of one server is damaged, and nothing is lost.

  matrix_test.py --meta | --chunk   every fifth pair of file and damage; all in the nightly tier
  matrix_test.py --sample           one pair for each kind of server
  matrix_test.py CASE...            such as chunk-wal-middle-bit-power-1

CAIRN_SEED chooses the member and the moment of each pair, and the sample.
"""

import functools
import itertools
import json
import os
import pathlib
import random
import re
import sys

from damage_cluster import SERVERS, contents, is_inline, run, wait_until
from damages import (DAMAGES, FILES, IMPOSSIBLE, assert_kinds_are_known, damage_file,
                     may_be_unnoticed)
from harness import scaled
from isolated_cases import main

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
MOMENTS = ("running", "stopped", "power")
# These stay after the repair, until the server is restarted.
RECORDS = {"CHECKSUM_ERROR", "META_DAMAGED"}
ABSENT = {"META_DOWN", "CHUNKSERVER_DOWN", "DISK_DOWN"}
DAMAGE_CODES = RECORDS | {"DISK_DAMAGED", "DISK_OUTDATED"}


class Reports:
    """Collects the codes by which health and the events name the damaged member."""

    def __init__(self, cluster, victim):
        self.codes = set()
        if victim[0] == "meta":
            self.subject = f"metaserver .* at {cluster.frames[victim[1]]}"
        else:
            self.disk = disk_id(cluster, victim[1])
            self.subject = f"(chunkserver|disk) {self.disk}"

    def of_victim(self, items):
        return {item["code"] for item in items if re.fullmatch(self.subject, item["subject"])}

    def add(self, items):
        """That a server is absent does not count here, because any restart shows that."""
        for item in items:
            if item["code"] in DAMAGE_CODES:
                assert self.of_victim([item]), f"a sound member is blamed: {item}"
                self.codes.add(item["code"])


def disk_id(cluster, number):
    identity = (cluster.data("chunk", number) / "identity").read_text()
    return re.search(r"^server (\d+)$", identity, re.M).group(1)


def pretend_snapshots(data):
    """Gives the state the names that it has after two snapshots. Returns the image after one."""
    (data / "state").rename(data / "state-2")
    (data / "state-current").write_text("2\n")
    run("sync", "--file-system", data)
    return {pathlib.Path("state-current"): b"1\n"}


def prepare(cluster, victim, file, moment):
    """Writes two more rounds, up to the moment of the damage. Returns the victim's earlier images,
    the latest first."""
    images = cluster.images_of_template(*victim)
    if file == "pointer":
        images.insert(0, pretend_snapshots(cluster.data(*victim)))
    cluster.start_all()
    cluster.wait_full()
    cluster.attach()
    cluster.write_round()
    if moment != "power":  # A power cut may leave less than this image has.
        images.insert(0, cluster.image_of(*victim))
    cluster.write_round()
    cluster.meta_hash()
    cluster.detach()
    if file == "lock":  # Nobody else syncs it, and an empty file has nothing to damage.
        run("sync", cluster.data(*victim) / "lock")
    if moment == "power":
        cluster.cut_power()
        cluster.boot()
    if moment == "stopped":
        cluster.stop(*victim)
    return images


def start_again(cluster, victim, moment):
    for server in SERVERS:
        if moment == "power" or (moment == "stopped" and server == victim):
            cluster.start(*server)
    cluster.leader(60)
    if cluster.has_ended(*victim):  # systemd would try again, and now there is a leader to tell.
        cluster.start(*victim)


def chunk_files(cluster, number):
    return list((cluster.data("chunk", number) / "chunks").glob("*/*"))


def chunk_copies(cluster, number):
    """A block that came from the journal or from another member is padded with zeros."""
    return {path.name: path.read_bytes().rstrip(b"\0") for path in chunk_files(cluster, number)}


def chunk_marks(cluster, numbers, moment):
    """They change when a chunk file is replaced or written. After a power cut the journal is
    written back into the files, so there only a replacement shows."""
    return {(path, path.stat().st_ino, moment == "power" or path.stat().st_mtime_ns)
            for number in numbers for path in chunk_files(cluster, number)}


def assert_sound_copies_stay(cluster, numbers, moment, marks):
    changed = marks - chunk_marks(cluster, numbers, moment)
    assert not changed, f"sound copies were written, replaced or removed: {changed}"
    written = sorted(contents(name, version).rstrip(b"\0")
                     for name, version in cluster.expected().items() if not is_inline(name))
    for number in numbers:
        copies = sorted(chunk_copies(cluster, number).values())
        assert copies == written, f"chunk{number} does not hold what was written"


def assert_sound_members_stay(cluster, victim):
    for server in set(SERVERS) - {victim}:
        assert not has_given_up(cluster, server), f"{server} has given up"
        data = cluster.data(*server)
        moved = [*data.glob("aside/*"), *data.glob("salvaged/*")]
        assert not moved, f"sound copies were set aside: {moved}"


def replace(cluster, kind, number, reports):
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
    old = reports.disk
    wait_until(lambda: cluster.cairn("server", "remove", old, check=False).returncode == 0, 120,
               "the old disk to be removed without giving anything up")


def settle(cluster, victim, reports):
    """Waits for full copies. The victim is replaced if health says so, or if it has given up and
    health names it as down."""
    def has_settled():
        items = cluster.health()
        reports.add(items)
        # MOUNT_TROUBLE outlasts its cause by a minute.
        codes = {item["code"] for item in items} - {"MOUNT_TROUBLE"}
        if "META_BEHIND" in codes and "transfer-leader" in cluster.cairn("health").stdout:
            cluster.cairn("meta", "transfer-leader", "--wait", check=False)
        down = reports.of_victim(items) & ABSENT if has_given_up(cluster, victim) else set()
        is_condemned = any("replace this metaserver" in item["text"] for item in items)
        if (down or is_condemned) and "META_NO_LEADER" not in codes:
            reports.codes |= down | {"replaced"}
            replace(cluster, *victim, reports)
            return False
        return not codes - RECORDS and not has_given_up(cluster, victim)
    try:
        wait_until(has_settled, 120, "full copies")
    except AssertionError:
        print(cluster.cairn("health", check=False).stdout)
        raise


def has_given_up(cluster, victim):
    return cluster.has_ended(*victim) or (cluster.data(*victim) / "disk-failed").exists()


def read_everything(cluster, victim, file, reports):
    """Chunks and tables show damage only where they are read."""
    settle(cluster, victim, reports)
    if victim[0] == "chunk":
        cluster.cairn("scrub", "start", "--wait", check=False)
    elif file == "table":  # Only a leader reads all rows, and only to save or send a snapshot.
        if cluster.leader() != victim[1]:
            server = cluster.server_id(victim[1])
            cluster.cairn("meta", "transfer-leader", server, "--wait", check=False)
        cluster.cairn("meta", "backup", "save", cluster.root / "snapshot", check=False)
    settle(cluster, victim, reports)


def survives(kind, file, damage, moment, number, cluster):
    victim = (kind, number)
    reports = Reports(cluster, victim)
    sound = [other for other in (1, 2, 3) if ("chunk", other) != victim]
    images = prepare(cluster, victim, file, moment)
    marks = chunk_marks(cluster, sound, moment)
    damage_file(cluster.data(*victim), kind, file, damage, images)
    start_again(cluster, victim, moment)
    cluster.attach()
    cluster.assert_files_whole()
    read_everything(cluster, victim, file, reports)
    if moment == "running":  # Most files are read only at a start.
        cluster.stop(*victim)
        cluster.start(*victim)
        wait_until(lambda: has_given_up(cluster, victim) or is_back(cluster, victim), 60, "a start")
        read_everything(cluster, victim, file, reports)
    assert_sound_copies_stay(cluster, sound, moment, marks)
    cluster.write_round()
    cluster.detach()
    cluster.attach()
    cluster.assert_files_whole()
    settle(cluster, victim, reports)
    assert_full_copies(cluster)
    assert_sound_members_stay(cluster, victim)
    for server in SERVERS:
        assert_kinds_are_known(server[0], cluster.data(*server))
    reports.add(json.loads(cluster.cairn("events", "--json", "--limit", 1000).stdout))
    assert reports.codes or may_be_unnoticed(name_of(kind, file, damage, moment)), \
        "neither health nor an event has named the damage"
    print(" ".join(sorted(reports.codes)) or "unnoticed")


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


def pairs_of(kind):
    return [pair for pair in itertools.product(FILES[kind], DAMAGES) if pair not in IMPOSSIBLE]


def choose(_):
    print(f"CAIRN_SEED={SEED}")
    chance, names = random.Random(SEED), []
    for kind in FILES:
        chosen = [name_of(kind, *pair, chance.choice(MOMENTS), chance.randint(1, 3))
                  for pair in pairs_of(kind)]
        if "--sample" in sys.argv:
            names.append(chance.choice(chosen))
        elif f"--{kind}" in sys.argv:
            # The stride is below the number of damages, so each file gets at least one.
            stride = scaled(5, 1)
            names += chosen[chance.randrange(stride)::stride]
    assert names, __doc__
    return names


if __name__ == "__main__":
    main({name_of(kind, *pair, *case): functools.partial(survives, kind, *pair, *case)
          for kind in FILES for pair in pairs_of(kind)
          for case in itertools.product(MOMENTS, (1, 2, 3))}, choose)
