#!/usr/bin/python3
"""Swaps and jobs a second, beside three members of etcd on the same disk. It needs Debian's
python3-grpcio, python3-protobuf, python3-etcd3 and etcd-server.

  bench/coordination_bench.py [--rounds 5] [--seconds 2] [--jobs 2000] [--backlog 1000000]
                              [--backlog-jobs 20000]

The rounds alternate between them. Each client is a Python process with a gRPC connection to the
leader, and swaps a file or key of its own. Cairn always has TLS, between its servers too. So there
are two clusters of etcd for the swaps: one is set up in the same way, and one has no TLS at all.
The backlog lies in a second cluster of Cairn, and its rounds are long enough to meet compactions.
"""

import argparse
import contextlib
import functools
import importlib
import itertools
import multiprocessing
import multiprocessing.pool
import os
import pathlib
import random
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import grpc
from etcd3 import etcdrpc

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/cluster"))
from books_bench import etcd_leader  # noqa: E402
from harness import SOURCE, Cluster, cluster, run  # noqa: E402
from python_module import cairn  # noqa: E402

WORKERS = 16
BATCH = 128
DATA = b"x" * 64
PATIENCE_SECONDS = 120
SECURE_ETCD = "etcd with TLS"
PLAIN_ETCD = "etcd without TLS"
LOADED_CAIRN = "cairn with the backlog"
SYSTEMS = ("cairn", SECURE_ETCD, PLAIN_ETCD)


class CairnServers(NamedTuple):
    leader: str
    tls: pathlib.Path
    mount: pathlib.Path


class Servers(NamedTuple):
    cairn: dict[str, CairnServers]
    stubs: pathlib.Path
    etcd: dict[str, str]
    etcd_tls: pathlib.Path


class CairnClient:
    def __init__(self, servers: CairnServers, stubs: pathlib.Path) -> None:
        cairn.__path__.append(str(stubs / "cairn"))
        self.messages = importlib.import_module("cairn.v1.transaction_pb2")
        self.metadata = importlib.import_module("cairn.v1.metadata_pb2")
        keys = [(servers.tls / name).read_bytes() for name in ("ca.crt", "admin.key", "admin.crt")]
        self.channel = grpc.secure_channel(servers.leader, grpc.ssl_channel_credentials(*keys),
                                           [("grpc.ssl_target_name_override", "cairn")])
        self.stub = self.channel.unary_unary("/cairn.v1.Files/Transact",
                                             self.messages.TransactRequest.SerializeToString,
                                             self.messages.TransactResponse.FromString)
        self.mount = servers.mount

    def transact(self, path: bytes, **request: Any) -> Any:
        response = self.stub(self.messages.TransactRequest(path=path, **request))
        assert response.has_succeeded
        return response.results[-1]

    def call_metadata(self, method: str, **request: Any) -> Any:
        message = getattr(self.metadata, f"{method}Request")(**request)
        call = self.channel.unary_unary(f"/cairn.v1.Metadata/{method}")
        return getattr(self.metadata, f"{method}Response").FromString(
            call(message.SerializeToString()))

    def swaps(self, seconds: float) -> int:
        name, kinds = b"%d" % os.getpid(), self.messages.Condition
        steps = [self.messages.Step(kind=self.messages.Step.PUT, path=name, data=DATA)]
        tag, count, end = self.transact(b"/swaps", steps=steps).tag, 0, time.monotonic() + seconds
        while time.monotonic() < end:
            same = self.messages.Condition(kind=kinds.TAG, path=name, tag=tag)
            tag = self.transact(b"/swaps", conditions=[same], steps=steps).tag
            count += 1
        return count

    def make(self, name: bytes, is_queue: bool) -> None:
        kinds = ["MKDIR", "MAKE_QUEUE"] if is_queue else ["MKDIR"]
        self.transact(b"/", steps=[self.messages.Step(kind=kind, path=name) for kind in kinds])

    def fill(self, queue: bytes, jobs: int) -> int:
        step = self.messages.Step(kind="PUT", data=DATA, is_sequential=True)
        for first in range(0, jobs, BATCH):
            self.transact(b"/" + queue, steps=[step] * min(BATCH, jobs - first))
        return jobs

    @contextlib.contextmanager
    def session(self, queue: bytes) -> Iterator[Callable[..., Any]]:
        """Yields transact() for a worker, whose jobs come again if it dies."""
        session = self.call_metadata("OpenSession", client_id=os.urandom(8).hex()).session
        numbers = itertools.count(1)

        def transact(**request: Any) -> Any:
            number = next(numbers)
            if number % 100 == 0:
                self.call_metadata("RenewSession", session=session)
            return self.transact(b"/" + queue, owner=1, **request, id={
                "session": session, "sequence": number, "lowest_unanswered": number})

        yield transact
        self.call_metadata("CloseSession", session=session)

    def work(self, queue: bytes, jobs: int, takes_next: bool = True) -> int:
        step, condition = self.messages.Step, self.messages.Condition
        take = [step(kind=step.TAKE)]
        with self.session(queue) as transact:
            job = None
            for left in reversed(range(jobs)):
                job = job if job and job.token else transact(steps=take)
                assert job.data == DATA
                held = condition(kind=condition.LOCKED, path=job.name, token=job.token)
                job = transact(conditions=[held], steps=[
                    step(kind=step.REMOVE, path=job.name), *(take if takes_next and left else [])])
        return jobs

    def work_on_mount(self, queue: bytes, jobs: int) -> int:
        with cairn.Queue(self.mount / queue.decode()) as worker:
            job = None
            for _ in range(jobs):
                job = worker.take(acknowledge=job)
                assert job.data == DATA
            assert job
            job.acknowledge()
        return jobs


