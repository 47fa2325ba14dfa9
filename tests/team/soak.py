"""The order of a run: set up, work through faults, audit, delete everything, and audit again."""

import collections
import contextlib
import json
import math
import os
import threading
import time
from collections.abc import Callable, Iterator

from chunk_files import differing_replicas, wanted_copies
from failover import fail_over
from footprint import Footprint
from harness import run
from recovery import await_healthy, eventually
from report import Report
from team_cluster import MOUNTS, WORKSTATION, TeamCluster
from worker import Worker
from workload import DATA, DEV, HOME, PROJECTS, SCRATCH, TEAM_GROUP

SHIFT_SECONDS = 400  # An audit follows each, before later writes can hide a difference.
SECONDS_BETWEEN_FAULTS = 6
LOSS_IS_FOUND_SECONDS = 180  # A mount syncs a closed file within two minutes.
RELEASE_SECONDS = 660  # The socket to a removed server is closed after up to 600 idle seconds.
SCHEDULES = {HOME: "20s", PROJECTS: "60s"}


class Soak:
    def __init__(self, cluster: TeamCluster, report: Report, workers: list[Worker],
                 faults: Iterator[Callable[[], None]]) -> None:
        self._cluster, self._report, self._workers, self._faults = cluster, report, workers, faults
        self._judged_losses: collections.Counter[tuple[str, str]] = collections.Counter()

    def run(self, seconds: float, checks_memory: bool, keeps_going: bool, fails_over: bool) -> None:
        self._cluster.create()
        before = Footprint(self._cluster)
        self._report.log(f"footprint at the start:{before}")
        self._set_up()
        shifts = math.ceil(seconds / SHIFT_SECONDS)
        for _ in range(shifts):
            began = time.monotonic()
            self._work_shift(seconds / shifts)
            with self._checking("mounts"):
                self._cluster.check_no_crash()
            self._audit()
            self._check_lost_writes(since=began - LOSS_IS_FOUND_SECONDS)
            if self._report.failures and not keeps_going:
                return
        if fails_over:
            self._report.log("destroying the cluster, and promoting the second site")
            fail_over(self._cluster)
            for worker in self._workers:
                worker.verify()
            return
        self._report.log("scrub")  # No workload reads the trash, or every snapshot.
        with self._checking("scrub"):
            eventually(self._scrub)
        await_healthy(self._cluster)
        self._delete_everything()
        self._report.log(f"waiting up to {RELEASE_SECONDS} s for the footprint to return")
        with self._checking("footprint"):
            eventually(lambda: Footprint(self._cluster).leaks_since(before, checks_memory),
                       RELEASE_SECONDS)
        self._report.log(f"footprint at the end:{Footprint(self._cluster)}")
        await_healthy(self._cluster, ignore={"WRITES_LOST"})
        self._cluster.unmount()
        with self._checking("footprint"):
            eventually(lambda: Footprint(self._cluster).session_rows())
        self._cluster.stop_servers()

    def _set_up(self) -> None:
        cluster = self._cluster
        for area in (HOME, DATA, SCRATCH):
            cluster.path(WORKSTATION, area).mkdir()
        # The audit then has replicas to compare, even if all other files fit into their inodes.
        run("cp", "/usr/bin/cp", cluster.path(WORKSTATION, DATA))
        cluster.admin("layout", "set", cluster.path(WORKSTATION, SCRATCH), "--copies", 1)
        cluster.admin("quota", "set", "--path", PROJECTS, "--bytes", "400M", "--inodes", 50000)
        cluster.admin("quota", "set", "--user", DEV, "--bytes", "400M")
        for workload in (worker.workload for worker in self._workers):
            for directory in (workload.local, cluster.path(WORKSTATION, workload.directory)):
                directory.mkdir(parents=True)
                os.chown(directory, workload.owner, TEAM_GROUP)
                directory.chmod(0o2775)
            workload.set_up()
        self._cairn("sync", cluster.path(WORKSTATION))
        for area, interval in SCHEDULES.items():
            self._cairn("snapshot", "schedule", cluster.path(WORKSTATION, area),
                        "--every", interval, "--keep", "3s")

    def _work_shift(self, seconds: float) -> None:
        stop, end = threading.Event(), time.monotonic() + seconds
        with self._in_parallel(lambda worker: worker.work_until(stop)):
            try:
                while time.monotonic() < end:
                    time.sleep(SECONDS_BETWEEN_FAULTS)
                    if fault := next(self._faults, None):
                        await_healthy(self._cluster)  # A restart would reset the error counters.
                        with self._report.injecting(fault.__name__):
                            fault()
                            self._report.fault_phases += 1
                            await_healthy(self._cluster)
            finally:
                stop.set()

    def _audit(self) -> None:
        self._report.log("audit")
        with self._in_parallel(Worker.audit):
            await_healthy(self._cluster)
        with self._checking("replicas"):
            disks, pools = self._cluster.disks("chunk"), self._cluster.query("pool", "ls")
            eventually(lambda: differing_replicas(disks, wanted_copies(disks, pools)))
        with self._checking("metadata"):
            self._cluster.admin("meta", "hash")
            self._cluster.admin("fsck")

    def _scrub(self) -> list[str]:
        """The balance goes on in a healthy cluster, and a replica that it moves is not compared."""
        moves = self._cluster.count_moves()
        result = self._cluster.admin("scrub", "start", "--wait", "--json", check=False)
        if result.returncode == 0:
            return []
        verdict = json.loads(result.stdout.splitlines()[-1])
        assert verdict.get("done") and not verdict["damaged_chunks"] and not verdict["diverged"], \
            result
        eventually(lambda: [] if self._cluster.count_moves() > moves else
                   [f"no placement group has moved, but the scrub was incomplete: {verdict}"], 60)
        return ["placement groups keep moving"]

    def _check_lost_writes(self, since: float) -> None:
        losses = collections.Counter(self._cluster.lost_writes()) - self._judged_losses
        self._judged_losses += losses
        with self._checking("lost writes"):
            unexplained = [f"{path}: {cause}" for path, cause in losses
                           if not self._report.explains(cause, path, since)]
            assert not unexplained, unexplained[:4]

    def _delete_everything(self) -> None:
        self._report.log("deleting everything")
        cluster = self._cluster
        for worker in self._workers:
            worker.workload.tear_down()
        for area in SCHEDULES:
            self._cairn("snapshot", "schedule", cluster.path(WORKSTATION, area), "--off")
        directories = [worker.workload.directory for worker in self._workers]
        for directory in [*directories, *SCHEDULES]:
            eventually(lambda: self._remove_snapshots(directory))
        run("rm", "-r", *(cluster.path(WORKSTATION, directory)
                          for directory in [*directories, HOME, DATA, SCRATCH]))
        cluster.admin("quota", "rm", "--path", PROJECTS)
        cluster.admin("quota", "rm", "--user", DEV)
        for mount in MOUNTS:
            synced = run(cluster.bin / "cairn", "sync", cluster.root / mount.name, check=False)
            if synced.returncode != 0 and not self._report.explains(synced.stderr, SCRATCH, 0):
                self._report.fail(mount.name, synced.stderr)
        self._cairn("trash", "empty", cluster.path(WORKSTATION))

    def _remove_snapshots(self, directory: str) -> list[str]:
        path = self._cluster.path(WORKSTATION, directory)
        listed = json.loads(self._cairn("snapshot", "ls", path, "--json"))
        for snapshot in listed["snapshots"]:
            self._cairn("snapshot", "rm", path, snapshot["name"])
        return [f"{directory} has {listed}"] if listed["snapshots"] or listed["removing"] else []

    def _cairn(self, *words: object) -> str:
        return run(self._cluster.bin / "cairn", *words).stdout

    @contextlib.contextmanager
    def _checking(self, name: str) -> Iterator[None]:
        try:
            yield
        except AssertionError as error:
            self._report.fail(name, error)

    @contextlib.contextmanager
    def _in_parallel(self, work: Callable[[Worker], None]) -> Iterator[None]:
        threads = [threading.Thread(target=work, args=[worker], daemon=True)
                   for worker in self._workers]
        for thread in threads:
            thread.start()
        yield
        for thread in threads:
            thread.join()
