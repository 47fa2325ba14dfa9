"""Files are coded as 4+2, and read, loaded, rebuilt and drained. Ceph can take part."""

import concurrent.futures
import itertools
import random
import signal
import threading
import time
from collections.abc import Callable, Iterator

from comparison.processes import wait_until

from .coded_target import CODE, DATA_PARTS, PARITY_PARTS, CodedCairn, CodedTarget
from .copying import PATIENCE_SECONDS
from .distinct_files import read, timed_reads, write
from .files import at_once, timed
from .hosts import CLIENTS, MIB
from .traffic import PayloadCounter
from .workloads import Bench, Row

SERVER_COUNT = DATA_PARTS + PARITY_PARTS + 1  # Ceph rebuilds a part only on a host without one.
VICTIM = f"s{SERVER_COUNT}"
FILE_MIB = 256  # Each client has one such file.
LOAD_FILES, LOAD_FILE_MIB = 48, 64
FREEZE_SECONDS = 30
FAST = 100  # Links with so many times their speed are no limit.


def store(target: CodedTarget, directory: str, mib: int) -> None:
    """Writes a file for each client. They are coded if the directory is "coded"."""
    with target.rack.links(target.rack.servers + CLIENTS, FAST):
        place = target.mount("c1") / directory
        if directory == "coded":
            target.make_coded_directory(place, when_written=False)
        else:
            place.mkdir()
        for host in CLIENTS:
            write(place / host, mib)
        if directory == "coded":
            target.code_files(place)
            wait_until(lambda: all(target.is_coded(place / host) for host in CLIENTS), 10,
                       "the files to be reported as coded")


def read_rate(target: CodedTarget, directory: str, hosts: list[str], mib: int) -> float:
    """Each host reads its file on a new mount. Returns the MiB/s of all together."""
    paths = [target.mount(host) / directory / host for host in hosts]
    return len(hosts) * mib / timed(at_once, lambda path: read(path, mib), paths)


def verify(target: CodedTarget, names: list[str], mib: int) -> None:
    with target.rack.links(target.rack.servers + CLIENTS, FAST):
        place = target.mount("c2")
        for name in names:
            read(place / "coded" / name, mib)


def kill_victim(target: CodedTarget) -> None:
    target.rack.processes[VICTIM].kill()
    wait_until(lambda: target.is_down(VICTIM), 120, "the loss to be noticed")


def bytes_of_victim(target: CodedTarget, mib: int) -> int:
    """Waits until the servers report the parts of so much data and no replicas of it."""
    parts = mib * MIB * (DATA_PARTS + PARITY_PARTS) / DATA_PARTS
    # The margin covers checksums and the three copies of Cairn's probe file.
    wait_until(lambda: 0 <= sum(target.stored_bytes().values()) - parts <= parts / 200 + 4 * MIB,
               120, "the servers to hold only parts")
    return target.stored_bytes()[VICTIM]


def payload_bytes(counter: PayloadCounter) -> int:
    """Counts what all hosts have sent. While no client reads, nearly all of it goes to servers."""
    return sum(sample.payload_bytes for sample in counter.sample(counter.rack.address).values())


