#!/usr/bin/env python3
"""Measures a warm stat, and open + read + close, in a frozen tree and in one that is not frozen.
Each rate is told as a share of that of libfuse's pass-through in the same round.

  bench/frozen_bench.py [--files 2000] [--rounds 9]
"""

import argparse
import os
import pathlib
import statistics
import sys
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/cluster"))
from harness import binaries, cluster, run  # noqa: E402

PASS_THROUGH = "/usr/share/doc/libfuse3-dev/examples/passthrough_ll.c"
FILE_BYTES = 16 << 10


def read(path: str) -> None:
    file = os.open(path, os.O_RDONLY)
    os.read(file, FILE_BYTES)
    os.close(file)


def rate(call: Callable[[str], object], paths: list[str]) -> float:
    """One pass warms the caches, and the passes of half a second are measured."""
    for path in paths:
        call(path)
    began, count = time.perf_counter(), 0
    while time.perf_counter() - began < 0.5:
        for path in paths:
            call(path)
        count += len(paths)
    return count / (time.perf_counter() - began)


def compare(trees: dict[str, pathlib.Path], names: list[str], rounds: int) -> None:
    calls: dict[str, Callable[[str], object]] = {"stat": os.stat, "open+read+close": read}
    print(f"{'call':17}{'tree':14}{'per second':>12}{'share':>7}  each round")
    for title, call in calls.items():
        rates = [{kind: rate(call, [f"{tree}/{name}" for name in names])
                  for kind, tree in trees.items()} for _ in range(rounds)]
        for kind in trees:
            shares = [one[kind] / one["pass-through"] for one in rates]
            print(f"{title:17}{kind:14}{statistics.median(one[kind] for one in rates):12,.0f}"
                  f"{statistics.median(shares):7.2f} ", *(f"{share:.2f}" for share in shares))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=2000)
    parser.add_argument("--rounds", type=int, default=9)
    words = parser.parse_args()
    names = [f"{number % 10}/{number}" for number in range(words.files)]
    with cluster(mounts=2) as made:
        local, passed = made.root / "local", made.root / "pass"
        for tree in (local / "set", made.mount / "frozen", made.mount / "plain"):
            for name in names:
                (tree / name).parent.mkdir(parents=True, exist_ok=True)
                (tree / name).write_bytes(bytes(FILE_BYTES))
        run(binaries() / "cairn", "freeze", made.mount / "frozen")
        flags = run("pkg-config", "--cflags", "--libs", "fuse3").stdout.split()
        run("gcc", "-O2", "-D_FILE_OFFSET_BITS=64", PASS_THROUGH, *flags, "-o", made.root / "pt")
        passed.mkdir()
        run(made.root / "pt", "-o", f"source={local},cache=always", passed)
        try:
            compare({"pass-through": passed / "set", "frozen": made.mounts[1] / "frozen",
                     "not frozen": made.mounts[1] / "plain"}, names, words.rounds)
        finally:
            run("umount", passed)


if __name__ == "__main__":
    main()
