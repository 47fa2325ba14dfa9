"""Disks that hang and chunkservers that keep leaving (decision 0032). It needs root."""

import contextlib
import itertools
import json
import multiprocessing
import os
import signal
import threading
import time

from harness import cluster, is_running, main, run, wait_until
from replication.fault_test import assert_equal, make_tree
from storage.disks_test import disk_of_its_own


@contextlib.contextmanager
def frozen(*places):
    try:
        for place in places:
            run("fsfreeze", "--freeze", place)
        yield
    finally:
        for place in places:
            run("fsfreeze", "--unfreeze", place, check=False)


class Writer:
    """It writes and syncs one file after another. It is a process, because every child of the
    test would inherit a thread's open file, and closing that waits for the cluster."""

    def __init__(self, directory):
        context = multiprocessing.get_context("fork")
        self._directory, self._ends = directory, context.Event()
        self._files, self._longest = context.RawValue("i"), context.RawValue("d")
        self._process = context.Process(target=self._write)

    def __enter__(self):
        self._directory.mkdir()
        self._process.start()
        return self

    def __exit__(self, kind, *_):
        self._ends.set()
        self._process.join(70)
        self._process.kill()
        assert kind or self._process.exitcode == 0, "the writer failed"

    def _write(self):
        while not self._ends.wait(0.02):
            began = time.monotonic()
            with open(self._directory / str(self._files.value % 100), "wb", buffering=0) as file:
                file.write(os.urandom(8192))
                os.fsync(file.fileno())
            self._longest.value = max(self._longest.value, time.monotonic() - began)
            self._files.value += 1

    @property
    def longest_seconds(self):
        return self._longest.value

    def advance(self, files):
        wanted = self._files.value + files
        wait_until(lambda: self._files.value >= wanted, 60, f"{files} more files")


def ailing_disk(c, key):
    found = [disk for disk in c.status()["chunkservers"] if int(disk.get(key, 0))]
    assert len(found) == 1, found
    return found[0]


def wait_for_codes(c, *codes, seconds=60):
    wait_until(lambda: c.health_codes() == set(codes), seconds, f"health to say only {codes}")


