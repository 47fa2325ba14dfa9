"""The workloads, in groups. A group yields the key of a row in table.py and its value."""

import dataclasses
import json
import os
import pathlib
import random
import time
from collections.abc import Callable, Iterator

from .file_systems import Cairn
from .processes import Failure, cpu_seconds_since, cpu_times, run, settle, wait_until
from .target import Target

Figures = Iterator[tuple[str, float]]
MIB = 1 << 20
FILE_BYTES = 4096
SMALL_FILES = 2000
TREE_FILES = 3000
COMMAND_SECONDS = 900
# Cairn commits in the background, so the cost of a create is not all paid when it returns.
BACKGROUND_SECONDS = 1.5


def scaled(count: int, scale: float) -> int:
    return max(4, round(count * scale))


@dataclasses.dataclass
class Job:
    """One group on one target. `directory` is empty and lies in the target's mount."""

    target: Target
    directory: pathlib.Path
    scale: float
    archive: pathlib.Path

    def paths(self, count: int) -> list[str]:
        return [f"{self.directory}/file-{number:06d}"
                for number in range(scaled(count, self.scale))]


def seconds_of(action: Callable[[], object]) -> float:
    started = time.perf_counter()
    action()
    return time.perf_counter() - started


def settled(action: Callable[[], object]) -> float:
    """Times the action once the work that earlier ones left behind is done."""
    settle(3)
    return seconds_of(action)


def warm(action: Callable[[], object]) -> float:
    """Times the second of two runs."""
    settled(action)
    return seconds_of(action)


def cold(job: Job, action: Callable[[], object]) -> float:
    job.target.empty_caches()
    return seconds_of(action)


def random_blocks(size_bytes: int) -> list[bytes]:
    """Neither compression nor the detection of zeros gains anything on these bytes."""
    chance = random.Random(3)
    return [chance.randbytes(size_bytes) for _ in range(8)]


def write_all(file: int, block: bytes) -> None:
    if os.write(file, block) != len(block):
        raise Failure("a write was short")


def create_files(paths: list[str]) -> None:
    blocks = random_blocks(FILE_BYTES)
    for number, path in enumerate(paths):
        file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)
        write_all(file, blocks[number % len(blocks)])
        os.close(file)


def for_each(call: Callable[[str], object], paths: list[str]) -> Callable[[], None]:
    def action() -> None:
        for path in paths:
            call(path)
    return action


def directory_tree(top: str, width: int) -> list[str]:
    """Returns three levels of directories, each parent before its children."""
    levels = [[top]]
    for _ in range(3):
        levels.append([f"{parent}/d{number}" for parent in levels[-1] for number in range(width)])
    return [path for level in levels for path in level]


def small_group(job: Job) -> Figures:
    """2,000 files of 4 KiB in one directory, and a tree of 1,111 directories"""
    paths = job.paths(SMALL_FILES)
    count = len(paths)
    settle(3)
    before = cpu_times()
    yield "create", count / seconds_of(lambda: create_files(paths))
    time.sleep(BACKGROUND_SECONDS)
    yield "create_cpu", cpu_seconds_since(before) / count * 1e6
    yield "stat_warm", count / warm(for_each(os.stat, paths))
    yield "rename", count / settled(for_each(lambda path: os.rename(path, path + ".r"), paths))
    yield "unlink", count / settled(for_each(os.unlink, [path + ".r" for path in paths]))
    tree = directory_tree(f"{job.directory}/tree", max(2, round(10 * job.scale ** (1 / 3))))
    yield "mkdir", len(tree) / settled(for_each(os.mkdir, tree))
    yield "rmdir", len(tree) / settled(for_each(os.rmdir, tree[::-1]))


