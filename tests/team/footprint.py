"""What the servers and mounts occupy, apart from the caches of the metadata store."""

import collections
import contextlib
import os
import pathlib
import re
import sys

from chunk_files import chunk_files, orphaned_bytes
from harness import run, worker_of
from store_rows import stored_keys
from team_cluster import TeamCluster

# Kinds of rows that outlive all files (docs/formats). Metadata: the cluster map, the last repair,
# and the bounded histories of events, changes, jobs and fences. Chunk index: the marks of the whole
# disk, and the few partial sums of each group, which cancel out.
LASTING_ROWS = {"meta": "pgvuPEFBf", "chunk": "swt"}
# These end with the mounts: sessions, their replies, delegations and allowances of quotas.
SESSION_ROWS = [f"rows {kind}" for kind in "ScRwaH"]
# Connections are opened on demand, and buffers, caches and the Raft log fill as they are used.
ALLOWED_GROWTH = {"sockets": 48, "other descriptors": 16, "MiB of memory": 128,
                  **dict.fromkeys(SESSION_ROWS, 16)}
FETCH_METRICS = """
import http.client
connection = http.client.HTTPConnection("127.0.0.1", 7402, timeout=30)
connection.request("GET", "/metrics")
print(connection.getresponse().read().decode())
"""


def measure_process(pid: int) -> collections.Counter[str]:
    usage: collections.Counter[str] = collections.Counter()
    for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            target = os.readlink(descriptor)
            if not target.endswith(".ldb"):  # LevelDB keeps its tables open. A deleted one counts.
                usage["sockets" if target.startswith("socket:") else "other descriptors"] += 1
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    sizes = re.findall(r"(?:RssAnon|RssShmem|VmSwap):\s*(\d+)", status)
    usage["MiB of memory"] = sum(map(int, sizes)) >> 10
    return usage


def read_cache_mib(pid: int) -> int:
    """The store's caches may fill their share of the host's memory, whatever is deleted."""
    metrics = run("nsenter", "-t", pid, "-n", sys.executable, "-c", FETCH_METRICS).stdout
    (size,) = re.findall(r"^cairn_metadata_cache_bytes (\S+)", metrics, re.MULTILINE)
    return int(float(size)) >> 20


class Footprint:
    """The highest figures among the processes of each role, because servers get replaced."""

    def __init__(self, cluster: TeamCluster) -> None:
        self.usage: dict[str, collections.Counter[str]] = {}
        for name, process in cluster.processes.items():
            role, usage = name.rstrip("0123456789"), measure_process(worker_of(process.pid))
            if role == "meta":
                usage["MiB of memory"] -= read_cache_mib(process.pid)
            if disk := cluster.disks().get(name):
                usage["chunk files"] = len(chunk_files(disk))
                usage["MiB set aside"] = orphaned_bytes(disk) >> 20
                usage["salvaged files"] = len(list(disk.data.glob("salvaged/*")))
                usage["diverged files"] = len(list(disk.data.glob("diverged/*")))
                kinds = (chr(key[0]) for key in stored_keys(disk.data))
                usage.update(f"rows {kind}" for kind in kinds if kind not in LASTING_ROWS[role])
            self.usage[role] = self.usage.get(role, collections.Counter()) | usage

    def session_rows(self) -> list[str]:
        return [f"{what} outlive the mounts" for what in SESSION_ROWS if self.usage["meta"][what]]

    def leaks_since(self, before: "Footprint", with_memory: bool) -> list[str]:
        return [f"{role}: {what} rose from {before.usage[role][what]} to {now}"
                for role, usage in self.usage.items() for what, now in usage.items()
                if now > before.usage[role][what] + ALLOWED_GROWTH.get(what, 0)
                and (with_memory or "memory" not in what)]

    def __str__(self) -> str:
        return "".join(f"\n  {role}: " + ", ".join(f"{count} {what}" for what, count in use.items())
                       for role, use in self.usage.items())