def longest_reads(target: CodedTarget, mib: int, freezes: bool) -> list[float]:
    """Returns the longest read of a client that streams, and of one that reads at random.

    The victim freezes after an eighth of both, and is killed if a read takes too long.
    """
    victim = target.rack.processes[VICTIM]
    scattered = random.Random(1).sample(range(0, mib, 2), mib // 2)
    readers = [timed_reads(target.mount(host) / "coded" / host, numbers)
               for host, numbers in (("c2", range(mib)), ("c3", scattered))]

    def finish(reads: Iterator[float]) -> float:
        most = 0.0
        while True:
            cap = threading.Timer(FREEZE_SECONDS, victim.kill)
            cap.start()
            try:
                seconds = next(reads, None)
            finally:
                cap.cancel()
            if seconds is None:
                return most
            most = max(most, seconds)

    for reads in reversed(readers):  # The stream comes last, so its readahead is still in flight.
        list(itertools.islice(reads, mib // 8))
    if freezes:
        victim.send_signal(signal.SIGSTOP)
    with concurrent.futures.ThreadPoolExecutor(len(readers)) as threads:
        return list(threads.map(finish, readers))


def reading(target: CodedTarget, bench: Bench) -> Iterator[Row]:
    mib = bench.sized(FILE_MIB)
    store(target, "copies", mib)
    store(target, "coded", mib)
    with_copies = {}
    for who, hosts in (("one client reads", ["c2"]), ("four clients read", CLIENTS)):
        rate = with_copies[len(hosts)] = read_rate(target, "copies", hosts, mib)
        yield Row(f"{who} three copies, MiB/s", rate, bench.links(len(hosts)))
        yield Row(f"{who} {CODE}, MiB/s", read_rate(target, "coded", hosts, mib), rate)
    target.postpone_rebuilds()
    for state, freezes in (("no server", False), ("one server", True)):
        for kind, seconds in zip(("sequential", "random"), longest_reads(target, mib, freezes)):
            yield Row(f"{CODE}, {state} frozen: slowest {kind} MiB, ms", 1000 * seconds)
    kill_victim(target)
    yield Row(f"{CODE}, one server dead: one client reads, MiB/s",
              read_rate(target, "coded", ["c2"], mib), with_copies[1])


def loading_and_rebuilding(target: CodedTarget, bench: Bench) -> Iterator[Row]:
    counter = PayloadCounter(target.rack)
    names, mib = [str(number) for number in range(LOAD_FILES)], max(2, bench.sized(LOAD_FILE_MIB))
    total_mib = len(names) * mib
    place = target.mount("c1") / "coded"
    target.make_coded_directory(place, when_written=True)
    before, began = payload_bytes(counter), time.monotonic()
    for name in names:
        write(place / name, mib)
    writing = time.monotonic() - began
    left = list(names)

    def are_coded() -> bool:
        while left and target.is_coded(place / left[0]):
            del left[0]
        return not left

    wait_until(are_coded, PATIENCE_SECONDS, "the files to be coded")
    seconds = time.monotonic() - began
    yield Row(f"loading {CODE}: until all is coded, MiB/s", total_mib / seconds, bench.links())
    yield Row(f"loading {CODE}: as the writer sees it, MiB/s", total_mib / writing, bench.links())
    yield Row(f"loading {CODE}: servers receive, bytes per 100",
              100 * (payload_bytes(counter) - before) / (total_mib * MIB))

    lost = bytes_of_victim(target, total_mib)
    target.postpone_rebuilds()
    kill_victim(target)
    before = payload_bytes(counter)
    seconds = timed(target.rebuild, VICTIM)
    target.await_last_move()
    received = payload_bytes(counter) - before
    verify(target, names, mib)
    yield Row(f"rebuilding {CODE}: lost, MiB", lost / MIB)
    yield Row(f"rebuilding {CODE}: MiB/s", lost / MIB / seconds,
              bench.links((SERVER_COUNT - 1) / DATA_PARTS))
    yield Row(f"rebuilding {CODE}: servers receive, bytes per 100 lost", 100 * received / lost)


def draining(target: CodedTarget, bench: Bench) -> Iterator[Row]:
    assert isinstance(target, CodedCairn)
    counter, mib = PayloadCounter(target.rack), bench.sized(FILE_MIB)
    store(target, "coded", mib)
    held = bytes_of_victim(target, len(CLIENTS) * mib)
    before = payload_bytes(counter)
    seconds = timed(target.drain, VICTIM)
    received = payload_bytes(counter) - before
    target.rack.processes[VICTIM].kill()
    verify(target, CLIENTS, mib)
    yield Row(f"draining {CODE}: MiB/s", held / MIB / seconds, bench.links())
    yield Row(f"draining {CODE}: servers receive, bytes per 100 moved", 100 * received / held)


# Each part needs a rack of its own.
Part = Callable[[CodedTarget, Bench], Iterator[Row]]
PARTS: dict[str, list[Part]] = {"cairn": [reading, loading_and_rebuilding, draining],
                                "ceph": [reading, loading_and_rebuilding]}
