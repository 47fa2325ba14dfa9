"""Compares `cairn copy` with rsync and fpsync, between a local disk and a new Cairn mount."""

import functools
import pathlib
import shutil
from collections.abc import Iterator

from comparison.processes import run

from .files import PATTERN, timed, write
from .hosts import MIB
from .targets import Cairn
from .workloads import Bench, Row

PACKAGES = ("fpart", "rsync")
FILE_BYTES = 4096
FILES_PER_DIRECTORY = 20
JOBS = 32


def make_small_files(top: pathlib.Path, count: int) -> None:
    for number in range(count):
        directory = number // FILES_PER_DIRECTORY
        path = top / f"{directory // 10}/{directory}/{number}"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(PATTERN[number:number + FILE_BYTES * (1 + number % 4)])


def tree_copy(cairn: Cairn, scale: float) -> Iterator[Row]:
    """cairn copy, rsync and fpsync copy 5,000 small files in and out; then a large file."""
    cairn.start()
    bench, rack = Bench(cairn, scale, None), cairn.rack
    count, local = bench.scaled(5000), rack.root / "local"
    make_small_files(local / "small", count)
    programs: dict[str, list[object]] = {
        "cairn copy": [cairn.programs / "cairn", "copy"],
        "rsync -aHAXS": ["rsync", "-aHAXS"],
        f"fpsync -n {JOBS}": ["fpsync", "-n", JOBS, "-f", max(1, count // JOBS),
                              "-o", "-lptgoDHAXS",
                              "-t", rack.root / "fpsync"]}

    def copy(command: list[object], source: pathlib.Path, target: pathlib.Path) -> float:
        target.mkdir()
        seconds = timed(functools.partial(run, seconds=1800), *command, f"{source}/", f"{target}/")
        return seconds + timed(run, "sync", target)

    for number, (name, command) in enumerate(programs.items()):
        seconds = copy(command, local / "small", cairn.mount("c1") / f"in{number}")
        yield Row(f"small files into Cairn, {name}, files/s", count / seconds)
        cairn.mount("c1")  # The first mount gives up its leases.
        seconds = copy(command, cairn.mount("c2") / f"in{number}", local / "out")
        yield Row(f"small files out of Cairn, {name}, files/s", count / seconds)
        run("diff", "-r", local / "small", local / "out")
        shutil.rmtree(local / "out")

    size = bench.scaled(round(bench.links() * 30)) * MIB
    (local / "large").mkdir()
    write(local / "large/file", size)
    seconds = copy(programs["cairn copy"], local / "large", cairn.mount("c1") / "large")
    yield Row("a large file into Cairn, cairn copy, MiB/s", size / MIB / seconds, bench.links())
    seconds = copy(programs["cairn copy"], cairn.mount("c2") / "large", local / "out")
    yield Row("a large file out of Cairn, cairn copy, MiB/s", size / MIB / seconds, bench.links())
    run("cmp", local / "large/file", local / "out/file")