def put_key(key: bytes, lease: int = 0) -> Any:
    return etcdrpc.RequestOp(request_put=etcdrpc.PutRequest(key=key, value=DATA, lease=lease))


def is_unchanged(key: bytes, revision: int) -> Any:
    return etcdrpc.Compare(key=key, target=etcdrpc.Compare.MOD, mod_revision=revision)


class EtcdClient:
    def __init__(self, servers: Servers, system: str) -> None:
        scheme, address = servers.etcd[system].split("://")
        keys = [(servers.etcd_tls / f"etcd.{kind}").read_bytes() for kind in ("crt", "key", "crt")]
        channel = (grpc.secure_channel(address, grpc.ssl_channel_credentials(*keys))
                   if scheme == "https" else grpc.insecure_channel(address))
        self.keys, self.leases = etcdrpc.KVStub(channel), etcdrpc.LeaseStub(channel)

    def transact(self, compare: list[Any], *steps: Any) -> Any:
        return self.keys.Txn(etcdrpc.TxnRequest(compare=compare, success=steps))

    def swaps(self, seconds: float) -> int:
        key = b"swaps/%d" % os.getpid()
        step = put_key(key)
        response, count, end = self.transact([], step), 0, time.monotonic() + seconds
        while time.monotonic() < end:
            response = self.transact([is_unchanged(key, response.header.revision)], step)
            assert response.succeeded
            count += 1
        return count

    def fill(self, queue: bytes, jobs: int) -> int:
        for first in range(0, jobs, BATCH):
            self.transact([], *(put_key(b"%s/%020d-%d" % (queue, time.time_ns(), number))
                                for number in range(first, min(first + BATCH, jobs))))
        return jobs

    def work(self, queue: bytes, jobs: int) -> int:
        """A worker reads the head of the queue, claims a job under its lease, and then deletes job
        and claim. It picks among the free ones at random, which spares etcd most conflicts."""
        lease = self.leases.LeaseGrant(etcdrpc.LeaseGrantRequest(TTL=PATIENCE_SECONDS)).ID
        reads = [etcdrpc.RequestOp(request_range=etcdrpc.RangeRequest(
            key=prefix + b"/", range_end=prefix + b"0", limit=2 * WORKERS))
            for prefix in (queue, b"claims/" + queue)]
        done = 0
        while done < jobs:
            head, claims = (each.response_range.kvs for each in self.transact([], *reads).responses)
            claimed = {claim.key for claim in claims}
            job = random.choice([each for each in head if b"claims/" + each.key not in claimed])
            claim = b"claims/" + job.key
            taken = self.transact([is_unchanged(job.key, job.mod_revision), is_unchanged(claim, 0)],
                                  put_key(claim, lease))
            if taken.succeeded:
                assert job.value == DATA
                deletes = [etcdrpc.RequestOp(request_delete_range={"key": key})
                           for key in (job.key, claim)]
                held = is_unchanged(claim, taken.header.revision)
                assert self.transact([held], *deletes).succeeded
                done += 1
        self.leases.LeaseRevoke(etcdrpc.LeaseRevokeRequest(ID=lease))
        return done


