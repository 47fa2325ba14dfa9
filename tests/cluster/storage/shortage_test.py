"""A host runs short of room, inodes or descriptors. No disk is given up for that, and the cluster
is healthy again by itself when the shortage has passed. Needs root."""

import contextlib
import errno
import json
import os
import random
import resource
import subprocess
import sys

from harness import binaries, cluster, main, wait_until
from loop_disks import move_all, take_all_room
from storage.full_test import write_synced

RECOVERY_SECONDS = 30

# It rewrites files without end, and prints each file and round that an fsync has vouched for.
REWRITER = """
import itertools, os, sys
for turn in itertools.count(1):
    name = f"busy{turn % 20}"
    try:
        with open(f"{sys.argv[1]}/{name}", "r+b", buffering=0) as file:
            file.write(b"%15d\\n" % turn * 1024)
            os.fsync(file.fileno())
        os.close(os.open(f"{sys.argv[1]}/made{turn}", os.O_CREAT))
        print(name, turn, flush=True)
    except OSError:
        pass
"""


def put(directory, names, size=16 << 10):
    files = {name: random.randbytes(size) for name in names}
    for name, data in files.items():
        assert write_synced(directory / name, data), name
    return files


def assert_intact(directory, files):
    assert [name for name, data in files.items() if (directory / name).read_bytes() != data] == []


def has_paused(c, name):
    return "paused by a resource shortage" in (c.directory / "log" / f"{name}.log").read_text()


def assert_recovers(c):
    c.wait_healthy(RECOVERY_SECONDS)
    assert list(c.directory.glob("*/disk-failed")) == []


def outlast(c, begin, is_felt, end):
    """Files are rewritten while `begin` and `end` bring about a shortage, which `is_felt`."""
    kept = put(c.mounts[1], [f"kept{number}" for number in range(20)])
    for number in range(20):
        assert write_synced(c.mounts[1] / f"busy{number}", b"%15d\n" % 0 * 1024)
    pids = {name: c.pid(name) for name in c.server_names()}
    told = c.root / "synced"
    with open(told, "w") as out:
        writer = subprocess.Popen([sys.executable, "-c", REWRITER, c.mounts[0]], stdout=out)
    try:
        wait_until(lambda: told.stat().st_size > 0, 30, "the first fsync")
        begin()
        try:
            wait_until(is_felt, 120, "the shortage to be felt")
        finally:
            end()
        assert_recovers(c)
        before = told.stat().st_size
        wait_until(lambda: told.stat().st_size > before, 90, "writing to go on")
    finally:
        writer.kill()
        writer.wait()
    assert {name: c.pid(name) for name in c.server_names()} == pids
    assert_intact(c.mounts[1], kept)
    for name, turn in dict(line.split() for line in told.read_text().splitlines()).items():
        assert min(map(int, (c.mounts[1] / name).read_bytes().split())) >= int(turn), name


def other_data_fills_all_disks(kind, role):
    with cluster(meta=3 if role == "meta" else 1, mounts=2) as c:
        names = move_all(c, role, kind)

        def is_felt():
            for name in names:
                take_all_room(c.directory / name)  # That includes the ballast, once it is given up.
            if role == "meta":
                return not any((c.directory / name / "reserve/ballast").exists() for name in names)
            return any(has_paused(c, name) for name in names) or (
                kind == "btrfs" and "FULL" in c.health_codes())

        def end():
            for name in names:
                (c.directory / name / "other-data").unlink()
        outlast(c, is_felt, is_felt, end)


def other_data_fills_the_chunkservers_ext4():
    other_data_fills_all_disks("ext4", "chunk")


def other_data_fills_the_chunkservers_xfs():
    other_data_fills_all_disks("xfs", "chunk")


def other_data_fills_the_chunkservers_btrfs():
    other_data_fills_all_disks("btrfs", "chunk")


def other_data_fills_the_metaservers():
    other_data_fills_all_disks("ext4", "meta")


def chunkservers_run_out_of_descriptors():
    with cluster(meta=1, mounts=2) as c:
        c.wait_healthy()
        names = [name for name in c.server_names() if name.startswith("chunk")]
        limit = resource.prlimit(c.pid(names[0]), resource.RLIMIT_NOFILE)

        def allow(count):
            for name in names:
                resource.prlimit(c.pid(name), resource.RLIMIT_NOFILE, (count, limit[1]))
        outlast(c, lambda: allow(3), lambda: "DISK_PAUSED" in c.health_codes(),
                lambda: allow(limit[0]))


def a_metaserver_without_descriptors_starts_anew():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        files = put(c.mount, ["kept"])
        pid = c.pid("meta1")
        limit = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limit[1]))
        for number in range(20_000):  # Either the log or the state needs a new file in the end.
            files |= put(c.mount, [f"small{number}"], 4000)
            if has_paused(c, "meta1"):
                break
        assert has_paused(c, "meta1") and c.pid("meta1") == pid
        assert_recovers(c)
        assert_intact(c.mount, files)


def restart(c, names):
    for name in names:
        c.kill(name[:-1], name[-1])
    for name in names:
        take_all_room(c.directory / name)
    for name in names:
        c.start(name[:-1], name[-1])


