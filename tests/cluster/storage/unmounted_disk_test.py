"""A chunkserver starts while its disk is not mounted. The bare mount point does not become a new
disk, unless the operator gives the old one up. Needs root."""

import contextlib

from harness import cluster, main, mount_image, run, wait_until
from loop_disks import mount_new, move_to_disk
from storage.shortage_test import assert_intact, put, readmit


@contextlib.contextmanager
def without_first_disk():
    """Yields the cluster and its files. Chunkserver 1 is stopped, and its disk is unmounted."""
    with cluster(meta=1, chunkservers=3, copies=2) as c:
        c.stop("chunk", 1)
        move_to_disk(c, "chunk1")
        c.start("chunk", 1)
        files = put(c.mount, map(str, range(20)))
        c.wait_healthy()
        c.stop("chunk", 1)
        run("umount", c.directory / "chunk1")
        yield c, files


def disks(c):
    return sorted(disk["server"] for disk in c.status()["chunkservers"])


def down_seconds(c):
    return max(int(disk["silent_ms"]) for disk in c.status()["chunkservers"]) / 1000


def start_on_the_mount_point(c):
    """Returns the number of the disk that health misses."""
    before = disks(c)
    c.cairn("dev", "start", "chunk", 1, check=False)
    item, = wait_until(lambda: [item for item in c.health() if item["code"] == "DISK_NOT_MOUNTED"],
                       30, "health to name the disk")
    assert disks(c) == before and c.chunk_files(1) == []
    return item["text"].split("cairn disk remove ")[1].split(" --dry-run'")[0]


def a_disk_that_is_mounted_late_is_taken_without_a_restart():
    with without_first_disk() as (c, files):
        before = disks(c)
        start_on_the_mount_point(c)
        mount_image(c.root / "chunk1.img", c.directory / "chunk1")
        c.wait_healthy(30)
        assert disks(c) == before
        assert_intact(c.mount, files)


def the_mount_point_joins_once_the_disk_is_removed():
    with without_first_disk() as (c, files):
        before = disks(c)
        missing = start_on_the_mount_point(c)
        c.cairn("repair", "now")
        wait_until(lambda: c.cairn("disk", "remove", missing, check=False).returncode == 0, 90,
                   "the disk's copies to be replaced")
        wait_until(lambda: max(before) + 1 in disks(c), 30, "a new disk")
        c.wait_healthy()
        assert_intact(c.mount, files)


def a_new_disk_in_its_place_joins_at_once():
    with without_first_disk() as (c, _):
        before, place = disks(c), c.directory / "chunk1"
        configuration = (place / "chunkserver.toml").read_text()
        mount_new(c.root / "new.img", place)
        (place / "chunkserver.toml").write_text(configuration)
        c.start("chunk", 1)
        wait_until(lambda: max(before) + 1 in disks(c), 30, "a new disk")
        assert "DISK_NOT_MOUNTED" not in c.health_codes()


def a_failed_disk_is_unmounted_for_a_repair_while_its_server_runs():
    with cluster(meta=1, chunkservers=1, copies=1, disks=2) as c:
        files = put(c.mount, map(str, range(20)))
        c.stop("chunk", 1)
        place, image = c.directory / "chunk1/disk2", c.root / "disk2.img"
        moved = place.rename(c.root / "moved")
        place.mkdir()
        mount_new(image, place)
        c.loops.append(place)
        run("cp", "-a", f"{moved}/.", place)
        (place / "disk-failed").write_text("the cable was loose\n")
        c.start("chunk", 1)
        wait_until(lambda: "cable" in c.cairn("health").stdout, 30, "health to name the cause")
        run("umount", place)
        wait_until(lambda: down_seconds(c) > 12, 60, "the server to look at the mount point")
        assert list(place.iterdir()) == []
        mount_image(image, place)
        assert readmit(place).returncode == 0
        c.wait_healthy(30)
        assert_intact(c.mount, files)


if __name__ == "__main__":
    main(a_disk_that_is_mounted_late_is_taken_without_a_restart,
         the_mount_point_joins_once_the_disk_is_removed, a_new_disk_in_its_place_joins_at_once,
         a_failed_disk_is_unmounted_for_a_repair_while_its_server_runs)
