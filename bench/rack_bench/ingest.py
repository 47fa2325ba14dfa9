"""Copies a real tree in while a chunkserver dies, and compares all copies after the repair."""

import collections
import os
import pathlib
import shlex
import subprocess
import time
from collections.abc import Iterator

from comparison.processes import Failure, wait_until

from .copying import PATIENCE_SECONDS, disks_of
from .hosts import MIB, Rack
from .targets import COPIES, Cairn
from .workloads import Row


def tree_bytes(root: pathlib.Path) -> int:
    return sum(os.lstat(os.path.join(directory, name)).st_size
               for directory, _, names in os.walk(root) for name in names)


def await_clients(rack: Rack, job: str, seconds: float) -> None:
    """Waits until the process of that job has succeeded on every client."""
    for name in (f"{host}-{job}" for host in rack.clients):
        try:
            code = rack.processes[name].wait(seconds)
        except subprocess.TimeoutExpired as error:
            raise Failure(f"{name} has not finished within {seconds:.0f} s") from error
        if code != 0:
            raise Failure(f"{name} exited with {code}: {rack.log(name)[-1000:].strip()}")


def copy_and_kill(cairn: Cairn, source: pathlib.Path, total_bytes: int, timeout: float) -> float:
    """Kills the last chunkserver when a third has been sent. Returns the seconds of the copy."""
    rack = cairn.rack
    copies = {host: cairn.mount(host) / host for host in rack.clients}
    kill_at = sum(map(rack.sent_bytes, copies)) + total_bytes / 3
    began = time.monotonic()
    for host, copy in copies.items():
        commands = (["cp", "-r", source, copy], cairn.sync_command(copy))
        rack.start(f"{host}-copy", host, "sh", "-c",
                   " && ".join(shlex.join(map(str, words)) for words in commands))

    def is_copying() -> bool:
        return any(rack.processes[f"{host}-copy"].poll() is None for host in copies)

    wait_until(lambda: sum(map(rack.sent_bytes, copies)) >= kill_at or not is_copying(), timeout,
               "a third of the copy")
    was_copying = is_copying()
    rack.processes[rack.servers[-1]].kill()
    await_clients(rack, "copy", timeout)
    if not was_copying:
        raise Failure(f"{source} is too small: it was copied before the chunkserver was killed")
    return time.monotonic() - began


def await_repair(cairn: Cairn, timeout: float) -> float:
    """Skips the grace period. Returns the seconds until every group has all its copies."""
    def is_repaired() -> bool:
        time.sleep(1)  # Each query costs a process and several TLS handshakes.
        status = cairn.status()
        return status["full_groups"] == status["groups"] and not any(
            disk["syncing_groups"] for disk in status["chunkservers"] if disk["up"])

    wait_until(lambda: not disks_of(cairn)[cairn.rack.servers[-1]]["active_groups"], 90,
               "the loss to be noticed")
    began = time.monotonic()
    cairn.repair_now()
    wait_until(is_repaired, timeout, "the repair")
    return time.monotonic() - began


def compare_replicas(name: str, paths: list[pathlib.Path]) -> None:
    # A disk deletes its chunks of a group that it has left, and they may be outdated until then.
    wait_until(lambda: sum(path.exists() for path in paths) <= COPIES, PATIENCE_SECONDS,
               f"surplus replicas of chunk {name} to be deleted")
    # What lies beyond the end of a chunk file counts as zeros.
    contents = [path.read_bytes().rstrip(b"\0") for path in paths if path.exists()]
    if len(contents) != COPIES:
        raise Failure(f"chunk {name} has {len(contents)} replicas instead of {COPIES}")
    if any(content != contents[0] for content in contents):
        raise Failure(f"the replicas of chunk {name} differ: {', '.join(map(str, paths))}")


def compare_chunk_files(rack: Rack) -> int:
    """Returns the number of chunks on the surviving servers."""
    replicas = collections.defaultdict(list)
    for host in rack.servers[:-1]:
        for path in (rack.root / host / "disk/chunks/chunks").glob("*/*"):
            replicas[path.name].append(path)
    if not replicas:
        raise Failure("the servers have no chunk files")
    for name, paths in replicas.items():
        compare_replicas(name, paths)
    return len(replicas)


def ingest(cairn: Cairn, source: pathlib.Path) -> Iterator[Row]:
    """Four clients `cp -r` a tree while a server dies. Copies and replicas are compared."""
    rack = cairn.rack
    total_bytes = len(rack.clients) * tree_bytes(source)
    timeout = PATIENCE_SECONDS + 20 * total_bytes / MIB / rack.link_mib_s
    cairn.start()
    what = "four clients copy a tree, a server dies"
    seconds = copy_and_kill(cairn, source, total_bytes, timeout)
    yield Row(f"{what}: copy, s", seconds)
    yield Row(f"{what}: copy, MiB/s", total_bytes / MIB / seconds)
    yield Row(f"{what}: repair, s", await_repair(cairn, timeout))
    with rack.links(list(rack.address), 100):
        for host, writer in zip(rack.clients, reversed(rack.clients), strict=True):
            rack.start(f"{host}-diff", host, "diff", "--recursive", "--brief", "--no-dereference",
                       source, cairn.mount(host) / writer)
        await_clients(rack, "diff", timeout)
    yield Row(f"{what}: equal data, MiB", total_bytes / MIB)
    yield Row(f"{what}: chunks with equal replicas", compare_chunk_files(rack))
