"""Destroys the team's cluster, and lets the team go on at its second site."""

import contextlib
import signal
from collections.abc import Iterator

import harness
from harness import run
from team_cluster import MOUNTS, WORKSTATION, TeamCluster
from workload import DATA, HOME, PROJECTS, SCRATCH


@contextlib.contextmanager
def second_cluster(cluster: TeamCluster) -> Iterator[None]:
    """The mirrors go to another cluster instead of a local directory."""
    with harness.cluster(meta=1, chunkservers=1, copies=1) as second:
        second.root.chmod(0o755)
        cluster.second_site = second.mount
        try:
            yield
        finally:
            for mount in MOUNTS:
                run("umount", "--lazy", cluster.root / mount.name, check=False)


def fail_over(cluster: TeamCluster) -> None:
    cairn, targets = cluster.bin / "cairn", []
    for area in (HOME, DATA, PROJECTS, SCRATCH):
        targets.append(cluster.second_site / area[1:])
        run(cairn, "mirror", "add", cluster.path(WORKSTATION, area), "site2")
        run(cairn, "mirror", "run", cluster.path(WORKSTATION, area), "site2", targets[-1])
    for name in list(cluster.processes):
        cluster.stop(name, signal.SIGKILL)
    for target in targets:
        run(cairn, "mirror", "promote", target)
    cluster.has_failed_over = True
    for mount in MOUNTS:
        run("umount", "--lazy", cluster.root / mount.name)
        run("mount", "--bind", cluster.second_site / mount.export[1:], cluster.root / mount.name)
