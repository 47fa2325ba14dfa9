#!/usr/bin/env python3
"""Writes cluster.tar.xz, tree.txt and features.txt of a release, using only its own programs.

  make_stored_cluster.py releases/VERSION
"""

import pathlib
import sys
import time

from released import old_programs, version_of
from harness import run
from mixed_cluster import SERVERS, isolate, mixed_cluster, using
from sample_features import describe_features, make_features
from sample_tree import MIB, describe, make_tree, write

# A chunk is sealed after 30 s without a write. No verb shows it, so the script has to wait.
SEAL_SECONDS = 45


def fill(cluster, top, release):
    programs = old_programs(release)
    top.mkdir()
    for _ in range(40):  # fills several segments of the log
        write(top / "rewritten", 4000)
    make_tree(top)
    if version_of(release) >= 3:
        make_features(cluster, top.parent / "features")
    time.sleep(SEAL_SECONDS)
    for server in SERVERS:  # a restart moves LevelDB's rows from its log into tables
        cluster.replace(*server, programs)
    (top / "two-copies").mkdir()
    cluster.cairn("layout", "set", top / "two-copies", "--copies", 2, "--chunk-size", "1M")
    write(top / "two-copies/file", 2 * MIB + 1)
    if version_of(release) >= 2:
        cluster.cairn("export", "set", "stored", "--path", "/stored/a", "--ro")
        write(top / "journaled", 9000)  # The killed chunkserver still has it in its journal.


def make(release):
    programs = old_programs(release)
    with using(programs), mixed_cluster() as cluster:
        # The cluster is always opened in another boot, also on the machine that made it.
        boot_id = cluster.root / "boot_id"
        boot_id.write_text("00000000-0000-4000-8000-000000000001\n")
        run("mount", "--bind", boot_id, "/proc/sys/kernel/random/boot_id")
        cluster.up()
        fill(cluster, cluster.mount_with(programs) / "stored", release)
        tree = describe(cluster.mount_with(programs) / "stored")
        if version_of(release) >= 3:
            features = describe_features(cluster.mounts[-1] / "features")
            (release / "features.txt").write_text("\n".join(features) + "\n")
        for mount in cluster.mounts:
            run(programs / "cairn", "umount", mount)
        cluster.wait_full()
        cluster.meta_hash()
        # One server of each kind is killed, so that recovery reads the old formats too.
        for kind, number in SERVERS:
            (cluster.kill if number == 3 else cluster.stop)(kind, number)
        run("tar", "-cJf", release / "cluster.tar.xz", "--sparse", "--sort=name", "--mtime=@86400",
            "--numeric-owner", "--exclude=LOG*", "--exclude=ballast", "-C", cluster.directory,
            *[cluster.data(*server).relative_to(cluster.directory) for server in SERVERS])
        (release / "tree.txt").write_text("\n".join(tree) + "\n")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    isolate()
    make(pathlib.Path(sys.argv[1]).resolve())
