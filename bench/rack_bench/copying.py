"""The workloads in which Cairn copies between its servers. Each needs a rack of its own."""

import concurrent.futures
import itertools
import os
import pathlib
import re
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from comparison.processes import Failure, wait_until

from .disks import mount_loop_devices
from .files import PATTERN
from .hosts import MIB
from .targets import COPIES, Cairn
from .workloads import Bench, Row

FILL_SECONDS = 32  # Each server holds what its link carries in about this time.
# Before a repair it holds more, so that the second in which that starts counts for little.
REPAIR_FILL_SECONDS = 96
PATIENCE_SECONDS = 600
QUIET_SECONDS = 15  # A cluster that has moved nothing for so long has finished.


def fill(bench: Bench, servers: int, seconds: int = FILL_SECONDS) -> None:
    count = bench.scaled(round(bench.links(servers) * seconds / COPIES))
    bench.store({f"parts{number // 1000}/{number}": MIB for number in range(count)})
    os.sync()


def disks_of(cairn: Cairn) -> dict[str, dict[str, Any]]:
    """Returns the status of each chunkserver, by its host."""
    hosts = {address: host for host, address in cairn.rack.address.items()}
    return {hosts[disk["host"]]: disk for disk in cairn.status()["chunkservers"]}


def kill_last_server(cairn: Cairn) -> float:
    """Returns the MiB that it held, once no group counts on it."""
    host = cairn.rack.servers[-1]
    files = (cairn.rack.root / host / "disk/chunks/chunks").glob("*/*")
    held_mib = sum(path.stat().st_size for path in files) / MIB
    cairn.rack.processes[host].kill()
    wait_until(lambda: not disks_of(cairn)[host]["active_groups"], 30, "the loss to be noticed")
    return held_mib


def count_copies(cairn: Cairn) -> int:
    return sum(disk["active_groups"] for disk in disks_of(cairn).values())


def repair(cairn: Cairn, scale: float) -> Iterator[Row]:
    """A server dies, and its copies are made again while nobody else works."""
    cairn.start()
    bench, rack = Bench(cairn, scale, None), cairn.rack
    fill(bench, len(rack.servers), REPAIR_FILL_SECONDS)
    wanted = count_copies(cairn)
    lost_mib = kill_last_server(cairn)
    others = rack.servers[:-1]
    before = [rack.received_bytes(host) for host in others]
    began = time.monotonic()
    cairn.repair_now()
    wait_until(lambda: count_copies(cairn) >= wanted, PATIENCE_SECONDS, "the repair")
    seconds = time.monotonic() - began
    received = [rack.received_bytes(host) - earlier
                for host, earlier in zip(others, before, strict=True)]
    what = f"one of {len(rack.servers)} servers dies"
    yield Row(f"{what}: it held, MiB", lost_mib)
    yield Row(f"{what}: repair, s", seconds)
    yield Row(f"{what}: repair, MiB/s", lost_mib / seconds, bench.links(len(others)))
    yield Row(f"{what}: the same, on the busiest server's link, MiB/s",
              lost_mib * max(received) / sum(received) / seconds, bench.links())


def read_and_write(source: pathlib.Path, target: pathlib.Path,
                   lasts: Callable[[], None]) -> tuple[float, float]:
    """Reads one file and writes another while `lasts` runs. Returns the MiB/s of both."""
    ends = threading.Event()

    def read() -> float:
        began = time.monotonic()
        with open(source, "rb", buffering=0) as file:
            for mib in itertools.count(1):
                if file.tell() == os.fstat(file.fileno()).st_size:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                    file.seek(0)
                if file.read(MIB) != PATTERN:
                    raise Failure(f"{source} has wrong bytes before {file.tell()}")
                if ends.is_set():
                    break
        return mib / (time.monotonic() - began)

    def write() -> float:
        began = time.monotonic()
        with open(target, "wb", buffering=0) as file:
            while not ends.is_set():
                file.write(PATTERN)
            os.fsync(file.fileno())
            return file.tell() / MIB / (time.monotonic() - began)

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        reader, writer = pool.submit(read), pool.submit(write)
        try:
            lasts()
        finally:
            ends.set()
        return reader.result(), writer.result()


