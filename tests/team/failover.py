"""Destroys the team's cluster, and lets the team go on at its second site."""

import contextlib
import pathlib
import signal
import subprocess
from collections.abc import Iterator

import harness
from harness import run, wait_until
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


@contextlib.contextmanager
def harmful_pass(cairn: pathlib.Path, source: pathlib.Path, target: pathlib.Path) -> Iterator[None]:
    """Damages the source, and yields while a pass is copying that. Frozen files refuse it."""
    run("sh", "-c", """cd "$0" && for name in *; do mv "$name" "$name.renamed"; done
                       find . -type f -exec shred -n1 -s100 {} +
                       find . -type f -name '*1*' -delete""", source, check=False)
    (source / "slow").write_bytes(bytes(32 << 20))
    run(cairn, "sync", source / "slow")  # Other files may have lost writes in a blackout.
    words = [cairn, "mirror", "run", source, "site2", target, "--limit", "50k"]
    with subprocess.Popen(words) as copier:
        try:
            wait_until(lambda: any(target.glob(".cairn-copy.*")), 600, "half a pass")
            yield
        finally:
            copier.kill()


def fail_over(cluster: TeamCluster) -> None:
    """The disaster comes in the middle of a pass, after one that has all acknowledged work."""
    cairn, targets = cluster.bin / "cairn", []
    with contextlib.ExitStack() as passes:
        for area in (HOME, DATA, PROJECTS, SCRATCH):
            source = cluster.path(WORKSTATION, area)
            targets.append(cluster.second_site / area[1:])
            run(cairn, "mirror", "add", source, "site2")
            run(cairn, "mirror", "run", source, "site2", targets[-1])
        for area, target in zip((HOME, DATA, PROJECTS, SCRATCH), targets, strict=True):
            passes.enter_context(harmful_pass(cairn, cluster.path(WORKSTATION, area), target))
        for name in list(cluster.processes):
            cluster.stop(name, signal.SIGKILL)
    for target in targets:
        assert "is undone" in run(cairn, "mirror", "promote", target).stderr
    cluster.has_failed_over = True
    for mount in MOUNTS:
        run("umount", "--lazy", cluster.root / mount.name)
        run("mount", "--bind", cluster.second_site / mount.export[1:], cluster.root / mount.name)
