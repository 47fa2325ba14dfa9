"""Files at 4+2 on three to six hosts: lost hosts and pairs of disks are read around and rebuilt.

The nightly tier loses every host and every pair of a chunk's parts. CAIRN_SEED repeats the choice
of the other tiers.
"""

import collections
import contextlib
import itertools
import os
import random
import re
import shutil
import sys
import tempfile

from files.classes_test import answer
from files.layout_test import where
from hand_made import HandMadeCluster
from harness import main, run, scaled, sha256, wait_until
from replication.repair_test import is_whole
from storage.erasure_coding_test import (apply, assert_digests, coded_directory, user,
                                         write_odd_files)

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))


class Hosts(HandMadeCluster):
    """Each chunkserver has a loopback address of its own as its host name. A disk is named by its
    slot, (host, bay), which its replacement inherits."""

    def __init__(self, root, hosts, disks):
        super().__init__(root, metaservers=1, mounts=0, chunkservers=hosts, copies=3)
        for host, address in self.chunks.items():
            self.chunks[host] = address.replace("127.0.0.1", f"127.0.0.{10 + host}")
        self.slots = set(itertools.product(self.chunks, range(disks)))
        self.lost = set()

    def place(self, slot):
        return self.directory / f"chunk{slot[0]}/disk{slot[1]}"

    def disk_id(self, slot):
        return int(re.search(r"^server (\d+)$", (self.place(slot) / "identity").read_text(),
                             re.MULTILINE)[1])

    def start(self, kind, number):
        """A chunkserver starts with the disks that are not lost, if it has any."""
        if kind == "chunk":
            places = [str(self.place(slot)) for slot in sorted(self.slots - self.lost)
                      if slot[0] == number]
            if not places:
                return
            config = self.directory / f"chunk{number}/chunkserver.toml"
            config.write_text(f"directories = {places}\n" + config.read_text().split("\n", 1)[1])
        super().start(kind, number)

    def up(self):
        self.write_files()
        self.start("meta", 1)
        self.found()
        self.cairn("repair", "grace", "1h")
        for host in self.chunks:
            self.start("chunk", host)
        self.wait_for_disks()
        self.mounts.append(self.root / "mnt")
        self.mount.mkdir()
        self.cairn("mount", self.mount, "-o", f"log={self.directory}/log/mount.log")
        return self

    def wait_for_disks(self):
        def are_up():
            present = self.slots - self.lost
            up = {disk["server"] for disk in answer(self, "disk", "ls")
                  if disk["up"] and int(disk["total_bytes"]) > 0}
            return len(up) == len(present) and all(
                (self.place(slot) / "identity").exists() and self.disk_id(slot) in up
                for slot in present)
        wait_until(are_up, 60, "exactly the remaining disks to be up")

    def restart_hosts(self, slots):
        for host in {host for host, _ in slots}:
            self.kill("chunk", host)
            self.start("chunk", host)

    def lose(self, slots):
        self.lost = set(slots)
        self.restart_hosts(slots)

    def replace_lost_disks(self):
        """Follows "Replace a disk" in docs/operations/chunkservers.md."""
        slots, self.lost = self.lost, set()
        old_disks = [self.disk_id(slot) for slot in slots]
        for slot in slots:
            shutil.rmtree(self.place(slot))
        self.restart_hosts(slots)
        self.wait_for_disks()
        self.cairn("repair", "grace", "1s")
        # Groups look complete until the leader has taken the lost disks out of them.
        wait_until(lambda: not any(int(disk["groups"]) for disk in answer(self, "disk", "ls")
                                   if disk["server"] in old_disks) and is_whole(self),
                   180, "all groups to be complete", backs_off=False)
        self.cairn("repair", "grace", "1h")
        for disk in old_disks:
            self.cairn("disk", "remove", disk)
        self.wait_healthy()

    def stored_parts(self):
        """Returns the name and hash of each part that has blocks; an empty one needs no file.
        Rebalancing may remove files meanwhile."""
        parts = set()
        for path in itertools.chain.from_iterable(map(self.chunk_files, self.chunks)):
            with contextlib.suppress(FileNotFoundError):
                if path.stat().st_size:
                    parts.add((path.name, sha256(path)))
        return parts

    def slots_of_parts(self, path):
        """Returns the six slots of each written chunk."""
        slots = {self.disk_id(slot): slot for slot in self.slots}
        return [[slots[member["server"]] for member in chunk["members"]
                 if member["state"] == "MEMBER_ACTIVE"]
                for chunk in where(self, path)["chunks"] if chunk["written"]]


@contextlib.contextmanager
def running_hosts(hosts, disks):
    root = tempfile.mkdtemp(prefix="cairn-", dir=os.environ.get("CAIRN_TEST_ROOT", "/tmp"))
    made = Hosts(root, hosts, disks)
    try:
        yield made.up()
    except BaseException:
        print(*made.logs(), sep="\n", file=sys.stderr)
        raise
    finally:
        made.end()
        shutil.rmtree(root, ignore_errors=True)


def assert_spread(c, paths):
    def is_safest():
        coded, = (each for each in answer(c, "layout", "status")["pools"] if "code" in each["pool"])
        wanted = {"hosts": 2 if len(c.chunks) == 6 else 1, "disks": 2}
        return coded["tolerance"] == wanted and is_whole(c)

    for slots in itertools.chain.from_iterable(map(c.slots_of_parts, paths)):
        parts_by_host = collections.Counter(host for host, _ in slots)
        assert len(slots) >= 6 and max(parts_by_host.values()) <= 2, slots
    wait_until(is_safest, 120, "the pool to survive what the manual says")


