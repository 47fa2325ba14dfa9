"""A mapped page whose write-back has begun undoes no later write of another mount (rule L4).

Linux waits for such pages by itself from 6.16 on, so tests/old_kernel runs this on an older one.
"""

import contextlib
import ctypes
import mmap
import os
import pathlib
import signal
import threading

from clusters import cluster, main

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


@contextlib.contextmanager
def stalled(c):
    """The pages and the recall pile up, and the mount then gets them all at once."""
    mount = c.pid("client1")
    os.kill(mount, signal.SIGSTOP)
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


if __name__ == "__main__":
    main(a_late_page_undoes_no_synced_write)
