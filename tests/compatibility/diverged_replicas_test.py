#!/usr/bin/env python3
"""Writes that keep a block's CRC, with the programs of release 0.3 and across the upgrade."""

import contextlib
import json

from released import HERE, NEW, old_programs
from equal_crcs import create, disks_with_versions, letters, overwrite, scrub
from harness import main, wait_until
from mixed_cluster import SERVERS, isolate, mixed_cluster, using
from replication.repair_test import server_id
from snapshots.snapshot_test import take


@contextlib.contextmanager
def old_cluster():
    old = old_programs(HERE / "releases/0.3")
    with mixed_cluster() as cluster:
        with using(old):
            cluster.up()
        cluster.wait_full()
        yield cluster, cluster.mount_with(old), old


def write_without(cluster, number, path, letter, programs):
    """The chunkserver misses a write, and returns with these programs."""
    cluster.stop("chunk", number)
    overwrite(path, letter)
    with using(programs):
        cluster.start("chunk", number)
    cluster.wait_full()


def replicas_that_the_old_release_left_diverged_are_found_and_resolved():
    with old_cluster() as (cluster, mount, old):
        image = mount / "image"
        create(image, "o")
        create(mount / "healthy", "o")
        write_without(cluster, 3, image, "n", old)
        assert letters(cluster, image) == "nno"
        missed = cluster.cairn("scrub", "start", "--wait", check=False)
        assert missed.returncode == 7 and "older than 0.4" in missed.stdout, missed
        take(mount, "before")
        for server in SERVERS:
            cluster.replace(*server, NEW)

        (path, file_id), = scrub(cluster).items()
        assert "/image" in path and letters(cluster, image) == "nno", path
        for number in (1, 2, 3):
            cluster.replace("chunk", number, NEW)
        wait_until(lambda: disks_with_versions(cluster) == [3], 30, "the report to survive")
        with using(old):
            assert "REPLICAS_DIVERGED" in json.dumps(cluster.health())

        cluster.cairn("scrub", "resolve", file_id, "--keep", server_id(cluster, 1))
        assert letters(cluster, image) == "nnn"
        wait_until(lambda: not disks_with_versions(cluster), 30, "the report to end")
        assert not scrub(cluster)


def a_rolling_upgrade_overwrites_no_good_replica_whichever_is_the_primary():
    with old_cluster() as (cluster, mount, old):
        images = [mount / f"image{number}" for number in range(24)]
        for image in images:
            create(image, "o")
        cluster.stop("chunk", 3)
        for image in images:
            overwrite(image, "n")
        with using(old):
            cluster.start("chunk", 3)
        cluster.wait_full()
        for server in SERVERS:
            cluster.replace(*server, NEW)
        assert {letters(cluster, image) for image in images} == {"nno"}
        assert len(scrub(cluster)) == len(images)


def a_backfill_between_the_releases_copies_blocks_with_equal_crcs():
    with old_cluster() as (cluster, mount, old):
        image = mount / "image"
        create(image, "a")
        # An old primary and a new member; either primary; a new primary and an old member.
        for number, letter, programs in ((1, "b", NEW), (2, "c", NEW), (3, "d", old),
                                         (3, "e", NEW)):
            write_without(cluster, number, image, letter, programs)
            assert letters(cluster, image) == 3 * letter


if __name__ == "__main__":
    isolate()
    main(replicas_that_the_old_release_left_diverged_are_found_and_resolved,
         a_rolling_upgrade_overwrites_no_good_replica_whichever_is_the_primary,
         a_backfill_between_the_releases_copies_blocks_with_equal_crcs)
