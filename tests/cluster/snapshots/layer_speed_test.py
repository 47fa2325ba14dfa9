"""Layers cost a reader little, and a snapshot does not wait for heartbeats.

CAIRN_MIB sets the size of the files. All reads go by frames.
"""

import os
import random
import statistics
import time

from harness import cluster, main
from mounts.accepted_writes_test import extra_mount
from snapshots.snapshot_test import take

BLOCK = 4096
MIB = 1 << 20
SIZE = int(os.environ.get("CAIRN_MIB", 512)) * MIB
SNAPSHOTS = 24
ROUNDS = 7


def overwrite(path, generator):
    """Changes a thousandth of the blocks."""
    with open(path, "r+b", buffering=0) as file:
        for _ in range(SIZE // BLOCK // 1000):
            os.pwrite(file.fileno(), generator.randbytes(BLOCK),
                      generator.randrange(SIZE // BLOCK) * BLOCK)


def seconds_to_read(path, offsets, length):
    file = os.open(path, os.O_RDONLY)
    try:
        os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
        if length == BLOCK:
            os.posix_fadvise(file, 0, 0, os.POSIX_FADV_RANDOM)
        begun = time.monotonic()
        for offset in offsets:
            assert len(os.pread(file, length, offset)) == length
        return time.monotonic() - begun
    finally:
        os.close(file)


def share_of_rate(point, offsets, length):
    """The two files are read in turns, so that other load hits both."""
    return statistics.median(seconds_to_read(point / "flat", offsets, length) /
                             seconds_to_read(point / "top/layered", offsets, length)
                             for _ in range(ROUNDS))


def reads_keep_most_of_their_rate_under_24_snapshots():
    generator = random.Random(1)
    with cluster() as c:
        top = c.mount / "top"
        top.mkdir()
        for path in (c.mount / "flat", top / "layered"):
            with open(path, "wb") as file:
                for _ in range(SIZE // MIB):
                    file.write(generator.randbytes(MIB))
        times = []
        for number in range(SNAPSHOTS):
            begun = time.monotonic()
            take(top, f"s{number}")
            times.append(time.monotonic() - begun)
            overwrite(top / "layered", generator)
        with extra_mount(c, "no_local_reads") as (point, _):
            scattered = [block * BLOCK for block in generator.sample(range(SIZE // BLOCK), 2000)]
            at_random = share_of_rate(point, scattered, BLOCK)
            in_order = share_of_rate(point, range(0, SIZE, MIB), MIB)
        print(f"random {at_random:.0%}, sequential {in_order:.0%}, "
              f"a snapshot {statistics.median(times) * 1000:.0f} ms")
        assert at_random >= 0.7 and in_order >= 0.6
        assert statistics.median(times) < 0.5


if __name__ == "__main__":
    main(reads_keep_most_of_their_rate_under_24_snapshots)
