"""What is measured. Each workload yields its rows."""

import concurrent.futures
import dataclasses
import functools
import mmap
import os
import pathlib
import random
import signal
import tarfile
import time
from collections.abc import Callable, Iterator

from comparison.processes import Failure, run

from .disks import SlowDisks
from .files import PATTERN, at_once, ninth_decile_ms, read, timed, write
from .hosts import CLIENTS, MIB, SERVERS
from .targets import COPIES, Target

BLOCK = 4096
RECORD = 47008  # A checkpoint's records are not aligned to anything.


@dataclasses.dataclass(frozen=True)
class Row:
    what: str
    figure: float
    limit: float | None = None  # The figure is shown as a share of this.


@dataclasses.dataclass(frozen=True)
class Bench:
    target: Target
    scale: float
    disks: SlowDisks | None
    size_factor: float = 1  # Adapts amounts of data to the speed of the links.

    def scaled(self, amount: int) -> int:
        return max(1, round(amount * self.scale))

    def sized(self, amount: int) -> int:
        """Scales an amount of data whose transfer time depends on the links."""
        return self.scaled(round(amount * self.size_factor))

    def links(self, count: float = 1) -> float:
        return self.target.rack.link_mib_s * count

    def store(self, sizes: dict[str, int]) -> None:
        """Writes the files that are not there yet, over links that are no limit."""
        with self.target.rack.links(self.target.rack.servers + CLIENTS, 100):
            place = self.target.mount("c1")
            for name, size in sizes.items():
                if not (place / name).exists():
                    (place / name).parent.mkdir(exist_ok=True)
                    write(place / name, size, sync=size > MIB)
            self.target.mount("c1")

    def store_parts(self) -> list[str]:
        sizes = {f"part{number}": 4 * MIB for number in range(self.sized(36))}
        self.store(sizes)
        return list(sizes)


def large_writes(bench: Bench) -> Iterator[Row]:
    """One client writes a large file, and then four do."""
    mib = bench.sized(192)
    seconds = timed(write, bench.target.mount("c1") / "one", mib * MIB)
    yield Row("one client writes, MiB/s", mib / seconds, bench.links())
    mib = bench.sized(96)
    paths = [bench.target.mount(host) / f"of-{host}" for host in CLIENTS]
    before = [bench.target.rack.received_bytes(host) for host in SERVERS]
    seconds = timed(at_once, lambda path: write(path, mib * MIB), paths)
    received = [bench.target.rack.received_bytes(host) - earlier
                for host, earlier in zip(SERVERS, before, strict=True)]
    yield Row("four clients write, MiB/s", 4 * mib / seconds, bench.links(len(SERVERS) / COPIES))
    # So few chunks never fall evenly on the servers. Bytes that were sent twice do not count.
    busiest_mib = COPIES * 4 * mib * max(received) / sum(received)
    yield Row("the same, on the busiest server's link, MiB/s", busiest_mib / seconds, bench.links())


def copy_in(bench: Bench, hosts: list[str], count: int, size: int) -> float:
    """Each host writes `count` files and then syncs them. Returns the MiB/s of all together."""
    def copy(directory: pathlib.Path) -> None:
        directory.mkdir()
        for number in range(count):
            write(directory / str(number), size, sync=False)
        for number in range(count):
            with open(directory / str(number), "rb") as file:
                os.fsync(file.fileno())

    directories = [bench.target.mount(host) / f"tree-{len(hosts)}-{size}-{host}" for host in hosts]
    seconds = timed(at_once, copy, directories)
    with bench.target.rack.links([*SERVERS, "c2"], 100):
        place = bench.target.mount("c2")
        for directory in directories:
            for number in range(count):
                read(place / directory.name / str(number), size)
    return len(hosts) * count * size / MIB / seconds


