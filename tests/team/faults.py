"""What happens to the servers. Each fault ends by itself, and says which errors it explains."""

import functools
import itertools
import os
import random
import signal
import time
from collections.abc import Callable, Iterator

from chunk_files import chunk_files
from harness import run, worker_of
from loop_disks import take_all_room
from machines import ServerHost
from recovery import NOTICES, await_healthy, eventually
from report import Report
from team_cluster import METASERVERS, MOUNTS, SERVER_MBIT, WORKSTATION, TeamCluster
from workload import DATA, HOME, PROJECTS, SCRATCH

LOST_WRITES = r"Input/output error|I/O error|were lost|lost writes|aborted: .* lost power"
# SQLite calls every failed fsync a "disk I/O error".
NO_SPACE = r"No space left|disk .*is full|disk I/O error|purged"
# A scrub ends with this if it has found nothing else.
NOT_COMPARED = "servers: some replicas were not compared; scrub again when all are active\n"


class Faults:
    """One fault at a time. Servers are started again within the timeout of the mounts."""

    # The first pool change needs space for a fourth copy, so it precedes the growth of the trash.
    NAMES = ("restart", "power_cut", "pool_change", "full_disk", "replacement", "crash", "blackout",
             "partition", "freeze", "slow_link", "long_outage", "relayout", "mount_upgrade",
             "mount_crash")

    def __init__(self, cluster: TeamCluster, report: Report, seed: int,
                 keeps_moving: bool = False) -> None:
        self._cluster, self._report = cluster, report
        self._keeps_moving = keeps_moving
        self._has_changed_pool = False
        self._random = random.Random(f"{seed} faults")
        self._layouts = itertools.cycle([("--code", "4+2", "--after", "5s"),
                                         ("--code", "off", "--copies", "2"), ("--copies", "3")])

    def schedule(self, names: list[str]) -> Iterator[Callable[[], None]]:
        """Each fault occurs once before any is repeated. The first round has a fixed order."""
        while names:
            for name in names:
                if self._keeps_moving and name != "relayout":
                    yield self.relayout
                yield getattr(self, name)
            names = self._random.sample(names, len(names))

    def restart(self) -> None:
        self._take_down(self._choose_host(), signal.SIGTERM, 5, 10)

    def crash(self) -> None:
        self._take_down(self._choose_host(), signal.SIGKILL, 0, 8)

    def long_outage(self) -> None:
        """The host returns after the repair has begun."""
        with self._report.unavailable(below=SCRATCH):
            self._take_down(self._choose_host(), signal.SIGKILL, 35, 40)
            await_healthy(self._cluster, ignore=NOTICES | {"UNDER_REPLICATED"})

    def power_cut(self) -> None:
        with self._report.explaining(LOST_WRITES, below=SCRATCH):
            self._cut_power([self._choose_host()])

    def blackout(self) -> None:
        """All servers lose power, while the mounts keep running."""
        with self._report.explaining(LOST_WRITES):
            self._cut_power(self._cluster.hosts)

    def full_disk(self) -> None:
        """Another program takes all free space of a chunkserver's disk."""
        host = self._choose_host()
        disk = host.disks[host.chunkserver]
        with self._report.explaining(NO_SPACE):
            take_all_room(disk.path)
            self._wait(5, 12)
            (disk.path / "other-data").unlink()
            await_healthy(self._cluster)

    def replacement(self) -> None:
        """A new server joins. An old one is drained and removed, and its disk is destroyed."""
        cluster = self._cluster
        old = next(host for host in cluster.hosts if host.number > METASERVERS)
        number, disk = cluster.await_up(old), old.disks[old.chunkserver]
        cluster.await_up(cluster.add_host())
        cluster.admin("server", "drain", number, "--wait", "--timeout", 600)
        eventually(lambda: [f"the drained disk holds {path.name}" for path in chunk_files(disk)])
        cluster.admin("server", "remove", number)
        cluster.await_exit(old.chunkserver, 1)  # It exits when the leader refuses it.
        cluster.hosts.remove(old)
        disk.destroy()

    def pool_change(self) -> None:
        """The default pool moves to three of the disks, gains a fourth copy, and returns."""
        cluster = self._cluster
        disks = [disk["server"] for disk in cluster.query("disk", "ls")]
        for place, disk in enumerate(self._random.sample(disks, len(disks))):
            cluster.admin("disk", "set", disk, "--class", "ssd" if place < 3 else "hdd")
        for change in (("--class", "ssd"), ("--class", "any", "--copies", 4),
                       ("--class", "any", "--copies", 3, "--less-safe")):
            eventually(functools.partial(self._set_pool, *change), 600)
        self._has_changed_pool = True
        for disk in disks:
            cluster.admin("disk", "set", disk, "--class", "hdd")

    def relayout(self) -> None:
        """All files move to the next layout while they are in use, and during the next fault."""
        cluster = self._cluster
        layout = next(self._layouts)
        self._report.log(f"  to {' '.join(layout)}")
        for area in (HOME, DATA, PROJECTS, *([SCRATCH] if self._keeps_moving else [])):
            path = cluster.path(WORKSTATION, area)
            # It skips what is frozen, and directories that go meanwhile.
            cluster.admin("layout", "set", path, "-R", "--less-safe", *layout, check=False)
            cluster.admin("layout", "apply", path, "-R", "--less-safe")
        self._wait(10, 20)

    def mount_upgrade(self) -> None:
        """Each mount replaces its program twice."""
        for mount in MOUNTS * 2:
            point = self._cluster.root / mount.name
            self._report.log("  " + run(self._cluster.bin / "cairn", "mount", "--upgrade",
                                        point).stdout.strip())

    def mount_crash(self) -> None:
        """The workloads go on at once, while the mounts recover."""
        with self._report.between_steps():
            for mount in MOUNTS:
                # It fails for earlier losses, which the audit judges.
                run(self._cluster.bin / "cairn", "sync", self._cluster.root / mount.name,
                    check=False)
                os.kill(worker_of(self._cluster.processes[mount.name].pid), signal.SIGKILL)

    def partition(self) -> None:
        self._cluster.network.cut(self._choose_host().name)
        self._wait(2, 15)
        self._cluster.network.heal()

    def freeze(self) -> None:
        host = self._choose_host()
        self._signal(host, signal.SIGSTOP)
        self._wait(1, 12)
        self._signal(host, signal.SIGCONT)

    def slow_link(self) -> None:
        host = self._choose_host()
        self._cluster.network.limit(host.name, SERVER_MBIT / 20)
        self._wait(10, 25)
        self._cluster.network.limit(host.name, SERVER_MBIT)

    def _set_pool(self, *change: object) -> list[str]:
        """Copies are dropped only after a complete scrub, which the balance can prevent."""
        moves = self._cluster.count_moves()
        result = self._cluster.admin("pool", "set", *change, "--wait", "--timeout", 600,
                                     check=False)
        if NOT_COMPARED in result.stderr and self._cluster.count_moves() > moves:
            self._report.log("  placement groups have moved during the scrub")
            return ["placement groups keep moving"]
        # Later in a run, the trash has filled the disks, and only the return must fit.
        may_be_refused = self._has_changed_pool and "--less-safe" not in change
        if may_be_refused and "disks have space for" in result.stderr:
            self._report.log(f"  {result.stderr.strip()}")
        else:
            assert result.returncode == 0, result
        return []

    def _take_down(self, host: ServerHost, how: signal.Signals, least: int, most: int) -> None:
        for name in host.servers:
            self._cluster.stop(name, how)
        self._wait(least, most)
        for name in host.servers:
            self._cluster.start(host, name)

    def _cut_power(self, hosts: list[ServerHost]) -> None:
        cluster = self._cluster
        cluster.network.cut(*(host.name for host in hosts))  # No connection is closed in order.
        for host in hosts:
            self._signal(host, signal.SIGSTOP)
        for host in hosts:
            for name, disk in host.disks.items():
                disk.drop_unsynced_writes()
                cluster.stop(name, signal.SIGKILL)
        self._wait(1, 8)
        cluster.network.heal()
        for host in self._random.sample(hosts, len(hosts)):
            host.boot()
            for name in host.servers:
                cluster.start(host, name)

    def _signal(self, host: ServerHost, number: signal.Signals) -> None:
        for name in host.servers:
            self._cluster.processes[name].send_signal(number)

    def _choose_host(self) -> ServerHost:
        host = self._random.choice(self._cluster.hosts)
        self._report.log(f"  on {host.name}")
        return host

    def _wait(self, least_seconds: float, most_seconds: float) -> None:
        time.sleep(self._random.uniform(least_seconds, most_seconds))
