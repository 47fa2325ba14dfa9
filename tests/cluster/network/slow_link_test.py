"""Chunkservers and mounts whose links are slow (decision 0036). It needs root."""

import contextlib
import hashlib
import os
import time
from collections.abc import Callable, Iterator
from typing import Any

from hand_made import HandMadeCluster, hand_made_cluster
from harness import main, sha256, wait_until
from hosts import Hosts

FAST_MBIT, SLOW_MBIT = 200, 10


class Network:
    """A cluster whose links are all limited. It writes on one mount and reads on the other."""

    def __init__(self, cluster: HandMadeCluster, hosts: Hosts) -> None:
        self.cluster, self.hosts = cluster, hosts
        self.digests: dict[str, str] = {}

    def write(self, size: int = 1 << 20) -> None:
        name, data = f"file{len(self.digests)}", os.urandom(size)
        with open(self.cluster.mount / name, "wb", buffering=0) as file:
            file.write(data)
            os.fsync(file.fileno())
        self.digests[name] = hashlib.sha256(data).hexdigest()

    def write_until(self, condition: Callable[[], object], what: str) -> None:
        def is_met_after_writes() -> object:
            for _ in range(3):
                self.write()
            return condition()
        wait_until(is_met_after_writes, 90, what, backs_off=False)

    def check_files(self) -> None:
        for name, digest in self.digests.items():
            assert sha256(self.cluster.mounts[1] / name) == digest, name

    def disk(self, number: int) -> dict[str, Any]:
        host = self.hosts.address(number)
        return next(disk for disk in self.cluster.status()["chunkservers"] if disk["host"] == host)

    def slow_texts(self) -> list[str]:
        return [item["text"] for item in self.cluster.health() if item["code"] == "SERVER_SLOW"]

    def count_events(self, code: str) -> int:
        return self.cluster.cairn("events").stdout.count(code)

    def count_tests(self) -> int:
        return sum(log.read_text().count("speed test finished")
                   for log in (self.cluster.directory / "log").glob("chunk*.log"))


@contextlib.contextmanager
def network(chunkservers: int) -> Iterator[Network]:
    with Hosts(chunkservers, mounts=2) as hosts, hand_made_cluster(
            network=hosts, chunkservers=chunkservers, copies=3, mounts=2) as cluster:
        for number in cluster.chunks:
            hosts.limit(f"chunk{number}", FAST_MBIT)
        yield Network(cluster, hosts)


def a_slow_server_is_named_passed_by_replaced_and_taken_back() -> None:
    with network(4) as net:
        c = net.cluster
        net.write()
        net.hosts.limit("chunk4", SLOW_MBIT)
        net.write_until(net.slow_texts, "SERVER_SLOW")
        wait_until(lambda: "writes do not wait for it" in net.slow_texts()[0], 20, "it to leave")
        assert "its link transfers" in net.slow_texts()[0]
        assert "slow" in c.cairn("server", "ls").stdout
        disk = net.disk(4)
        assert "slow" in disk and not disk["active_groups"] and disk["syncing_groups"], disk

        leader = c.leader()
        c.kill("meta", leader)
        c.start("meta", leader)
        before = net.hosts.received_bytes("chunk4")
        for _ in range(20):
            net.write()
        assert net.hosts.received_bytes("chunk4") - before < 5 << 20  # The tests take that.
        wait_until(lambda: c.health_codes() == {"SERVER_SLOW"}, 120, "its copies to be replaced")
        wait_until(lambda: not net.disk(4)["syncing_groups"], 20, "it to be let go")
        net.check_files()

        net.hosts.limit("chunk4", FAST_MBIT)
        c.wait_healthy()
        wait_until(lambda: net.disk(4)["primary_groups"], 120, "it to be used again")
        assert (net.count_events("SERVER_SLOW"), net.count_events("SERVER_KEEPS_UP")) == (1, 1)


def a_slow_server_that_cannot_be_replaced_only_loses_its_primaries() -> None:
    with network(3) as net:
        net.write()
        net.hosts.limit("chunk3", SLOW_MBIT)
        net.write_until(net.slow_texts, "SERVER_SLOW")
        wait_until(lambda: not net.disk(3)["primary_groups"], 20, "it to hand over")
        wait_until(lambda: net.cluster.health_codes() == {"SERVER_SLOW"}, 90, "all copies")
        assert "writes still wait for it" in net.slow_texts()[0]
        net.write()
        net.check_files()


def neither_a_slow_mount_nor_a_slow_cluster_gets_a_server_blamed() -> None:
    with network(4) as net:
        def is_tested_after_reads() -> bool:
            net.check_files()
            return net.count_tests() > 0
        for _ in range(8):
            net.write()
        net.hosts.limit("mount2", SLOW_MBIT)
        net.check_files()
        net.write_until(is_tested_after_reads, "the mount's waits to make somebody a suspect")
        net.hosts.limit("mount2", FAST_MBIT)
        for number in net.cluster.chunks:
            net.hosts.limit(f"chunk{number}", 2 * SLOW_MBIT)
        ends = time.monotonic() + 20
        net.write_until(lambda: time.monotonic() > ends, "20 s of writes")
        net.check_files()
        assert net.count_events("SERVER_SLOW") == 0 and net.count_events("COPIES_MISSING") == 0


if __name__ == "__main__":
    main(a_slow_server_is_named_passed_by_replaced_and_taken_back,
         a_slow_server_that_cannot_be_replaced_only_loses_its_primaries,
         neither_a_slow_mount_nor_a_slow_cluster_gets_a_server_blamed)