def cold_equal(directory, digests):
    for name in digests:
        with open(directory / name, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    assert_equal(directory, digests)


def an_idle_disk_that_hangs_is_named_replaced_and_taken_back():
    with cluster(chunkservers=4, meta=1) as c:
        c.give_disks(512)
        digests = make_tree(c.mount / "tree", files=40)
        c.wait_healthy()
        with frozen(c.directory / "chunk1"):
            wait_until(lambda: "DISK_HUNG" in c.health_codes(), 45, "DISK_HUNG")
            assert "hung" in c.cairn("server", "ls").stdout
            assert "hung" in c.cairn("disk", "ls").stdout
            wait_until(lambda: ailing_disk(c, "hung_ms")["active_groups"] == 0, 20, "it to leave")
            with Writer(c.mount / "new") as writer:
                writer.advance(100)
            wait_for_codes(c, "DISK_HUNG", seconds=120)
            disk = ailing_disk(c, "hung_ms")["server"]
            cold_equal(c.mount / "tree", digests)
        c.wait_healthy()
        wait_until(lambda: any(each["server"] == disk and each["active_groups"]
                               for each in c.status()["chunkservers"]), 60, "it to be used again")


def a_hung_disk_does_not_hold_up_the_repair_of_last_copies():
    with cluster(chunkservers=5, meta=1) as c:
        c.give_disks(512)
        digests = make_tree(c.mount / "tree", files=40)
        with frozen(c.directory / "chunk1"), Writer(c.mount / "new") as writer:
            wait_until(lambda: "DISK_HUNG" in c.health_codes(), 45, "DISK_HUNG")
            writer.advance(100)
            c.kill("chunk", 2)
            writer.advance(100)
            wait_for_codes(c, "DISK_HUNG", "CHUNKSERVER_DOWN", seconds=120)
            cold_equal(c.mount / "tree", digests)
            print(f"     the longest write took {writer.longest_seconds:.1f} s")


def nothing_is_lost_when_all_disks_hang_at_once():
    with cluster(meta=1) as c:
        c.give_disks(512)
        digests = make_tree(c.mount / "tree", files=40)
        with Writer(c.mount / "new") as writer:
            writer.advance(10)
            with frozen(*c.loops):
                wait_until(lambda: [item["code"] for item in c.health()].count("DISK_HUNG") == 3,
                           45, "all three to be named")
            writer.advance(100)
        c.wait_healthy()
        cold_equal(c.mount / "tree", digests)


def the_other_disks_of_its_chunkserver_serve_and_stop_in_order():
    with cluster(disks=2, meta=1) as c, disk_of_its_own(c, 1, 2):
        c.wait_healthy()
        pid, place = c.pid("chunk1"), c.directory / "chunk1"
        with Writer(c.mount / "new") as writer, frozen(place / "disk2"):
            wait_until(lambda: "2 of 2 up, 1 hung" in c.cairn("server", "ls").stdout, 45,
                       "one disk to be named")
            writer.advance(100)
            os.kill(pid, signal.SIGTERM)
            log = c.directory / "log/chunk1.log"
            wait_until(lambda: "exiting without waiting" in log.read_text(), 30, "the stop")
            clean = {path.parent.name: "clean 1" in path.read_text()
                     for path in place.glob("*/identity")}
            assert sorted(clean.values()) == [False, True] and not clean["disk2"], clean
        wait_until(lambda: not is_running(pid), 30, "the process to end")
        c.start("chunk", 1)
        c.wait_healthy()


@contextlib.contextmanager
def flapping(c, number):
    """The chunkserver is away for 5 s of every 10. Yields a function that counts the rounds."""
    pid, ends, rounds = c.pid(f"chunk{number}"), threading.Event(), []

    def flap():
        for what in itertools.cycle((signal.SIGSTOP, signal.SIGCONT)):
            os.kill(pid, what)
            rounds.append(what)
            if ends.wait(5):
                return os.kill(pid, signal.SIGCONT)
    thread = threading.Thread(target=flap)
    thread.start()
    try:
        yield lambda: rounds.count(signal.SIGCONT)
    finally:
        ends.set()
        thread.join()


def wait_rounds(rounds, count):
    wanted = rounds() + count
    wait_until(lambda: rounds() >= wanted, 10 * count + 10, f"{count} more rounds")


def a_flapping_server_is_passed_by_unless_it_is_needed():
    with cluster(meta=1) as c:
        digests = make_tree(c.mount / "tree", files=40)
        with flapping(c, 1) as rounds:
            wait_until(lambda: "SERVER_FLAPPING" in c.health_codes(), 45, "SERVER_FLAPPING")
            assert "flapping" in c.cairn("server", "ls").stdout
            with Writer(c.mount / "passed") as writer:
                wait_rounds(rounds, 3)
            assert writer.longest_seconds < 3, writer.longest_seconds
            assert ailing_disk(c, "probation_ms")["active_groups"] == 0
            c.kill("chunk", 2)
            with Writer(c.mount / "needed") as writer:
                writer.advance(20)
        c.start("chunk", 2)
        c.wait_healthy()
        cold_equal(c.mount / "tree", digests)


def a_flapping_server_is_replaced_and_maintenance_ends_its_probation():
    with cluster(chunkservers=4, meta=1) as c:
        digests = make_tree(c.mount / "tree", files=40)
        with flapping(c, 1):
            wait_for_codes(c, "SERVER_FLAPPING", seconds=120)
            disk = ailing_disk(c, "probation_ms")
            assert disk["active_groups"] == 0, disk
            assert not json.loads(c.cairn("repair", "ls", "--json").stdout).get("groups")
        c.cairn("server", "maintenance", disk["server"], "--for", "10m")
        wait_until(lambda: "SERVER_FLAPPING" not in c.health_codes(), 10, "the probation to end")
        c.cairn("server", "undrain", disk["server"])
        c.wait_healthy()
        cold_equal(c.mount / "tree", digests)


if __name__ == "__main__":
    main(an_idle_disk_that_hangs_is_named_replaced_and_taken_back,
         a_hung_disk_does_not_hold_up_the_repair_of_last_copies,
         nothing_is_lost_when_all_disks_hang_at_once,
         the_other_disks_of_its_chunkserver_serve_and_stop_in_order,
         a_flapping_server_is_passed_by_unless_it_is_needed,
         a_flapping_server_is_replaced_and_maintenance_ends_its_probation)
