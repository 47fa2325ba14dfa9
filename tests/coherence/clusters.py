"""What all long tests share: their options, the mounts they run on, and faults meanwhile."""

import argparse
import contextlib
import os
import pathlib
import random
import sys
import tempfile
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
import http_pages  # noqa: E402
from harness import (  # noqa: E402, F401
    SOURCE, Cluster, binaries, cluster, main, run, scaled, wait_until)

FAULT_EVERY = 10.0  # seconds


def options(description):
    """A parser with what all have; the caller adds its own."""
    parser = argparse.ArgumentParser(description=description,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=int(os.environ.get("CAIRN_SEED",
                                                                       random.randrange(1 << 30))))
    parser.add_argument("--seconds", type=lambda text: float(text) * scaled(1, 10),
                        default=float("inf"),
                        help="begin nothing new after this time, or ten times that in nightly")
    parser.add_argument("--mounts", type=int, choices=[1, 2], default=2)
    parser.add_argument("--faults", action="store_true",
                        help="kill the leading metaserver or a chunkserver every 10 s")
    parser.add_argument("--on", nargs="+", metavar="DIR",
                        help="use these directories (mounts of one cluster) and start no cluster")
    parser.add_argument("--replay", metavar="FILE", help="play the steps of a file")
    return parser


class RangeCount:
    """Sums the leases on ranges that metaservers have granted. It stays None with `--on`."""

    def __init__(self) -> None:
        self.count: int | None = None

    def collect(self, c: Cluster, metaservers: list[int]) -> None:
        """Call it once in the life of each process, at its end."""
        origins = http_pages.origins(c)
        self.count = (self.count or 0) + sum(
            int(http_pages.metrics(origins[f"meta{number}"])["cairn_write_ranges_total"])
            for number in metaservers)


class Faults:
    """Kills the leading metaserver, then a chunkserver, and so on; each is started again."""

    def __init__(self, c, seed, ranges):
        self.count = 0
        self._ranges = ranges
        self._cluster = c
        self._chance = random.Random(seed)
        self._stop = threading.Event()
        self._error = None
        self._thread = threading.Thread(target=self._run, name="faults")

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        self._thread.join(180)
        if self._error:
            raise AssertionError(f"the cluster did not recover: {self._error}")

    def _run(self):
        try:
            while not self._stop.wait(FAULT_EVERY):
                self._strike()
        except Exception as error:  # told by the thread that waits
            self._error = error

    def _strike(self):
        c = self._cluster
        if self.count % 2 == 0:
            kind, number = "meta", c.leader()
            self._ranges.collect(c, [number])
        else:
            c.wait_healthy(ignore=("META_BEHIND",))  # one chunkserver at a time: two are a majority
            kind, number = "chunk", self._chance.randint(1, 3)
        c.kill(kind, number)
        self.count += 1
        self._stop.wait(2)
        c.start(kind, number)


@contextlib.contextmanager
def places(chosen, ranges=None):
    """(directories of one cluster's mounts, a directory on the local disk)"""
    with tempfile.TemporaryDirectory(prefix="cairn-local-") as local:
        os.chmod(local, 0o755)
        with mounts_of(chosen, ranges) as mounts:
            yield mounts, pathlib.Path(local)


@contextlib.contextmanager
def mounts_of(chosen, ranges=None):
    ranges = ranges or RangeCount()
    if chosen.on:
        yield [pathlib.Path(place) for place in chosen.on]
        return
    with cluster(mounts=chosen.mounts) as c:
        os.chmod(c.root, 0o755)
        striking = Faults(c, chosen.seed, ranges) if chosen.faults else contextlib.nullcontext()
        with striking as faults:
            yield c.mounts
        ranges.collect(c, [c.leader()])
        if faults:
            print(f"{faults.count} servers were killed meanwhile")


def small_chunks(mounts, chosen):
    """A new directory, as each mount sees it. Files in it have chunks of 1 MiB, so that short ones
    cross from one to the next."""
    made = [mount / f"seed{chosen.seed}" for mount in mounts]
    made[0].mkdir(exist_ok=True)
    if os.path.ismount(mounts[0]):
        run(binaries() / "cairn", "layout", "set", made[0], "--chunk-size", "1M")
    return made


class Clock:
    def __init__(self, seconds):
        self.began = time.monotonic()
        self._end = self.began + seconds

    def is_over(self):
        return time.monotonic() >= self._end

    def passed(self):
        return time.monotonic() - self.began