def tree_group(job: Job) -> Figures:
    """untar, grep, git and rm on a source tree of 3,000 files"""
    source = job.directory / "src"

    def command(*words: object, accepted: int = 0) -> Callable[[], str]:
        return lambda: run(*words, seconds=COMMAND_SECONDS, accepted=accepted)

    def git(*words: str) -> None:
        run("git", "-C", source, "-c", "gc.auto=0", "-c", "user.name=bench",
            "-c", "user.email=bench@example.invalid", *words, seconds=COMMAND_SECONDS)

    def commit() -> None:
        git("init", "-q")
        git("add", ".")
        git("commit", "-qm", "bench")

    job.archive.read_bytes()  # The archive is then in the page cache for every target.
    yield "untar", settled(command("tar", "xf", job.archive, "-C", job.directory))
    yield "grep", warm(command("grep", "-r", "no such text", source, accepted=1))
    yield "git_commit", settled(commit)
    yield "git_status", settled(lambda: git("status"))
    yield "remove", settled(command("rm", "-rf", source))


def shared_group(job: Job) -> Figures:
    """two mounts take turns creating 500 files of 4 KiB in one directory (Cairn only)"""
    if not isinstance(job.target, Cairn):
        return
    second = job.target.root / "second"
    job.target.attach(second)
    places = [job.directory, second / job.directory.name]
    wait_until(places[1].is_dir, 30, "the directory on the second mount")
    paths = [f"{places[number % 2]}/file-{number:06d}" for number in range(scaled(500, job.scale))]
    yield "take_turns", len(paths) / settled(lambda: create_files(paths))
    run("umount", second)


def cold_group(job: Job) -> Figures:
    """stat and ls -l of 2,000 files with empty caches"""
    paths = job.paths(SMALL_FILES)

    def list_long() -> None:
        with os.scandir(job.directory) as entries:
            whole = sum(entry.stat().st_size == FILE_BYTES for entry in entries)
        if whole != len(paths):
            raise Failure(f"the listing has {whole} of {len(paths)} files")

    create_files(paths)
    settle(3)
    yield "stat_cold", len(paths) / cold(job, for_each(os.stat, paths))
    yield "list_cold", len(paths) / cold(job, list_long)


def write_large_file(path: pathlib.Path, blocks: list[bytes], size_mib: int) -> None:
    with open(path, "wb", buffering=0) as file:
        for number in range(size_mib):
            write_all(file.fileno(), blocks[number % len(blocks)])
        os.fsync(file.fileno())


def read_large_file(path: pathlib.Path, size_mib: int) -> None:
    buffer, total_bytes = bytearray(MIB), 0
    with open(path, "rb", buffering=0) as file:
        while count := file.readinto(buffer):
            total_bytes += count
    if total_bytes != size_mib * MIB:
        raise Failure(f"read {total_bytes} of {size_mib * MIB} bytes")


def data_group(job: Job) -> Figures:
    """sequential write, cold read and cold random reads of a file of 1 GiB"""
    path, size_mib, blocks = job.directory / "large", scaled(1024, job.scale), random_blocks(MIB)
    yield "write", size_mib / settled(lambda: write_large_file(path, blocks, size_mib))
    yield "read_cold", size_mib / cold(job, lambda: read_large_file(path, size_mib))
    job.target.empty_caches()
    report = job.target.root / "fio.json"
    run("fio", "--name=read", f"--filename={path}", f"--size={size_mib}m", "--bs=4k",
        "--ioengine=psync", "--rw=randread", "--randrepeat=1", "--time_based",
        f"--runtime={max(1, round(4 * job.scale))}", "--output-format=json", f"--output={report}",
        seconds=COMMAND_SECONDS)
    yield "random_read", json.loads(report.read_text())["jobs"][0]["read"]["iops"]


GROUPS: dict[str, Callable[[Job], Figures]] = {
    "small": small_group, "tree": tree_group, "shared": shared_group, "cold": cold_group,
    "data": data_group}
DEFAULT_GROUPS = ["small", "tree", "shared"]
PACKAGES = {"tree": ("git",), "data": ("fio",)}
