"""A mapped page that is written back late undoes no write of another mount (rule L4).

From 6.16 on Linux itself waits for pages whose write-back has begun, so tests/old_kernel also runs
this on an older one.
"""

import concurrent.futures
import contextlib
import ctypes
import errno
import mmap
import os
import pathlib
import signal
import threading

from clusters import binaries, cluster, main, run, wait_until

PAGE = mmap.PAGESIZE
STALL = 0.3  # For so many seconds the first mount gets no CPU.


def begin_write_back(file):
    """Does what the kernel's timer does after half a minute."""
    sync_file_range_write = 2
    everything = ctypes.c_int64(0)
    assert ctypes.CDLL(None).sync_file_range(file, everything, everything,
                                             sync_file_range_write) == 0


def favour_recalls(c):
    """The threads that read the kernel's requests get less CPU than those that answer recalls."""
    for thread in pathlib.Path(f"/proc/{c.pid('client1')}/task").iterdir():
        if not (thread / "comm").read_text().startswith("client-"):
            os.setpriority(os.PRIO_PROCESS, int(thread.name), 10)


def stop(mount):
    """Threads go on until one of them has got the CPU and taken the signal."""
    os.kill(mount, signal.SIGSTOP)
    threads = pathlib.Path(f"/proc/{mount}/task")
    wait_until(lambda: all(") T " in stat.read_text() for stat in threads.glob("*/stat")), 30,
               "the mount stops")


@contextlib.contextmanager
def stalled(c):
    """The pages and the recall pile up, and the mount then gets them all at once."""
    mount = c.pid("client1")
    stop(mount)
    waker = threading.Timer(STALL, os.kill, (mount, signal.SIGCONT))
    waker.start()
    try:
        yield
    finally:
        waker.join()


def is_kept(c, name, pages):
    """Returns whether the file has what both mounts wrote."""
    expected = bytearray(pages * PAGE)
    with open(c.mounts[0] / name, "w+b", buffering=0) as here:
        here.write(expected)
        os.fsync(here)
        with open(c.mounts[1] / name, "r+b", buffering=0) as there:
            with mmap.mmap(here.fileno(), len(expected)) as mapping:
                stored = range(PAGE, len(expected), 2 * PAGE)  # Each page takes its own request.
                for offset in stored:
                    mapping[offset] = expected[offset] = 1
                with stalled(c):
                    begin_write_back(here.fileno())
                    last = stored[-1] + 100
                    expected[last:last + 3] = b"new"
                    os.pwrite(there.fileno(), b"new", last)
                    os.fsync(there)
            os.fsync(here)
    return all((mount / name).read_bytes() == expected for mount in c.mounts)


def a_late_page_undoes_no_synced_write():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        favour_recalls(c)
        kept = [is_kept(c, f"{pages}-{turn}", pages) for pages in (32, 128) for turn in range(6)]
        assert all(kept), f"bytes were lost in {kept.count(False)} of {len(kept)} turns"


class SharedPage:
    """The first mount has stored into a page under a read lease, and the second changes it."""

    SIZE = 16 * PAGE
    AT = 8 * PAGE

    def __init__(self, c, here, there, mapping):
        self.cluster, self.here, self.there, self.mapping = c, here, there, mapping

    def write_there(self):
        os.pwrite(self.there, b"new", self.AT + 100)
        os.fsync(self.there)

    def cut_there(self):
        os.ftruncate(self.there, self.AT + 100)
        os.fsync(self.there)

    def hand_over_during(self, call):
        """The call reaches the first mount when the second already waits to cut the file.

        A write would not do: the call could take the lease back before that has used it.
        """
        with concurrent.futures.ThreadPoolExecutor() as pool, stalled(self.cluster):
            for done in [pool.submit(call), pool.submit(self.cut_there)]:
                done.result()

    def expect(self, stored):
        for file in (self.here, self.there):
            page = os.pread(file, PAGE, self.AT)
            assert page[100:103] != b"old", "the synced change was undone"
            assert page[0] == stored, page[0]

    def expect_reported_loss(self):
        """The store is lost and the program hears of it. Its next one is kept."""
        try:
            self.mapping.flush()
            error = 0
        except OSError as refusal:
            error = refusal.errno
        self.expect(stored=0)
        assert error == errno.EIO, error
        synced = run(binaries() / "cairn", "sync", self.cluster.mounts[0], check=False)
        assert synced.returncode == 1 and "/file" in synced.stdout + synced.stderr, synced
        self.mapping[self.AT] = 2
        self.mapping.flush()
        self.expect(stored=2)


@contextlib.contextmanager
def shared_page():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        with open(c.mounts[0] / "file", "w+b", buffering=0) as here:
            here.truncate(SharedPage.SIZE)
            with mmap.mmap(here.fileno(), SharedPage.SIZE) as mapping:
                # Until its next stat, the kernel need not ask for capabilities before a change.
                here.write(bytes(SharedPage.SIZE))
                os.pwrite(here.fileno(), b"old", SharedPage.AT + 100)
                os.fsync(here)
                with open(c.mounts[1] / "file", "r+b", buffering=0) as there:
                    there.read(1)
                    os.posix_fadvise(here.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                    mapping.madvise(mmap.MADV_RANDOM)  # No other page is cached.
                    mapping[SharedPage.AT] = 1
                    yield SharedPage(c, here.fileno(), there.fileno(), mapping)


def a_page_behind_a_locked_one_arrives_in_time():
    with shared_page() as page:
        page.hand_over_during(lambda: os.pwrite(page.here, b"locks the first page", 10))
        page.mapping.flush()
        page.expect(stored=1)


def a_page_of_a_mount_that_missed_the_recall_is_refused():
    with shared_page() as page:
        mount = page.cluster.pid("client1")
        stop(mount)
        try:
            page.write_there()
        finally:
            os.kill(mount, signal.SIGCONT)
        page.expect_reported_loss()


def store_into_every_other_page(path, first, turns):
    with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
        for turn in range(turns):
            mapping[(first + 2 * turn) * PAGE % len(mapping) + turn] = 1
            if turn % 5 == 4:
                mapping.flush()


def two_mounts_that_store_into_their_own_pages_lose_nothing():
    turns = 500
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        (c.mounts[0] / "file").write_bytes(bytes(16 * PAGE))
        with concurrent.futures.ProcessPoolExecutor(2) as pool:
            paths = [mount / "file" for mount in c.mounts]
            list(pool.map(store_into_every_other_page, paths, (0, 1), (turns, turns)))
        assert (c.mounts[0] / "file").read_bytes().count(1) == 2 * turns


if __name__ == "__main__":
    main(a_late_page_undoes_no_synced_write, a_page_behind_a_locked_one_arrives_in_time,
         a_page_of_a_mount_that_missed_the_recall_is_refused,
         two_mounts_that_store_into_their_own_pages_lose_nothing)