def tree(bench: Bench) -> Iterator[Row]:
    """Many files are written as by `cp -r` and synced at the end, by one client and by four."""
    yield Row("one client copies files of 128 KiB, MiB/s",
              copy_in(bench, ["c1"], bench.sized(1500), MIB // 8), bench.links())
    yield Row("one client copies files of 1 MiB, MiB/s",
              copy_in(bench, ["c1"], bench.sized(300), MIB), bench.links())
    yield Row("four clients copy files of 1 MiB, MiB/s",
              copy_in(bench, CLIENTS, bench.sized(250), MIB), bench.links(len(SERVERS) / COPIES))


def large_read(bench: Bench) -> Iterator[Row]:
    """A client whose link is faster than a server's reads a large file."""
    mib = bench.sized(512)
    bench.store({"large": mib * MIB})
    with bench.target.rack.links(["c2"], 4):
        seconds = timed(read, bench.target.mount("c2") / "large", mib * MIB)
    yield Row("a client with a fourfold link reads, MiB/s", mib / seconds, bench.links(4))


def hot_file(bench: Bench) -> Iterator[Row]:
    """All clients read one file at the same time."""
    mib = bench.sized(96)
    bench.store({"hot": mib * MIB})
    paths = [bench.target.mount(host) / "hot" for host in CLIENTS]
    seconds = timed(at_once, lambda path: read(path, mib * MIB), paths)
    yield Row("four clients read the same file, MiB/s", 4 * mib / seconds, bench.links(4))


def beside_bulk(bench: Bench) -> Iterator[Row]:
    """A mount reads small files while a large write keeps its link full."""
    sizes = {f"small{number}": 65536 for number in range(bench.scaled(300))}
    bench.store(sizes)
    place = bench.target.mount("c2")
    times = []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        bulk = pool.submit(write, place / "bulk", bench.sized(192) * MIB)
        time.sleep(bench.scale)
        for name, size in sizes.items():
            times.append(timed(read, place / name, size))
            if bulk.done():
                break
        bulk.result()
    yield Row("a read of 64 KiB beside a large write, 9th decile, ms", ninth_decile_ms(times))


def checkpoint(bench: Bench) -> Iterator[Row]:
    """Four clients write one file, each its own part or record by record in turn."""
    records = bench.sized(1000)
    places = [bench.target.mount(host) for host in CLIENTS]

    def measure(name: str, slot: Callable[[int, int], int]) -> float:
        for rank, place in enumerate(places):
            (place / name.format(rank)).touch()
        written = [0] * len(places)
        ends = time.monotonic() + bench.scaled(25)

        def write_rank(rank: int) -> None:
            file = os.open(places[rank] / name.format(rank), os.O_WRONLY)
            while written[rank] < records and time.monotonic() < ends:
                os.pwrite(file, PATTERN[rank:rank + RECORD], slot(rank, written[rank]) * RECORD)
                written[rank] += 1
            os.fsync(file)
            os.close(file)

        seconds = timed(at_once, write_rank, range(len(places)))
        for rank, count in enumerate(written):
            with open(places[0] / name.format(rank), "rb") as file:
                if any(os.pread(file.fileno(), RECORD, slot(rank, number) * RECORD) !=
                       PATTERN[rank:rank + RECORD] for number in range(count)):
                    raise Failure(f"{file.name} has a wrong record of writer {rank}")
        return sum(written) * RECORD / MIB / seconds

    apart = measure("rank{}", lambda _, number: number)
    yield Row("four clients write a part of one file each, MiB/s",
              measure("parts", lambda rank, number: rank * records + number), apart)
    yield Row("four clients write its records in turn, MiB/s",
              measure("turns", lambda rank, number: number * len(places) + rank), apart)


def data_set(bench: Bench) -> Iterator[Row]:
    """100,000 files of 8 KiB are read twice in shuffled order. This takes minutes."""
    names = [f"set{number // 1000}/{number}" for number in range(bench.scaled(100_000))]
    bench.store(dict.fromkeys(names, 2 * BLOCK))
    place = bench.target.mount("c2")

    def read_all(seed: int) -> None:
        for name in random.Random(seed).sample(names, len(names)):
            read(place / name, 2 * BLOCK)

    yield Row("small files, first pass, files/s", len(names) / timed(read_all, 1))
    before = bench.target.rack.received_bytes("c2")
    yield Row("small files, second pass, files/s", len(names) / timed(read_all, 2))
    yield Row("small files, second pass, MiB received",
              (bench.target.rack.received_bytes("c2") - before) / MIB)


def cold_tar(bench: Bench) -> Iterator[Row]:
    """A new mount runs tar on a directory with 10,000 files of 16 KiB."""
    rack, count, size = bench.target.rack, bench.scaled(10_000), 4 * BLOCK
    contents = {f"archived/{number}": PATTERN[number:number + size] for number in range(count)}
    with rack.links(rack.servers + CLIENTS, 100):
        place = bench.target.mount("c1")
        (place / "archived").mkdir()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(pathlib.Path.write_bytes, map(place.joinpath, contents),
                          contents.values()))
        bench.target.mount("c1")
    archive, source = rack.root / "cold.tar", bench.target.mount("c2")
    before = rack.received_bytes("c2")
    seconds = timed(functools.partial(run, seconds=1800), "tar", "cf", archive, "-C", source,
                    "archived")
    received = rack.received_bytes("c2") - before
    with tarfile.open(archive) as tar:
        if contents != {each.name: file.read() for each in tar if (file := tar.extractfile(each))}:
            raise Failure("the archive differs from the files that were written")
    archive.unlink()
    yield Row("cold tar of files of 16 KiB, s", seconds)
    yield Row("cold tar of files of 16 KiB, MiB/s", count * size / MIB / seconds, bench.links())
    yield Row("cold tar of files of 16 KiB, MiB received", received / MIB)


def frozen_server(bench: Bench) -> Iterator[Row]:
    """One server stops answering without closing its connections."""
    names = bench.store_parts()
    place = bench.target.mount("c2")
    bench.target.rack.processes["s6"].send_signal(signal.SIGSTOP)
    longest = max(timed(read, place / name, 4 * MIB) for name in names)
    bench.target.rack.processes["s6"].send_signal(signal.SIGCONT)
    time.sleep(bench.scaled(10))  # It has to be taken back before the next workload.
    yield Row("one server frozen: slowest read of 4 MiB, s", longest)


def named_slow(bench: Bench, what: str, culprit: str | None) -> Iterator[Row]:
    named = bench.target.list_slow_servers()
    if named is None:
        return
    if culprit is not None:
        yield Row(f"{what}: it is named (1 is yes)", int(culprit in named))
    yield Row(f"{what}: servers that are named wrongly", len(named - {culprit}))


def slow_link(bench: Bench) -> Iterator[Row]:
    """One server's link falls to a twentieth. Writes get 20 s to find that out."""
    names = bench.store_parts()
    with bench.target.rack.links(["s5"], 0.05):
        place = bench.target.mount("c2")
        noticed = time.monotonic() + bench.scaled(20)
        seconds = sum(timed(read, place / name, 4 * MIB) for name in names)
        yield Row("one server at a twentieth: read, MiB/s", 4 * len(names) / seconds, bench.links())
        while time.monotonic() < noticed:
            write(place / f"early{time.monotonic_ns()}", 4 * MIB)
        count = bench.sized(18)
        seconds = sum(timed(write, place / f"late{number}", 4 * MIB) for number in range(count))
        yield Row("one server at a twentieth: write, MiB/s", 4 * count / seconds, bench.links())
        yield from named_slow(bench, "one server at a twentieth", "s5")


def read_blocks(path: pathlib.Path, size: int, seconds: float) -> list[float]:
    """Reads random blocks past the client's cache, and returns the time that each took."""
    times: list[float] = []
    file = os.open(path, os.O_RDONLY | os.O_DIRECT)
    ends = time.monotonic() + seconds
    with mmap.mmap(-1, BLOCK) as aligned:
        while not times or time.monotonic() < ends:
            offset = random.randrange(0, size, BLOCK)
            times.append(timed(os.preadv, file, [aligned], offset))
            if aligned[:] != PATTERN[offset % MIB:offset % MIB + BLOCK]:
                raise Failure(f"{path} has wrong bytes at {offset}")
    os.close(file)
    return times


def slow_disks(bench: Bench) -> Iterator[Row]:
    """Six mounts read blocks that no server has cached, from disks that do 100 reads a second."""
    assert bench.disks is not None
    cold, warm, seconds = bench.scaled(1024) * MIB, 4 * MIB, bench.scaled(15)
    bench.store({"cold": cold, "warm": warm})
    busy = [bench.target.mount(host, number) for host in CLIENTS[:3] for number in range(2)]
    for what, hosts in (("all disks slow", SERVERS), ("one disk slow", ["s4"])):
        dropped = bench.target.count_dropped_copies()
        with bench.disks.held(hosts, 100), concurrent.futures.ThreadPoolExecutor(24) as pool:
            read(bench.target.mount("c4") / "warm", warm)  # Only the servers keep it.
            place = bench.target.mount("c4")
            readers = [pool.submit(read_blocks, each / "cold", cold, seconds) for each in busy * 4]
            cached = read_blocks(place / "warm", warm, seconds)
            count = sum(len(reader.result()) for reader in readers)
        yield Row(f"{what}: uncached blocks, reads/s", count / seconds)
        yield Row(f"{what}: a cached block, 9th decile, ms", ninth_decile_ms(cached))
        yield from named_slow(bench, what, hosts[0] if len(hosts) == 1 else None)
        now = bench.target.count_dropped_copies()
        if now is not None and dropped is not None:
            yield Row(f"{what}: times that copies were dropped", now - dropped)


# Those that harm a server come last. "disks" gets a rack of its own.
WORKLOADS: dict[str, Callable[[Bench], Iterator[Row]]] = {
    "write": large_writes, "tree": tree, "read": large_read, "hot": hot_file, "beside": beside_bulk,
    "checkpoint": checkpoint, "dataset": data_set, "tar": cold_tar, "frozen": frozen_server,
    "sick": slow_link, "disks": slow_disks}
