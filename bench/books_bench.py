#!/usr/bin/python3
"""What the sums and the change feed achieve and cost: `cairn du`, a replay, idle watchers, and the
time from a change to its watcher beside three members of etcd. It needs Debian's python3-grpcio,
python3-protobuf, python3-etcd3 and etcd-server.

  bench/books_bench.py [--files 1000000] [--watchers 1000] [--rounds 5]
  bench/books_bench.py --before BIN_DIRECTORY [--rounds 5]   # only the cost, beside another build
"""

import argparse
import contextlib
import ctypes
import itertools
import os
import pathlib
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import etcd3

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/cluster"))
from feed_client import watch  # noqa: E402
from hand_made import free_ports  # noqa: E402
from harness import Cluster, binaries, cluster, run, wait_until  # noqa: E402
from name_cases import Place  # noqa: E402

CAIRN = binaries() / "cairn"


def seconds_of(action: Callable[[], object]) -> float:
    began = time.perf_counter()
    action()
    return time.perf_counter() - began


def fill(made: Cluster, files: int) -> None:
    """It makes directories of 10,000 files, without FUSE."""
    run(binaries() / "create_bench", "--config", made.directory / "client.toml", "--files", files,
        *(member["address"] for member in made.meta_ls()["members"]), timeout=3600)


def ask_for_usage(directory: int, parts: int) -> None:
    """Makes the call of `cairn du`, as common/mount_request.h lays it out."""
    get_usage, call_request = 61, 0xFF90CA50
    call = bytearray(struct.pack("4I256x16000s", get_usage, 0, 2, 0, bytes([0x20, parts])))
    if ctypes.CDLL(None).ioctl(directory, ctypes.c_ulong(call_request),
                               (ctypes.c_char * len(call)).from_buffer(call)) != 0:
        raise OSError("the mount has refused the call")
    _, code, size, _ = struct.unpack_from("4I", call)
    assert code == 0 and size > 0


def measure_du_and_replay(made: Cluster, files: int) -> None:
    made.cairn("feed", "--keep", "1G")
    fill(made, files)
    verbs = {"du --help": ["du", "--help"], "du": ["du", made.mount],
             "du -s": ["du", "-s", made.mount], "du --users": ["du", "--users", made.mount]}
    rounds = [{name: seconds_of(lambda: run(CAIRN, *words)) for name, words in verbs.items()}
              for _ in range(21)]
    for name in verbs:
        print(f"cairn {name}: {1000 * statistics.median(one[name] for one in rounds):.1f} ms")
    top = os.open(made.mount, os.O_RDONLY)
    for name, parts in (("du", 1), ("du --users", 2)):
        times = [seconds_of(lambda: ask_for_usage(top, parts)) for _ in range(21)]
        print(f"the answer to {name}: {1000 * statistics.median(times):.2f} ms")
    os.close(top)
    began = time.perf_counter()
    replay = run(CAIRN, "watch", made.mount, "--since", 0, "--no-follow", "--json")
    events = replay.stdout.count("\n")
    print(f"replay of {events:,} events: {events / (time.perf_counter() - began):,.0f} a second")
    print(made.cairn("feed").stdout, end="")


@contextlib.contextmanager
def processes(commands: list[list[Any]]) -> Iterator[list[subprocess.Popen[bytes]]]:
    started = [subprocess.Popen(words, stderr=subprocess.PIPE) for words in commands]
    try:
        yield started
    finally:
        for process in started:
            process.kill()
        for process in started:
            process.communicate()


def measure_idle_watchers(made: Cluster, watchers: int, rounds: int) -> None:
    numbers = itertools.count()
    names = [str(number) for number in range(5000)]

    def seconds_of_work() -> float:
        place = Place(made.mount / f"work{next(numbers)}")
        place.directory.mkdir()
        return seconds_of(lambda: place.create(names)) + seconds_of(lambda: place.remove(names))

    idle = [made.mounts[1] / f"idle{number}" for number in range(watchers)]
    for directory in idle:
        directory.mkdir()
    alone = [seconds_of_work() for _ in range(rounds)]
    with processes([[CAIRN, "watch", directory] for directory in idle]) as started:
        for process in started:
            assert process.stderr and b"watching" in process.stderr.readline()
        watched = [seconds_of_work() for _ in range(2 * rounds)]
    alone += [seconds_of_work() for _ in range(rounds)]
    error = (statistics.variance(alone) + statistics.variance(watched)) ** 0.5 / (2 * rounds) ** 0.5
    mean = statistics.mean(watched)
    print(f"rate of changes beside {watchers} idle watchers: "
          f"{statistics.mean(alone) / mean:.3f} +- {2 * error / mean:.3f} of that without")


@contextlib.contextmanager
def programs_of(build: pathlib.Path) -> Iterator[None]:
    own = str(binaries())
    os.environ["CAIRN_BIN"] = str(build.resolve())
    try:
        yield
    finally:
        os.environ["CAIRN_BIN"] = own


