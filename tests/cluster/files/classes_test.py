"""Disk classes, and pools whose copies or class change (docs/operations/layouts.md)."""

import contextlib
import errno
import json
import os
import sqlite3
import subprocess

from files.layout_test import MIB, members, where, write
from harness import binaries, cluster, main, run, sha256, wait_until
from replication.repair_test import server_id
from replication.scrub_test import flip


def answer(c, *words):
    return json.loads(c.cairn(*words, "--json").stdout)


def refuses(c, code, text, *words):
    result = c.cairn(*words, check=False)
    assert result.returncode == code and text in result.stderr, result


def pool(c, number):
    return next(each for each in answer(c, "pool", "ls") if each["id"] == number)


@contextlib.contextmanager
def mixed_cluster(ssd_mib=None, hdd_mib=None, **shape):
    """Yields the cluster, and the ids of its three SSDs (chunk1 to chunk3) and three HDDs."""
    with cluster(chunkservers=6, **{"meta": 1, **shape}) as c:
        if ssd_mib:
            c.give_disks(ssd_mib, "chunk[123]")
            c.give_disks(hdd_mib, "chunk[456]")
        ids = [server_id(c, number) for number in range(1, 7)]
        for disk in ids:
            c.cairn("disk", "set", disk, "--class", "ssd" if disk in ids[:3] else "hdd")
        yield c, set(ids[:3]), set(ids[3:])


def directory_on(c, disk_class):
    (c.mount / disk_class).mkdir()
    c.cairn("layout", "set", c.mount / disk_class, "--class", disk_class, "--chunk-size", "1M")
    return c.mount / disk_class


def disks_of(c, path):
    return set().union(*members(c, path))


def free_mib(path):
    space = os.statvfs(path)
    return space.f_bavail * space.f_frsize // MIB


def a_directory_and_then_its_pool_choose_their_disks():
    with mixed_cluster() as (c, ssds, hdds):
        fast = directory_on(c, "ssd")
        digest = write(fast / "file", 8 * MIB)
        run(binaries() / "cairn", "snapshot", "create", fast, "before")
        stamp = (fast / "file").stat()
        assert disks_of(c, fast / "file") == ssds
        assert "3 copies on ssd" in c.cairn("layout", "show", fast).stdout
        refuses(c, 2, "needs 4 ssd disks", "layout", "set", fast, "--copies", 4)
        refuses(c, 2, "needs 4 ssd disks", "pool", "set", "--pool", 2, "--copies", 4)
        refuses(c, 6, "1 disk instead of 2", "pool", "set", "--pool", 2, "--copies", 2)
        refuses(c, 6, "pool 2 on ssd disks", "disk", "set", min(ssds), "--class", "hdd")
        refuses(c, 2, "tape", "pool", "set", "--class", "tape")

        c.cairn("pool", "set", "--pool", 2, "--class", "hdd", "--wait", timeout=300)
        assert disks_of(c, fast / "file") == hdds
        for number in (1, 2, 3):
            wait_until(lambda number=number: not c.chunk_files(number), 60, "an empty SSD")
            c.kill("chunk", number)
        run("sh", "-c", f"dd if={fast}/file iflag=nocache count=0")
        assert sha256(fast / "file") == sha256(fast / ".snapshots/before/file") == digest
        now = (fast / "file").stat()
        assert (now.st_ino, now.st_ctime_ns) == (stamp.st_ino, stamp.st_ctime_ns)


def the_class_is_detected_once_and_an_operator_overrides_it():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        c.give_disks(64)  # The test's own directory may have no block device.
        wait_until(lambda: answer(c, "disk", "ls")[0]["class"], 30, "the detection")
        for disk_class in ("ssd", "hdd"):
            c.cairn("disk", "set", 1, "--class", disk_class)
            c.cairn("dev", "down")
            c.up()
            assert answer(c, "disk", "ls")[0]["class"] == disk_class
        assert "given class hdd" in c.cairn("events").stdout