def lose_and_rebuild(hosts, disks):
    print(f"CAIRN_SEED={SEED}", flush=True)
    chance = random.Random(SEED + hosts)
    with running_hosts(hosts, disks) as c:
        cold = coded_directory(c)
        digests = write_odd_files(cold)
        apply(c, cold)
        parts = c.stored_parts()
        count = 6 * sum(len(c.slots_of_parts(path)) for path in digests)
        assert int(answer(c, "fsck")["chunks_seen"]) == count
        assert_spread(c, digests)

        def rebuild():
            c.replace_lost_disks()
            assert_spread(c, digests)
            found = c.stored_parts()
            assert parts <= found, f"missing {parts - found}, new {found - parts}"
            assert int(answer(c, "fsck")["chunks_seen"]) >= count
            assert_digests(digests)

        for pair in chance.sample(list(itertools.combinations(range(6), 2)), scaled(2, 15)):
            slots = c.slots_of_parts(cold / "dense")[0]
            print(f"losing the parts {pair}", flush=True)
            c.lose([slots[part] for part in pair])
            assert_digests(digests)
            rebuild()
        for host in chance.sample(list(c.chunks), scaled(1, hosts)):
            print(f"losing host {host}", flush=True)
            c.lose([slot for slot in c.slots if slot[0] == host])
            assert_digests(digests)
            c.wait_for_disks()
            user("snapshot", "create", cold, f"without{host}")
            assert_digests({cold / f".snapshots/without{host}" / path.name: digest
                            for path, digest in digests.items()})
            rebuild()
        c.cairn("scrub", "start", "--wait")
        c.cairn("fsck")


def a_dead_host_is_removed_without_accepting_a_loss():
    with running_hosts(3, disks=2) as c:
        cold = coded_directory(c)
        digests = write_odd_files(cold)
        apply(c, cold)
        disks = [c.disk_id((3, bay)) for bay in range(2)]
        c.lose([(3, 0), (3, 1)])
        c.wait_for_disks()
        for disk in disks:
            wait_until(lambda d=disk: c.cairn("disk", "remove", d, check=False).returncode == 0,
                       60, "the disk's lease to end")
        assert_digests(digests)
        wait_until(lambda: "the code 4+2 needs 3 hosts" in c.cairn("health", check=False).stdout,
                   60, "health to ask for a third host")


def the_cluster_heals_after_lost_sets_were_given_up():
    def give_up(disk):
        refused = c.cairn("disk", "remove", disk, check=False)
        count = re.search(r"--give-up (\d+)", refused.stderr)
        if count:
            refused = c.cairn("disk", "remove", disk, "--give-up", count[1], check=False)
        return disk not in {each["server"] for each in answer(c, "disk", "ls")}

    with running_hosts(5, disks=2) as c:
        cold = coded_directory(c)
        write_odd_files(cold)
        apply(c, cold)
        slots = list(itertools.product((4, 5), range(2)))
        disks = [c.disk_id(slot) for slot in slots]
        c.lose(slots)
        c.wait_for_disks()
        c.cairn("repair", "grace", "1s")
        for disk in disks:
            wait_until(lambda d=disk: give_up(d), 60, "the disk to be removed")
        run("rm", "-r", cold)
        c.empty_trash()
        c.wait_healthy()
        cold = coded_directory(c)
        digests = write_odd_files(cold)
        apply(c, cold)
        assert_digests(digests)


def parts_are_spread_again_after_a_disk_has_changed_its_host():
    with running_hosts(3, disks=2) as c:
        cold = coded_directory(c)
        digests = write_odd_files(cold)
        apply(c, cold)
        for host in (2, 3):
            c.stop("chunk", host)
        c.place((3, 1)).rename(c.place((2, 2)))
        c.slots ^= {(3, 1), (2, 2)}
        for host in (2, 3):
            c.start("chunk", host)
        # After so short a stop, the leader may still list all disks as they were.
        wait_until(lambda: sum(disk["host"] == "127.0.0.12"
                               for disk in c.status()["chunkservers"]) == 3,
                   60, "the disk to join on its new host")
        c.wait_for_disks()
        c.wait_healthy(300)  # Hundreds of groups move, and a disk takes only a few per heartbeat.
        coded, = (each for each in answer(c, "layout", "status")["pools"] if "code" in each["pool"])
        assert coded["tolerance"]["hosts"] == 1
        assert_digests(digests)


def three_hosts_of_two_disks_rebuild_what_they_lose():
    lose_and_rebuild(3, disks=2)


def four_hosts_of_two_disks_rebuild_what_they_lose():
    lose_and_rebuild(4, disks=2)


def five_hosts_of_two_disks_rebuild_what_they_lose():
    lose_and_rebuild(5, disks=2)


def six_hosts_of_one_disk_rebuild_what_they_lose():
    lose_and_rebuild(6, disks=1)


if __name__ == "__main__":
    main(the_cluster_heals_after_lost_sets_were_given_up,
         a_dead_host_is_removed_without_accepting_a_loss,
         parts_are_spread_again_after_a_disk_has_changed_its_host,
         three_hosts_of_two_disks_rebuild_what_they_lose,
         four_hosts_of_two_disks_rebuild_what_they_lose,
         five_hosts_of_two_disks_rebuild_what_they_lose,
         six_hosts_of_one_disk_rebuild_what_they_lose)
