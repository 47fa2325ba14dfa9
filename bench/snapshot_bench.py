#!/usr/bin/env python3
"""Measures what layers cost a reader. One file is partly overwritten after each of many snapshots,
and another lies outside them. Both are read by frames, in turns. It fails if random reads keep less
than 70 % of their rate, or sequential ones less than 60 %.

  bench/snapshot_bench.py [--size-mib 512] [--snapshots 24] [--rounds 5]
"""

import argparse
import os
import pathlib
import random
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/cluster"))
from harness import binaries, cluster, run  # noqa: E402
from local_read_bench import at_random, sequential  # noqa: E402

BLOCK = 4096
# The name, the reader, its block, the number of reads, and the share of the rate that must be left.
PATTERNS = [("sequential 128 KiB", sequential, 128 << 10, 0, 0.6),
            ("random 4 KiB", at_random, BLOCK, 5000, 0.7)]


def make_files(top, size, snapshots):
    """One block in 200 is overwritten after each snapshot, so every chunk has all layers."""
    (top / "kept").mkdir()
    data, generator = os.urandom(1 << 20), random.Random(1)
    with open(top / "plain", "wb", buffering=0) as plain, \
            open(top / "kept/layered", "wb", buffering=0) as layered:
        for _ in range(size >> 20):
            plain.write(data)
            layered.write(data)
        for number in range(snapshots):
            run(binaries() / "cairn", "snapshot", "create", top / "kept", number)
            for block in generator.sample(range(size // BLOCK), size // BLOCK // 200):
                os.pwrite(layered.fileno(), data[:BLOCK], block * BLOCK)
        os.fsync(plain)
        os.fsync(layered)


def rate_of(path, reader, block, count):
    with open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        began = time.perf_counter()
        read = reader(file.fileno(), path.stat().st_size, block, count)
        return read / (time.perf_counter() - began) / (1 << 20)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--size-mib", type=int, default=512)
    parser.add_argument("--snapshots", type=int, default=24)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    missed = False
    with cluster() as c:
        make_files(c.mount, options.size_mib << 20, options.snapshots)
        remote = c.root / "remote"
        remote.mkdir()
        c.mounts.append(remote)
        c.cairn("mount", remote, "-o", "no_local_reads")
        for name, reader, block, count, least in PATTERNS:
            turns = [[rate_of(remote / path, reader, block, count)
                      for path in ("plain", "kept/layered")] for _ in range(options.rounds)]
            plain, layered = map(statistics.median, zip(*turns))
            print(f"{name}: {plain:.1f} MiB/s, and {layered:.1f} MiB/s with {options.snapshots} "
                  f"snapshots ({layered / plain:.0%})")
            missed |= layered < least * plain
    sys.exit(missed)


if __name__ == "__main__":
    main()
