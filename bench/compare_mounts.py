#!/usr/bin/env python3
"""Compares the mounts of two builds on the servers of the second. They take turns in short bursts
on one running cluster, which resolves smaller differences than compare_builds.py. The report is the
same: above 1, AFTER is better.

  bench/compare_mounts.py [--seconds 600] BEFORE_BIN_DIRECTORY AFTER_BIN_DIRECTORY
"""

import argparse
import contextlib
import importlib
import os
import pathlib
import sys
import time
from collections.abc import Callable, Iterator

from compare_builds import Figures, report

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/cluster"))
from harness import Cluster, cluster, run  # noqa: E402

# These have no type annotations, so mypy must not follow them.
streams = importlib.import_module("mount_bench")
small_files = importlib.import_module("small_file_bench")

FILES = 100
STREAM_MIB = 32
# A process can be slow by chance, so all of them are replaced after this many rounds.
ROUNDS_PER_CLUSTER = 10


@contextlib.contextmanager
def mounted(c: Cluster, build: pathlib.Path, name: str) -> Iterator[pathlib.Path]:
    point, tls = c.root / name, c.directory / "tls"
    point.mkdir()
    run(build / "cairn-fuse", f"unix:{c.directory}/run/meta1.sock", point,
        "-o", f"ca={tls}/ca.crt,cert={tls}/client.crt,key={tls}/client.key")
    try:
        yield point
    finally:
        run("umount", point)


def seconds_of(action: Callable[[], object]) -> float:
    started = time.perf_counter()
    action()
    return time.perf_counter() - started


def sync_directory(directory: pathlib.Path) -> None:
    """Keeps the background commits of one burst out of the next."""
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def measure(written: pathlib.Path, read: pathlib.Path) -> Figures:
    """Takes the paths of one new directory on two mounts, so that all reads are cold."""
    written.mkdir()
    figures = {}
    for threads in (1, 4):
        for kind in ("close", "fsync"):
            names = [f"{kind}-{threads}-{number}" for number in range(threads)]
            figures[f"{kind} x{threads}"] = small_files.rate(
                small_files.write_files, [written / name for name in names], FILES, kind == "fsync")
            sync_directory(written)
        figures[f"read x{threads}"] = small_files.rate(
            small_files.read_files, [read / name for name in names], FILES)
    figures["write_mib_s"] = STREAM_MIB / seconds_of(
        lambda: streams.write_file(written / "stream", STREAM_MIB))
    figures["read_mib_s"] = STREAM_MIB / seconds_of(lambda: streams.read_file(read / "stream"))
    return figures


def measure_on_new_cluster(builds: list[pathlib.Path], results: list[list[Figures]]) -> None:
    os.sync()
    with cluster(mounts=0) as c, contextlib.ExitStack() as stack:
        mounts = [[stack.enter_context(mounted(c, build, f"{role}{side}"))
                   for role in ("writer", "reader")] for side, build in enumerate(builds)]
        for number in range(ROUNDS_PER_CLUSTER):
            for side in (number % 2, 1 - number % 2):
                writer, reader = mounts[side]
                name = f"{side}-{number}"
                results[side].append(measure(writer / name, reader / name))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=600, help="the least duration")
    parser.add_argument("builds", nargs=2, type=pathlib.Path)
    arguments = parser.parse_args()
    builds = [build.resolve() for build in arguments.builds]
    os.environ["CAIRN_BIN"] = str(builds[1])
    end = time.monotonic() + arguments.seconds
    results: list[list[Figures]] = [[], []]
    while not results[0] or time.monotonic() < end:
        # The mount that writes later gets the higher inode numbers, and the metaserver needs longer
        # to list the highest directory. So the builds swap their places.
        measure_on_new_cluster(builds, results)
        measure_on_new_cluster(builds[::-1], results[::-1])
    report(*results)


if __name__ == "__main__":
    main()
