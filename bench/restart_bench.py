#!/usr/bin/env python3
"""What does it cost to start a chunkserver, and to bring it up to date, with a hundred thousand
chunks and with a million? It prints medians of three rounds, in seconds."""

import argparse
import concurrent.futures
import os
import pathlib
import statistics
import sys
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/cluster"))
from harness import Cluster, cluster, wait_until  # noqa: E402

MIB = 1 << 20
BLOCK = b"x" * 4096
AWAY_SECONDS = 5
ROUNDS = 3
WRITERS = 8
PATIENCE_SECONDS = 900


def write_chunks(path: pathlib.Path, indexes: range) -> None:
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT)
    for index in indexes:
        os.pwrite(descriptor, BLOCK, index * MIB)
    os.fsync(descriptor)
    os.close(descriptor)


def fill(directory: pathlib.Path, first: int, end: int) -> None:
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write_chunks, directory / str(number),
                               range(first // WRITERS, end // WRITERS))
                   for number in range(WRITERS)]
    for writer in writers:
        writer.result()


def is_whole(servers: Cluster) -> bool:
    status = servers.status()
    return bool(status["full_groups"] == status["groups"])


def restart(servers: Cluster, end: Callable[[str, int], None],
            number: int = 2) -> tuple[float, float]:
    """Returns the time until the disk has joined, and from there until it has caught up. A hundred
    chunks change just before the server ends, and a hundred while it is away."""
    log = servers.directory / f"log/chunk{number}.log"
    write_chunks(servers.mount / "wide/0", range(100))
    end("chunk", number)
    back = time.monotonic() + AWAY_SECONDS
    write_chunks(servers.mount / "wide/0", range(100, 200))
    time.sleep(max(0, back - time.monotonic()))
    joins = log.read_text().count("joined the cluster")
    began = time.monotonic()
    servers.start("chunk", number)
    wait_until(lambda: log.read_text().count("joined the cluster") > joins, PATIENCE_SECONDS,
               "the disk to join", backs_off=False)
    joined = time.monotonic()
    wait_until(lambda: is_whole(servers), PATIENCE_SECONDS, "the disk to catch up",
               backs_off=False)
    return joined - began, time.monotonic() - joined


def measure(servers: Cluster) -> list[float]:
    # A server that keeps leaving unannounced would be put on probation.
    for number in (1, 2):
        servers.cairn("server", "maintenance", number, "--for", "1d")
    # Afterwards all is sealed, and neither server counts the filling among its recent changes.
    for number in (1, 2):
        restart(servers, servers.stop, number)
    figures: list[float] = []
    for end in (servers.stop, servers.kill):
        rounds = [restart(servers, end) for _ in range(ROUNDS)]
        figures += map(statistics.median, zip(*rounds, strict=True))
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--chunks", type=int, nargs="+", default=[100_000, 1_000_000])
    options = parser.parse_args()
    print("| chunks | clean start | return | start after kill -9 | return |")
    print("|--:|--:|--:|--:|--:|")
    with cluster(meta=1, chunkservers=2, copies=2) as servers:
        (servers.mount / "wide").mkdir()
        servers.cairn("layout", "set", servers.mount / "wide", "--chunk-size", "1M")
        written = 0
        for count in sorted(options.chunks):
            fill(servers.mount / "wide", written, count)
            written = count
            cells = " | ".join(f"{seconds:.2f}" for seconds in measure(servers))
            print(f"| {count:,} | {cells} |", flush=True)


if __name__ == "__main__":
    main()
