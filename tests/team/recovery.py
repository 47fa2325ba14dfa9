"""Waits until the cluster has recovered by itself."""

import shutil
import time
from collections.abc import Callable

from team_cluster import TeamCluster

# These describe the users and the past, not the state of the servers.
NOTICES = {"QUOTA_FULL", "QUOTA_NEARLY_FULL", "WRITES_LOST", "SNAPSHOT_MISSED"}
# The trash may be purged early only on disks that are this full. Their reserves come on top.
LOW_SPACE_SHARE = 0.6
NOTICE_SECONDS = 60


def eventually(check: Callable[[], list[str]], seconds: float = 180) -> None:
    """Repeats a check until it returns no complaints."""
    deadline, pause = time.monotonic() + seconds, 0.5
    next_notice = time.monotonic() + NOTICE_SECONDS
    while complaints := check():
        if time.monotonic() > next_notice:
            next_notice = time.monotonic() + NOTICE_SECONDS
            print(f"{time.strftime('%T')}   still waiting: {complaints[0]}", flush=True)
        assert time.monotonic() < deadline, \
            f"{len(complaints)} left after {seconds} s: " + "; ".join(complaints[:12])
        time.sleep(pause)
        pause = min(pause * 1.3, 5)


def is_low_on_space(cluster: TeamCluster) -> bool:
    usages = [shutil.disk_usage(disk.path) for disk in cluster.disks("chunk").values()]
    return any(usage.used > LOW_SPACE_SHARE * usage.total for usage in usages)


def await_healthy(cluster: TeamCluster, ignore: set[str] = NOTICES) -> None:
    def problems() -> list[str]:
        cluster.check_running()
        return [str(item) for item in cluster.query("health") if item["code"] not in ignore
                and not (item["code"] == "TRASH_PURGED_EARLY" and is_low_on_space(cluster))]
    eventually(problems, 600)
