#!/usr/bin/env python3
"""A group is rebuilt from a directory that each release has stored, and no newer one has opened."""

from released import NEW, RELEASES, version_of
from harness import main, run, wait_until
from mixed_cluster import SERVERS, isolate, mixed_cluster
from recovery.rebuild_test import newest_of, place, rebuild
from sample_features import assert_features_whole
from sample_tree import assert_tree


def every_stored_cluster_can_be_rebuilt():
    assert RELEASES
    for release in RELEASES:
        with mixed_cluster() as c:
            c.write_files()
            run("tar", "-xf", release / "cluster.tar.xz", "-C", c.directory)
            old = [place(c, number).rename(place(c, number, "old")) for number in c.grpc]
            for server in SERVERS:
                c.start(*server)
            wait_until(lambda: all("metaserver started" in c.log("meta", number)
                                   for number in c.grpc), 30, "the metaservers to listen")
            rebuild(c, newest_of(old), "--accept", 0)
            assert_tree(c.mount_with(NEW) / "stored",
                        (release / "tree.txt").read_text().splitlines())
            if version_of(release) >= 3:
                assert_features_whole(c.mount / "features", release)
            c.wait_full()
            c.cairn("fsck")


if __name__ == "__main__":
    isolate()
    main(every_stored_cluster_can_be_rebuilt)
