#!/usr/bin/env python3
"""Creates ten million empty files on three metaservers, without FUSE. Meanwhile a new metaserver
takes the place of a follower, and has to catch up."""

import argparse
import concurrent.futures
import pathlib
import re
import subprocess
import sys
import time
import tomllib

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/cluster"))
from harness import Cluster, binaries, cluster  # noqa: E402

REPLACED_AFTER_TENTH = 5
PATIENCE_SECONDS = 3600


def memory_mib(servers: Cluster) -> int:
    """Returns the most memory that a metaserver has beside the page cache."""
    sizes = []
    for name in servers.server_names():
        status = pathlib.Path(f"/proc/{servers.pid(name)}/status")
        found = re.search(r"RssAnon:\s*(\d+)", status.read_text()) if status.exists() else None
        if found and name.startswith("meta"):
            sizes.append(int(found[1]) // 1024)
    return max(sizes)


def replace_follower(servers: Cluster) -> float:
    """Returns the seconds until the new member votes, for which it must have caught up."""
    follower = servers.leader() % 3 + 1
    servers.cairn("meta", "remove", servers.server_id(follower))
    servers.kill("meta", follower)
    added = servers.add_metaserver()
    began = time.monotonic()
    servers.cairn("meta", "add", added["frames"], "--grpc", added["grpc"],
                  "--timeout", PATIENCE_SECONDS, timeout=PATIENCE_SECONDS)
    return time.monotonic() - began


def measure(servers: Cluster, files: int) -> None:
    shape = tomllib.loads((servers.directory / "cluster.toml").read_text())
    words = [binaries() / "create_bench", "--config", servers.directory / "client.toml",
             "--files", str(files),
             *(f"127.0.0.1:{shape[f'meta{number}']['frames']}" for number in (1, 2, 3))]
    rates = []
    replaced = None
    print("tenth  creates/s  MiB of the largest metaserver")
    with (concurrent.futures.ThreadPoolExecutor(1) as pool,
          subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as creator):
        for tenth, seconds in enumerate(creator.stdout or [], 1):
            rates.append(files / 10 / float(seconds))
            remark = "  the new member catches up" if replaced and not replaced.done() else ""
            print(f"{tenth:5} {rates[-1]:10,.0f} {memory_mib(servers):4}{remark}", flush=True)
            if tenth == REPLACED_AFTER_TENTH:
                replaced = pool.submit(replace_follower, servers)
    assert creator.returncode == 0 and replaced, "create_bench has failed"
    print(f"the last tenth has {100 * rates[-1] / rates[0]:.0f} % of the rate of the first")
    print(f"the new member has caught up after {replaced.result():.0f} s")
    assert int(servers.status()["inodes"]) > files
    servers.meta_hash(timeout=PATIENCE_SECONDS)
    print("all members have the same rows")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=10_000_000)
    options = parser.parse_args()
    with cluster(chunkservers=1, copies=1) as servers:
        measure(servers, options.files)


if __name__ == "__main__":
    main()
