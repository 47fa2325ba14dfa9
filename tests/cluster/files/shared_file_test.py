"""Several mounts write disjoint ranges of one file at the same time (rule L15)."""

import contextlib
import os
import pathlib
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import http_pages
from harness import Cluster, cluster, main, wait_until

RECORD = 4_700  # Neighbours share blocks and pages.
RANKS = 3


def record(rank: int, number: int) -> bytes:
    return b"%2d%8d" % (rank, number) * (RECORD // 10)


def place(rank: int, number: int) -> int:
    return (number * RANKS + rank) * RECORD


def ranges_granted(c: Cluster) -> float:
    leader = http_pages.origins(c)[f"meta{c.leader()}"]
    return http_pages.metrics(leader)["cairn_write_ranges_total"]


class Rank:
    """Writes its records in turn with the other ranks, and syncs now and then."""

    def __init__(self, rank: int, path: pathlib.Path) -> None:
        self.rank = rank
        self.written = 0
        self.synced = 0
        self.file = os.open(path, os.O_WRONLY | os.O_CREAT)

    def run(self, stop: threading.Event) -> None:
        while not stop.is_set():
            os.pwrite(self.file, record(self.rank, self.written), place(self.rank, self.written))
            self.written += 1
            if self.written % 200 == 0:
                os.fsync(self.file)
                self.synced = self.written

    def check(self, contents: bytes, count: int) -> None:
        wrong = [number for number in range(count) if record(self.rank, number) !=
                 contents[place(self.rank, number):place(self.rank, number) + RECORD]]
        assert not wrong, f"rank {self.rank} lacks {len(wrong)} of {count} records: {wrong[:5]}"


@contextlib.contextmanager
def writing(c: Cluster, doomed: int | None = None) -> Iterator[list[Rank]]:
    """The file is shared when the body begins. Only the doomed rank may get an error."""
    ranks = [Rank(rank, c.mounts[rank] / "checkpoint") for rank in range(RANKS)]
    stop = threading.Event()
    with ThreadPoolExecutor(RANKS) as threads:
        runs = [threads.submit(rank.run, stop) for rank in ranks]
        try:
            await_progress(c, ranks)
            yield ranks
        finally:
            stop.set()
    for rank, run in zip(ranks, runs):
        if rank.rank != doomed:
            run.result()


def await_progress(c: Cluster, ranks: list[Rank]) -> None:
    synced, granted = [rank.synced for rank in ranks], ranges_granted(c)
    wait_until(lambda: all(rank.synced > before for rank, before in zip(ranks, synced)) and
               ranges_granted(c) > granted + 100, 60, "every rank to write and sync ranges")


def writers_go_on_when_the_leader_dies() -> None:
    with cluster(mounts=RANKS + 1) as c:
        with writing(c) as ranks:
            c.kill("meta", "leader")
            await_progress(c, ranks)
            counts = [rank.written for rank in ranks]
            size = (c.mounts[RANKS] / "checkpoint").stat().st_size
            assert size >= max(place(rank, count - 1) + RECORD for rank, count in enumerate(counts))
        for mount in reversed(c.mounts):  # The last writes are still buffered at first.
            contents = (mount / "checkpoint").read_bytes()
            for rank in ranks:
                rank.check(contents, rank.written)
        for rank in ranks:
            os.close(rank.file)


def a_dead_writer_takes_nothing_of_the_others() -> None:
    with cluster(mounts=RANKS + 1) as c:
        path = c.mounts[RANKS] / "checkpoint"
        with writing(c, doomed=0) as (dead, *living):
            c.kill("client", 1)
            await_progress(c, living)
            path.stat()  # The dead mount does not tell its size, so its session is ended.
            await_progress(c, living)
            c.kill("meta", "leader")
            await_progress(c, living)
        with contextlib.suppress(OSError):
            os.close(dead.file)
        for rank in living:
            os.close(rank.file)  # The last of them causes the cut for the dead one (rule L5).
        contents = path.read_bytes()
        dead.check(contents, dead.synced)
        for rank in living:
            rank.check(contents, rank.written)
        os.truncate(path, len(contents) + (1 << 20))
        assert path.read_bytes() == contents + bytes(1 << 20)
        c.cairn("fsck")


if __name__ == "__main__":
    main(writers_go_on_when_the_leader_dies, a_dead_writer_takes_nothing_of_the_others)
