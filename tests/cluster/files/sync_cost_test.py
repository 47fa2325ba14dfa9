"""Counts what synced and large writes cost the servers: flushes, wake-ups and written bytes."""

import collections
import contextlib
import os
import pathlib
import re
import signal
import sqlite3
import subprocess
import time

from harness import cluster, main, wait_until

BLOCK = 4096
MIB = 1 << 20
ROUNDS = 200
FLUSHES = ("fsync", "fdatasync", "syncfs")
CHECKPOINT_SECONDS = 5
TIMER_SECONDS = 0.2  # The mount commits times, and the leader frees files, at most so often.
COMMIT_DELAY_SECONDS = 0.1
RAFT_TICK_SECONDS = 0.02


def threads_of(c, name):
    return list(pathlib.Path(f"/proc/{c.pid(name)}/task").iterdir())


def status_of(thread, key):
    return int(re.search(rf"^{key}:\s+(\d+)", (thread / "status").read_text(), re.M)[1])


class Trace:
    """The flushes of all servers by what they flush, and the files that the servers open."""

    def __init__(self, c):
        self.flushes = collections.Counter()
        self.opened = collections.Counter()
        self.seconds = 0
        self._cluster = c
        self._path = c.root / "trace"

    def __enter__(self):
        c = self._cluster
        self._began = time.monotonic()
        self._strace = subprocess.Popen(
            ["strace", "-qq", "-f", "-y", "-o", self._path, "-e",
             f"trace=openat,{','.join(FLUSHES)}", *(f"-p{c.pid(n)}" for n in c.server_names())])
        wait_until(self._is_attached, 60, "strace to attach to every thread")
        return self

    def _is_attached(self):
        c = self._cluster
        assert self._strace.poll() is None, "strace has ended; it needs the right to trace"
        with contextlib.suppress(OSError):  # A thread may end meanwhile.
            return all(status_of(thread, "TracerPid")
                       for name in c.server_names() for thread in threads_of(c, name))

    def __exit__(self, *_):
        self._strace.send_signal(signal.SIGINT)
        self._strace.wait(60)
        self.seconds = time.monotonic() - self._began
        text = self._path.read_text()
        for path in re.findall(rf"(?:{'|'.join(FLUSHES)})\(\d+<([^>]*)>", text):
            kind = re.search(r"/(?:meta|chunk)\d+/(log|index)\b", path)
            self.flushes[kind[1] if kind else "files"] += 1
        self.opened.update(re.findall(r'openat\([^"]*"([^"]*)"', text))

    def assert_at_most(self, log, index):
        """The counts are per round and copy. Timers add some, however many rounds there are."""
        checkpoints = 1 + self.seconds / CHECKPOINT_SECONDS
        timers = 4 + self.seconds / TIMER_SECONDS
        per_checkpoint = 4  # It syncs files and their directories.
        print(f"     {dict(self.flushes)} in {ROUNDS} rounds and {self.seconds:.1f} s")
        assert self.flushes["log"] <= 3 * (log * ROUNDS + 4 * timers), self.flushes
        most_index_flushes = 3 * (index * ROUNDS + 2 * timers)
        assert 3 * ROUNDS <= self.flushes["index"] <= most_index_flushes, self.flushes
        assert self.flushes["files"] <= 3 * (4 + per_checkpoint * checkpoints), self.flushes


@contextlib.contextmanager
def file_in_chunks(c):
    c.wait_healthy()
    with open(c.mount / "file", "wb", buffering=0) as file:
        file.write(os.urandom(16 * BLOCK))
        os.fsync(file.fileno())
        yield file


def append(file):
    for _ in range(ROUNDS):
        file.write(os.urandom(BLOCK))
        os.fsync(file.fileno())


def an_append_and_an_overwrite_take_three_flushes():
    with cluster() as c, file_in_chunks(c) as file:
        with Trace(c) as trace:
            append(file)
        trace.assert_at_most(log=0, index=1)
        assert not trace.opened["/proc/sys/kernel/random/boot_id"], trace.opened
        with Trace(c) as trace:
            for number in range(ROUNDS):
                os.pwrite(file.fileno(), os.urandom(BLOCK), number * BLOCK)
                os.fdatasync(file.fileno())
        trace.assert_at_most(log=0, index=1)


def a_sqlite_transaction_takes_nine_flushes():
    with cluster() as c:
        c.wait_healthy()
        with contextlib.closing(sqlite3.connect(c.mount / "db", isolation_level=None)) as database:
            database.execute("create table t(v)")
            for _ in range(20):  # The mount gets its delegation meanwhile.
                database.execute("insert into t values(1)")
            with Trace(c) as trace:
                for _ in range(ROUNDS):
                    database.execute("insert into t values(1)")
        trace.assert_at_most(log=2, index=1)


def log_entries(c):
    return int(c.status()["metaserver"]["applied_index"])


def two_mounts_in_one_directory_take_one_entry_for_a_small_file():
    files = 1000
    with cluster(mounts=2) as c:
        c.wait_healthy()
        before, began = log_entries(c), time.monotonic()
        for number in range(files):
            (c.mounts[number % 2] / str(number)).write_text(str(number))
        batches = max(files / 32, 2 * (time.monotonic() - began) / COMMIT_DELAY_SECONDS)
        entries = log_entries(c) - before
        print(f"     {entries} entries for {files} files")
        assert entries <= 1.1 * files + batches
        for number in reversed(range(files)):
            assert (c.mounts[1 - number % 2] / str(number)).read_text() == str(number)


def a_follower_wakes_up_to_apply_only_at_its_ticks():
    with cluster() as c, file_in_chunks(c) as file:
        follower = f"meta{c.leader() % 3 + 1}"
        thread, = (thread for thread in threads_of(c, follower)
                   if (thread / "comm").read_text() == "raft-apply\n")
        before, began = status_of(thread, "voluntary_ctxt_switches"), time.monotonic()
        for number in range(ROUNDS):
            os.utime(file.fileno(), (number, number))
            os.fsync(file.fileno())
        wake_ups = status_of(thread, "voluntary_ctxt_switches") - before
        ticks = (time.monotonic() - began) / RAFT_TICK_SECONDS
        print(f"     {wake_ups} wake-ups for {ROUNDS} entries in {ticks:.0f} ticks")
        assert wake_ups <= 3 * ticks + ROUNDS / 4  # It may also wait for a lock.


def a_large_write_is_written_once_by_each_chunkserver():
    def written(name):
        counts = pathlib.Path(f"/proc/{c.pid(name)}/io").read_text()
        return int(re.search(r"^wchar: (\d+)", counts, re.M)[1])

    size = 32 * MIB
    with cluster() as c, file_in_chunks(c) as file:
        before = {name: written(name) for name in ("chunk1", "chunk2", "chunk3")}
        file.write(os.urandom(size))
        os.fsync(file.fileno())
        for name, count in before.items():
            assert size <= written(name) - count <= size * 1.03, (name, written(name) - count)


if __name__ == "__main__":
    main(an_append_and_an_overwrite_take_three_flushes,
         a_sqlite_transaction_takes_nine_flushes,
         two_mounts_in_one_directory_take_one_entry_for_a_small_file,
         a_follower_wakes_up_to_apply_only_at_its_ticks,
         a_large_write_is_written_once_by_each_chunkserver)