def seconds_of_names(directory: pathlib.Path) -> float:
    """Creates, renames and removes small files."""
    place = Place(directory)
    directory.mkdir(parents=True)
    names = [str(number) for number in range(2000)]
    began = time.perf_counter()
    place.create(names)
    place.for_each(rename, names)
    place.remove([f"{name}r" for name in names])
    return time.perf_counter() - began


def rename(name: str, directory: int) -> None:
    os.rename(name, f"{name}r", src_dir_fd=directory, dst_dir_fd=directory)


def measure_cost(before: pathlib.Path, rounds: int) -> None:
    with cluster() as new, programs_of(before), cluster() as old:
        for depth in (1, 10):
            ratios = []
            for turn in range(2 * rounds):
                place = pathlib.Path(*[f"{depth}-{turn}"] * depth)
                order = (old, new) if turn % 2 == 0 else (new, old)
                seconds = {made: seconds_of_names(made.mount / place) for made in order}
                ratios.append(seconds[old] / seconds[new])
            error = 2 * statistics.stdev(ratios) / len(ratios) ** 0.5
            print(f"rate of changes at depth {depth}: {statistics.mean(ratios):.3f} +- {error:.3f}")


@contextlib.contextmanager
def etcd_leader(root: pathlib.Path, has_tls: bool = False) -> Iterator[Any]:
    """Yields a client of the leader of three members. With TLS the members and their clients share
    one certificate, `etcd.crt` with `etcd.key` in `root`."""
    ports = free_ports(6)
    scheme = "https" if has_tls else "http"
    urls = [f"{scheme}://127.0.0.1:{port}" for port in ports]
    members = ",".join(f"m{number}={urls[3 + number]}" for number in range(3))
    certificate, key = f"{root}/etcd.crt", f"{root}/etcd.key"
    options, files = [], []
    if has_tls:
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
            "-nodes", "-subj", "/CN=etcd", "-addext", "subjectAltName=IP:127.0.0.1",
            "-out", certificate, "-keyout", key)
        files = [certificate, key, certificate]
        options = [f"--{side}{option}" for side in ("", "peer-")
                   for option in (f"cert-file={certificate}", f"key-file={key}",
                                  f"trusted-ca-file={certificate}", "client-cert-auth")]
    with processes([["etcd", f"--name=m{number}", f"--data-dir={root}/etcd-{scheme}{number}",
                     f"--listen-client-urls={urls[number]}", "--logger=zap", "--log-level=error",
                     f"--advertise-client-urls={urls[number]}", *options,
                     f"--listen-peer-urls={urls[3 + number]}", f"--initial-cluster={members}",
                     f"--initial-advertise-peer-urls={urls[3 + number]}"] for number in range(3)]):
        def find_leader() -> str | None:
            with contextlib.suppress(etcd3.Etcd3Exception, AttributeError):
                client = etcd3.client("127.0.0.1", ports[0], *files)
                return str(client.status().leader.client_urls[0])
            return None

        yield etcd3.client("127.0.0.1", wait_until(find_leader, 30, "etcd").rsplit(":", 1)[1],
                           *files)


def measure_latency(made: Cluster) -> None:
    """Each time runs from the call that makes the change until the watcher has it."""
    direct = made.root / "direct"
    direct.mkdir()
    made.mounts.append(direct)
    made.cairn("mount", direct, "-o", "dirsync")
    (direct / "quick").mkdir()
    streams = {member["role"]: watch(member["grpc"], made.directory / "tls", "/quick")
               for member in made.meta_ls()["members"]}
    with etcd_leader(made.root) as etcd:
        events, _ = etcd.watch_prefix("key")

        def change_and_watch(role: str, name: str) -> None:
            if role == "etcd":
                etcd.put(f"key{name}", "")
                next(events)
                return
            (direct / "quick" / name).mkdir()
            while not any(each.path == name.encode() for each in next(streams[role]).changes):
                pass

        for stream in streams.values():
            next(stream)
        times: dict[str, list[float]] = {"etcd": [], "leader": [], "follower": []}
        for number, role in itertools.product(range(20), times):
            # A follower learns of a commit with the next heartbeat, so it gets fewer turns.
            for each in range(6 if role == "follower" else 51):
                seconds = seconds_of(lambda: change_and_watch(role, f"{role}-{number}-{each}"))
                if each > 0:  # The first has to pass over the changes of the other stream.
                    times[role].append(1000 * seconds)
    for role, values in times.items():
        print(f"from change to watcher, {role}: median {statistics.median(values):.1f} ms, "
              f"p99 {statistics.quantiles(values, n=100)[98]:.1f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--files", type=int, default=1_000_000)
    parser.add_argument("--watchers", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--before", type=pathlib.Path)
    words = parser.parse_args()
    if words.before:
        return measure_cost(words.before, words.rounds)
    with cluster(mounts=2) as made:
        measure_latency(made)
        if words.watchers > 0:
            measure_idle_watchers(made, words.watchers, words.rounds)
    if words.files > 0:
        with cluster() as made:
            measure_du_and_replay(made, words.files)


if __name__ == "__main__":
    main()