def servers_start_on_full_disks_and_files_can_be_removed():
    with cluster(meta=1) as c:
        names = move_all(c, "chunk") + move_all(c, "meta")
        kept = put(c.mount, ["kept"])
        put(c.mount, ["large"], 120 << 20)
        wait_until(lambda: all((c.directory / name / "reserve/ballast").exists() for name in names),
                   30, "all servers to keep ballast")
        restart(c, names)
        wait_until(lambda: "FULL" in c.health_codes(), RECOVERY_SECONDS, "the disks to serve")
        assert_intact(c.mount, kept)
        (c.mount / "large").unlink()
        wait_until(lambda: "FULL" not in c.health_codes(), 90, "the room to come back")
        (c.directory / "meta1/other-data").unlink()
        assert_recovers(c)


def small_files_use_up_the_inodes():
    with cluster(meta=1, mounts=2) as c:
        names = move_all(c, "chunk", options=("-N", "600"))
        files = {}
        for number in range(700):
            data = random.randbytes(8192)
            if not write_synced(c.mount / str(number), data):
                break
            files[str(number)] = data
        assert 200 < len(files) < 600
        wait_until(lambda: any(item["code"] == "FULL" and "inodes" in item["text"]
                               for item in c.health()), 30, "health to name the inodes")
        files["0"] = random.randbytes(8192)
        with open(c.mount / "0", "r+b", buffering=0) as file:
            file.write(files["0"])
            os.fsync(file.fileno())
        for number, _ in enumerate(names, 1):
            c.stop("chunk", number)
            c.start("chunk", number)
        assert_intact(c.mounts[1], files)
        for name in files:
            (c.mount / name).unlink()
        c.wait_healthy(90)
        put(c.mount, ["again"])


def a_copy_that_uses_up_the_inodes_hears_of_every_file_that_fails():
    with cluster(meta=1, mounts=2) as c:
        move_all(c, "chunk", options=("-N", "600"))
        files = put(c.mount, ["first"])
        for number in range(700):
            data = random.randbytes(8192)
            with contextlib.suppress(OSError):
                (c.mount / str(number)).write_bytes(data)
                files[str(number)] = data
        assert 200 < len(files) < 600
        assert_intact(c.mounts[1], files)


def overwrites_on_btrfs_end_in_enospc():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        move_all(c, "chunk", "btrfs")
        put(c.mount, ["table"], 100 << 20)
        error = None
        with open(c.mount / "table", "r+b", buffering=0) as file:
            for _ in range(10_000):
                try:
                    os.pwrite(file.fileno(), random.randbytes(1 << 18),
                              random.randrange(100 << 2) << 18)
                    os.fsync(file.fileno())
                except OSError as problem:
                    error = problem.errno
                    break
        assert error == errno.ENOSPC
        assert not has_paused(c, "chunk1")
        (c.mount / "table").unlink()
        c.wait_healthy(90)


def readmit(directory):
    return subprocess.run([binaries() / "cairn", "disk", "readmit", directory, "--json"],
                          capture_output=True, text=True, timeout=120)


def a_marked_disk_is_readmitted_while_its_server_runs():
    with cluster(meta=1, chunkservers=1, copies=1, disks=2) as c:
        files = put(c.mount, map(str, range(40)))
        disk = c.directory / "chunk1/disk2"
        assert json.loads(readmit(disk).stdout)["was_marked"] is False
        c.stop("chunk", 1)
        (disk / "disk-failed").write_text("no space: write\n")
        c.start("chunk", 1)
        wait_until(lambda: "cairn disk readmit" in c.cairn("health", check=False).stdout, 30,
                   "health to name the verb")
        pid = c.pid("chunk1")
        assert int(json.loads(readmit(disk).stdout)["bytes"]) > 0
        assert_recovers(c)
        assert c.pid("chunk1") == pid
        assert_intact(c.mount, files)


def a_marked_metaserver_is_readmitted():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        files = put(c.mount, ["kept"])
        c.kill("meta", 1)
        (c.directory / "meta1/disk-failed").write_text("no space: fdatasync\n")
        assert c.cairn("dev", "start", "meta", 1, check=False).returncode != 0
        os.chown(c.directory / "meta1/identity", 1234, 1234)
        assert readmit(c.directory / "meta1").returncode == 0
        assert (c.directory / "meta1/identity").stat().st_uid == 1234
        c.start("meta", 1)
        assert_recovers(c)
        assert_intact(c.mount, files)


if __name__ == "__main__":
    main(other_data_fills_the_chunkservers_ext4, other_data_fills_the_chunkservers_xfs,
         other_data_fills_the_chunkservers_btrfs, other_data_fills_the_metaservers,
         chunkservers_run_out_of_descriptors, a_metaserver_without_descriptors_starts_anew,
         servers_start_on_full_disks_and_files_can_be_removed, small_files_use_up_the_inodes,
         a_copy_that_uses_up_the_inodes_hears_of_every_file_that_fails,
         overwrites_on_btrfs_end_in_enospc, a_marked_disk_is_readmitted_while_its_server_runs,
         a_marked_metaserver_is_readmitted)