def a_database_keeps_working_while_its_pool_changes_and_servers_die():
    with mixed_cluster(meta=3, mounts=2) as (c, _, hdds):
        script = """import sqlite3, sys, os
db = sqlite3.connect(sys.argv[1], isolation_level=None)
db.execute("create table t (n integer primary key, data blob)")
for n in range(10 ** 9):
    db.execute("insert into t values (?, ?)", (n, os.urandom(20000)))
    print(n, flush=True)"""
        digest = write(c.mount / "large", 100 * MIB)
        log = c.root / "acknowledged"
        with open(log, "w") as output, subprocess.Popen(["python3", "-c", script, c.mount / "db"],
                                                        stdout=output) as writer:
            try:
                c.cairn("pool", "set", "--copies", 1, "--class", "ssd", "--less-safe", "--wait",
                        timeout=300)
                assert pool(c, 1)["min_active"] == 1
                c.cairn("pool", "set", "--copies", 3, "--class", "hdd")
                for kind, number in (("chunk", 4), ("meta", c.leader())):
                    c.kill(kind, number)
                    c.start(kind, number)
                c.cairn("pool", "set", "--class", "hdd", "--wait", timeout=300)
                wait_until(lambda: pool(c, 1)["min_active"] == 2, 30, "the minimum to rise")
                assert writer.poll() is None
            finally:
                writer.kill()
        assert disks_of(c, c.mount / "large") == hdds
        assert sha256(c.mounts[1] / "large") == digest
        with contextlib.closing(sqlite3.connect(c.mounts[1] / "db")) as db:
            assert db.execute("pragma integrity_check").fetchone() == ("ok",)
            rows, = db.execute("select count(*) from t").fetchone()
        assert rows >= len(log.read_text().split()) > 0
        c.wait_healthy()
        c.cairn("fsck")


def corrupt_blocks_are_repaired_before_copies_are_dropped():
    with cluster(meta=1, mounts=2) as c:
        digests = {str(number): write(c.mount / str(number), MIB) for number in range(12)}
        for path in c.chunk_files(1):
            flip(path, 100)
        c.cairn("pool", "set", "--copies", 1, "--less-safe", "--wait", timeout=300)
        assert {name: sha256(c.mounts[1] / name) for name in digests} == digests


def a_repair_stays_in_its_class_and_health_says_why():
    with mixed_cluster() as (c, ssds, hdds):
        fast = directory_on(c, "ssd")
        digest = write(fast / "file", 4 * MIB)
        c.kill("chunk", 1)
        wait_until(lambda: "CHUNKSERVER_DOWN" in c.health_codes(), 60, "the disk to be down")
        c.cairn("repair", "now")
        wait_until(lambda: "3 copies need 3 ssd disks" in json.dumps(c.health()), 60, "the reason")
        assert disks_of(c, fast / "file") == ssds
        c.cairn("disk", "set", min(hdds), "--class", "ssd")
        c.wait_healthy(ignore={"CHUNKSERVER_DOWN"})
        c.cairn("disk", "set", min(hdds), "--class", "hdd", "--less-safe")
        wait_until(lambda: "LAYOUT_STUCK" in c.health_codes(), 30, "the warning")
        refuses(c, 5, "stalled: 3 copies need 3 ssd disks, 2 are in service", "pool", "set",
                "--pool", 2, "--min-active", 2, "--wait", "--timeout", 1)
        assert min(hdds) in disks_of(c, fast / "file")
        c.start("chunk", 1)
        c.wait_healthy()
        assert sha256(fast / "file") == digest


def a_full_class_gives_up_its_own_trash_and_then_reports_enospc():
    with mixed_cluster(ssd_mib=200, hdd_mib=2000) as (c, _, _):
        fast, slow = directory_on(c, "ssd"), directory_on(c, "hdd")
        capacity = free_mib(fast)
        assert capacity < 200 and 1500 < free_mib(slow) < 2000
        c.cairn("pool", "set", "--class", "ssd")
        run("fallocate", "--length", "300M", slow / "large")
        run("sync", slow / "large")
        c.cairn("pool", "set", "--class", "any")
        wait_until(lambda: int(pool(c, 3)["progress"]["bytes"]) == 300 * MIB, 30, "the pool's size")
        refuses(c, 1, "the ssd disks have space for", "pool", "set", "--pool",
                where(c, slow)["layout"]["pool"], "--class", "ssd")
        for directory in (slow, c.mount):
            write(directory / "mistake", 20 * MIB)
            (directory / "mistake").unlink()
        for number in range(15):  # Several times the size of the class.
            write(fast / f"scratch{number}", 40 * MIB)
            (fast / f"scratch{number}").unlink()
        try:
            for number in range(30):
                write(fast / f"kept{number}", 10 * MIB)
            raise AssertionError("300 MiB fit on disks of 200")
        except OSError as error:
            assert error.errno == errno.ENOSPC, error
        print(f"     ENOSPC after {10 * number} of {capacity} MiB")
        assert 10 * number >= capacity - 25
        write(slow / "more", 20 * MIB)
        for directory in (slow, c.mount):
            run(binaries() / "cairn", "trash", "restore", directory / "mistake")
            assert (directory / "mistake").stat().st_size == 20 * MIB


if __name__ == "__main__":
    main(a_directory_and_then_its_pool_choose_their_disks,
         the_class_is_detected_once_and_an_operator_overrides_it,
         a_database_keeps_working_while_its_pool_changes_and_servers_die,
         corrupt_blocks_are_repaired_before_copies_are_dropped,
         a_repair_stays_in_its_class_and_health_says_why,
         a_full_class_gives_up_its_own_trash_and_then_reports_enospc)
