"""The workloads, in groups. A group yields the key of a row in table.py and its value."""

import contextlib
import dataclasses
import json
import os
import pathlib
import random
import shutil
import sqlite3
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
RANDOM_WRITES = 4000
TRANSACTIONS = 500
TIMED_SECONDS = 4
COMMAND_SECONDS = 900
# Cairn commits in the background, so the cost of a create is not all paid when it returns.
BACKGROUND_SECONDS = 1.5
PYTHON_PACKAGES = ("pandas", "numpy", "dateutil", "pytz")
MAKEFILE = """\
OBJECTS := $(patsubst %.c,%.o,$(wildcard */*/*.c))
program: $(OBJECTS) $(wildcard */*/*.h)
\t$(CC) -o $@ $(OBJECTS)
"""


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


def user_group(job: Job) -> Figures:
    """a user other than root imports pandas, and runs a make with nothing to do"""
    def as_user(*words: object, expected: str) -> Callable[[], None]:
        def action() -> None:
            output = run("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", *words,
                         seconds=COMMAND_SECONDS)
            if expected not in output:
                raise Failure(f"{words[0]} did not print '{expected}', but: {output}")
        return action

    for directory in (job.target.root.parent, job.target.root):
        directory.chmod(0o711)
    library, source = job.directory / "lib", job.directory / "src"
    for name in PYTHON_PACKAGES:  # This keeps the times, which make the bytecode valid.
        shutil.copytree(f"/usr/lib/python3/dist-packages/{name}", library / name,
                        ignore=shutil.ignore_patterns("tests"), ignore_dangling_symlinks=True)
    code = "import pandas; print(pandas.__file__)"
    yield "import_warm", warm(as_user("env", f"PYTHONPATH={library}", "/usr/bin/python3", "-c",
                                      code, expected=str(library)))
    run("tar", "xf", job.archive, "-C", job.directory, seconds=COMMAND_SECONDS)
    (source / "Makefile").write_text(MAKEFILE)
    run("make", "--touch", "-C", source, seconds=COMMAND_SECONDS)
    yield "make_warm", warm(as_user("make", "-C", source, expected="is up to date"))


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


def fio_rate(job: Job, path: pathlib.Path, size_mib: int, *options: str) -> float:
    """Returns the operations per second of random 4 KiB requests to an existing file."""
    report = job.target.root / "fio.json"
    run("fio", "--name=random", f"--filename={path}", f"--size={size_mib}m", "--bs=4k",
        "--ioengine=psync", "--randrepeat=1", "--time_based", "--group_reporting", *options,
        f"--runtime={max(1, round(TIMED_SECONDS * job.scale))}", "--output-format=json",
        f"--output={report}", seconds=COMMAND_SECONDS)
    result = json.loads(report.read_text())["jobs"][0]
    return float(result["read"]["iops"] + result["write"]["iops"])


def write_at_random(path: pathlib.Path, size_mib: int, count: int) -> None:
    chance, blocks = random.Random(5), random_blocks(FILE_BYTES)
    with open(path, "r+b", buffering=0) as file:
        for number in range(count):
            file.seek(chance.randrange(size_mib * MIB // FILE_BYTES) * FILE_BYTES)
            write_all(file.fileno(), blocks[number % len(blocks)])
        os.fsync(file.fileno())


def data_group(job: Job) -> Figures:
    """sequential and random writes and cold reads of a file of 1 GiB"""
    path, size_mib, blocks = job.directory / "large", scaled(1024, job.scale), random_blocks(MIB)
    settle(3)
    before = cpu_times()
    yield "write", size_mib / seconds_of(lambda: write_large_file(path, blocks, size_mib))
    yield "write_cpu", cpu_seconds_since(before) / size_mib * 1024
    yield "read_cold", size_mib / cold(job, lambda: read_large_file(path, size_mib))
    for row, jobs in (("random_read", 1), ("random_read_8", 8)):
        job.target.empty_caches()
        yield row, fio_rate(job, path, size_mib, "--rw=randread", f"--numjobs={jobs}")
    count = scaled(RANDOM_WRITES, job.scale)
    yield "random_write", count / settled(lambda: write_at_random(path, size_mib, count))
    settle(3)
    yield "random_write_synced", fio_rate(job, path, size_mib, "--rw=randwrite", "--fsync=1")


def append_latencies(path: pathlib.Path, seconds: float) -> list[float]:
    """Appends and syncs for so long. Returns the sorted seconds that each pair of calls took."""
    blocks = random_blocks(FILE_BYTES)
    latencies: list[float] = []
    end = time.perf_counter() + seconds
    with open(path, "ab", buffering=0) as file:
        while (started := time.perf_counter()) < end:
            write_all(file.fileno(), blocks[len(latencies) % len(blocks)])
            os.fsync(file.fileno())
            latencies.append(time.perf_counter() - started)
    return sorted(latencies)


def insert_rows(path: pathlib.Path, count: int) -> None:
    """Each row is a transaction, with sqlite's default journal and syncs."""
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as database:
        database.execute("create table t(id integer primary key, v text)")
        for _ in range(count):
            database.execute("insert into t(v) values(?)", ("x" * 100,))


def sync_group(job: Job) -> Figures:
    """appends of 4 KiB with an fsync each, and 500 transactions of sqlite"""
    settle(3)
    latencies = append_latencies(job.directory / "log", TIMED_SECONDS * job.scale)
    yield "append_p50", latencies[len(latencies) // 2] * 1e3
    yield "append_p99", latencies[len(latencies) * 99 // 100] * 1e3
    count = scaled(TRANSACTIONS, job.scale)
    yield "sqlite", count / settled(lambda: insert_rows(job.directory / "database", count))


GROUPS: dict[str, Callable[[Job], Figures]] = {
    "small": small_group, "tree": tree_group, "shared": shared_group, "cold": cold_group,
    "user": user_group, "sync": sync_group, "data": data_group}
DEFAULT_GROUPS = ["small", "tree", "shared", "sync", "data"]
PACKAGES = {"tree": ("git",), "user": ("make", "python3-pandas"), "data": ("fio",)}