def busy_repair(cairn: Cairn, scale: float) -> Iterator[Row]:
    """A server dies, and its copies are made again beside a reader and a writer."""
    cairn.start()
    bench, rack = Bench(cairn, scale, None), cairn.rack
    fill(bench, len(rack.servers), FILL_SECONDS // 2)
    bench.store({"large": bench.scaled(512) * MIB})
    seconds = bench.scaled(15)
    usual = read_and_write(cairn.mount("c2") / "large", cairn.mount("c3") / "before",
                           lambda: time.sleep(seconds))
    kill_last_server(cairn)
    rates = []

    def while_it_repairs() -> None:
        began = time.monotonic()
        cairn.repair_now()
        record: dict[str, Any] = {}
        while time.monotonic() < began + seconds and not record.get("ended"):
            time.sleep(1)
            record = cairn.status().get("repair") or {}
        rates.append(int(record.get("done_bytes", 0)) / MIB / (time.monotonic() - began))

    beside = read_and_write(cairn.mount("c2") / "large", cairn.mount("c3") / "beside",
                            while_it_repairs)
    yield Row("beside a repair: a client reads, MiB/s", beside[0], usual[0])
    yield Row("beside a repair: a client writes, MiB/s", beside[1], usual[1])
    yield Row("the repair beside them, MiB/s", rates[0], bench.links(len(rack.servers) - 1))


def copied_bytes(cairn: Cairn) -> int:
    """Returns what the backfills that have ended have sent."""
    logs = "".join(cairn.rack.log(host) for host in cairn.rack.servers)
    return sum(map(int, re.findall(r"member is up to date .* copied_bytes=(\d+)", logs)))


def await_quiet(cairn: Cairn, seconds: float) -> float:
    """Waits until no group has moved for so long, and returns when the last one did."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    seen, changed = None, time.monotonic()
    while time.monotonic() < changed + seconds:
        if time.monotonic() > deadline:
            raise Failure(f"groups still move after {PATIENCE_SECONDS} s")
        time.sleep(0.5)
        disks = disks_of(cairn).values()
        now = [disk["active_groups"] for disk in disks]
        if now != seen or any(disk["syncing_groups"] for disk in disks):
            seen, changed = now, time.monotonic()
    return changed


def grow(cairn: Cairn, scale: float) -> Iterator[Row]:
    """Half of the servers hold data, and the other half joins. Each has a loop device."""
    rack = cairn.rack
    mount_loop_devices(rack)
    first = len(rack.servers) // 2
    cairn.start(first)
    bench = Bench(cairn, scale, None)
    fill(bench, first)
    began = time.monotonic()
    for host in rack.servers[first:]:
        cairn.start_chunkserver(host)
    wait_until(lambda: len(disks_of(cairn)) == len(rack.servers), 30, "the new chunkservers")
    seconds = await_quiet(cairn, max(3, bench.scaled(QUIET_SECONDS))) - began
    disks = disks_of(cairn)
    stored = {host: int(disk["stored_bytes"]) for host, disk in disks.items()}
    # The disks are alike, and nothing else lies on them. What a group has left behind is deleted
    # slowly, so the free space says less than the size.
    room = {host: int(disk["total_bytes"]) for host, disk in disks.items()}
    mean = sum(stored.values()) / sum(room.values())
    what = f"from {first} to {len(rack.servers)} servers"
    yield Row(f"{what}: the moves take, s", seconds)
    for host in rack.servers:
        yield Row(f"{what}: {host} is filled to, %", 100 * stored[host] / room[host], 100 * mean)
    least = mean * sum(room[host] for host in rack.servers[first:])
    yield Row(f"{what}: moved, MiB", copied_bytes(cairn) / MIB, least / MIB)


COPYING: dict[str, Callable[[Cairn, float], Iterator[Row]]] = {
    "repair": repair, "busy": busy_repair, "grow": grow}