SHARED: dict[str, Any] = {}


def share(servers: Servers, start: Any) -> None:
    """A pool starts processes for ever if this fails, so it connects to nothing."""
    SHARED.update(servers=servers, start=start)


@functools.cache
def client_of(system: str) -> CairnClient | EtcdClient:
    servers = SHARED["servers"]
    if system in servers.cairn:
        return CairnClient(servers.cairn[system], servers.stubs)
    return EtcdClient(servers, system)


def run_client(system: str, method: str, arguments: tuple[Any, ...],
               is_one_of_all: bool) -> tuple[float, float, int]:
    if is_one_of_all:
        SHARED["start"].wait(PATIENCE_SECONDS)
    began = time.monotonic()
    try:
        count = getattr(client_of(system), method)(*arguments)
    except grpc.RpcError as error:
        raise RuntimeError(str(error)) from None  # The original cannot leave its process.
    return began, time.monotonic(), count or 0


def rate(pool: multiprocessing.pool.Pool, clients: int, system: str, method: str,
         *arguments: Any) -> float:
    task = system, method, arguments, clients == WORKERS
    began, ended, counts = zip(*pool.starmap(run_client, [task] * clients, chunksize=1))
    return float(sum(counts) / (max(ended) - min(began)))


def job_rate(pool: multiprocessing.pool.Pool, jobs: int, system: str, method: str, queue: bytes,
             *more: Any) -> float:
    rate(pool, 1, system, "fill", queue, jobs // WORKERS * WORKERS)
    return rate(pool, WORKERS, system, method, queue, jobs // WORKERS, *more)


def interleave(title: str, rounds: int, cases: dict[str, Callable[[], float]],
               average: Callable[[list[float]], float] = statistics.median) -> dict[str, float]:
    rates: dict[str, list[float]] = {name: [] for name in cases}
    for turn in range(rounds):
        for name in reversed(cases) if turn % 2 else cases:
            rates[name].append(cases[name]())
    print(title)
    for name, values in rates.items():
        print(f"  {name}: {average(values):,.0f} a second "
              f"({min(values):,.0f} to {max(values):,.0f})", flush=True)
    return {name: average(values) for name, values in rates.items()}


def compare(rates: dict[str, float], goal: str) -> None:
    for etcd in filter(rates.__contains__, (SECURE_ETCD, PLAIN_ETCD)):
        print(f"  cairn / {etcd}: {rates['cairn'] / rates[etcd]:.2f} (goal: {goal})", flush=True)


def measure_swaps(pool: multiprocessing.pool.Pool, words: argparse.Namespace) -> None:
    rate(pool, 1, "cairn", "make", b"swaps", False)
    for system in SYSTEMS:
        rate(pool, WORKERS, system, "swaps", 0.2)  # It makes the connections.
    for clients, goal in ((1, "0.8"), (WORKERS, "more than 1")):
        swaps = interleave(f"swaps, clients: {clients}", words.rounds, {
            system: functools.partial(rate, pool, clients, system, "swaps", words.seconds)
            for system in SYSTEMS})
        compare(swaps, goal)


def measure_jobs(pool: multiprocessing.pool.Pool, words: argparse.Namespace) -> None:
    rate(pool, 1, "cairn", "make", b"jobs", True)
    jobs = functools.partial(job_rate, pool, words.jobs)
    short = interleave(f"jobs, workers: {WORKERS}", words.rounds, {
        "cairn": lambda: jobs("cairn", "work", b"jobs"),
        PLAIN_ETCD: lambda: jobs(PLAIN_ETCD, "work", b"jobs"),
        "cairn, take and acknowledge apart": lambda: jobs("cairn", "work", b"jobs", False),
        "cairn, the module on a mount": lambda: jobs("cairn", "work_on_mount", b"jobs")})
    compare(short, "more than 1, and 1,000 a second")


def measure_backlog(pool: multiprocessing.pool.Pool, words: argparse.Namespace) -> None:
    systems = "cairn", LOADED_CAIRN
    for system in systems:
        rate(pool, 1, system, "make", b"backlog", True)
    puts = rate(pool, 2, LOADED_CAIRN, "fill", b"backlog", words.backlog // 2)
    print(f"puts, {BATCH} in a transaction: {puts:,.0f} a second", flush=True)
    # A median would leave out the rounds that a compaction has slowed.
    rates = interleave(f"all jobs in all time, backlog: {words.backlog:,}", words.rounds, {
        system: functools.partial(job_rate, pool, words.backlog_jobs, system, "work", b"backlog")
        for system in systems}, statistics.harmonic_mean)
    print(f"  with / without: {rates[LOADED_CAIRN] / rates['cairn']:.2f} (goal: 0.8)")


def servers_of(made: Cluster) -> CairnServers:
    leader = next(each for each in made.meta_ls()["members"] if each["role"] == "leader")
    return CairnServers(leader["grpc"], made.directory / "tls", made.mount)


def start_clients(servers: Servers) -> multiprocessing.pool.Pool:
    context = multiprocessing.get_context("spawn")  # gRPC does not survive a fork.
    return context.Pool(WORKERS, share, (servers, context.Barrier(WORKERS)))


def measure_beside_etcd(made: Cluster, words: argparse.Namespace) -> None:
    with etcd_leader(made.root) as plain, contextlib.ExitStack() as for_swaps:
        secure = for_swaps.enter_context(etcd_leader(made.root, has_tls=True))
        urls = {system: etcd.status().leader.client_urls[0]
                for system, etcd in ((SECURE_ETCD, secure), (PLAIN_ETCD, plain))}
        servers = Servers({"cairn": servers_of(made)}, made.root, urls, made.root)
        with start_clients(servers) as pool:
            measure_swaps(pool, words)
            for_swaps.close()  # Even an idle etcd takes some per cent of two cores.
            measure_jobs(pool, words)


def measure_beside_backlog(made: Cluster, words: argparse.Namespace) -> None:
    with cluster() as loaded:
        both = {"cairn": servers_of(made), LOADED_CAIRN: servers_of(loaded)}
        with start_clients(Servers(both, made.root, {}, made.root)) as pool:
            measure_backlog(pool, words)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="of a round of swaps")
    parser.add_argument("--jobs", type=int, default=2000, help="of a round of jobs")
    parser.add_argument("--backlog", type=int, default=1_000_000)
    parser.add_argument("--backlog-jobs", type=int, default=20_000, help="of a round with it")
    words = parser.parse_args()
    with cluster() as made:
        run("protoc", f"-I{SOURCE}/proto", f"--python_out={made.root}",
            *SOURCE.glob("proto/cairn/v1/*.proto"))
        measure_beside_etcd(made, words)
        if words.backlog > 0:
            measure_beside_backlog(made, words)


if __name__ == "__main__":
    main()
