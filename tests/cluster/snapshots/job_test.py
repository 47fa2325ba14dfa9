"""Clones, restores from snapshots and their jobs on a real cluster (rule S9).

CAIRN_JOB_INODES sets the size of the large tree."""

import concurrent.futures
import json
import os
import re
import signal
import stat
import struct
import time

from accounting.books_test import CAIRN, SMALL, USER, assert_fails, cairn, changes, newest
from hand_made import hand_made_cluster
from harness import SOURCE, cluster, main, run, scaled, sha256, wait_until
from name_cases import mount_as_user, mount_export
from recovery.backup_test import (backup, mount_again, restart_chunkservers, restore,
                                  swap_metaservers)

INODES = scaled(40_000, 100_000, "CAIRN_JOB_INODES")
MEBIBYTE = 1 << 20
# It is user::rwx, user:9:rwx, group::---, mask::rwx, other::r-x.
ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 7, -1, 2, 7, 9, 4, 0, -1, 16, 7, -1, 32, 5, -1)


def told(*words, **options):
    result = cairn(*words, "--json", **options)
    assert result.returncode == 0, result
    return json.loads(result.stdout)


def jobs(mount, **options):
    return told("job", "ls", "--mount", mount, **options)["jobs"]


def ended(mount, job):
    def find():
        return next((one for one in jobs(mount) if one["id"] == job["id"] and "ended" in one
                     and not one["is_cleaning"]), None)
    wait_until(find, 300, "the end of the job")
    return find()


def await_middle(mount, job):
    def has_built_some():
        now = next(one for one in jobs(mount) if one["id"] == job["id"])
        assert "ended" not in now, f"the job was too short: {now}"
        return int(now["done_inodes"]) > 1
    wait_until(has_built_some, 60, "the job to build")


def kill_leader_during(c, leader, job):
    """Returns the job when another leader has finished it."""
    await_middle(c.mount, job)
    os.kill(c.pid(f"meta{leader}"), signal.SIGKILL)
    killed = time.time()
    job = ended(c.mount, job)
    assert job["state"] == "done" and int(job["ended"]) > killed, (job, killed)
    return job


def picture(top):
    """Returns all that a clone keeps of each path."""
    paths, first_names = {}, {}
    for path in [top, *sorted(top.rglob("*"))]:
        name, has = str(path.relative_to(top)), path.lstat()
        paths[name] = (has.st_mode, has.st_uid, has.st_gid, has.st_size, has.st_mtime_ns,
                       has.st_nlink, has.st_rdev, first_names.setdefault(has.st_ino, name),
                       {key: os.getxattr(path, key, follow_symlinks=False)
                        for key in os.listxattr(path, follow_symlinks=False)},
                       os.readlink(path) if path.is_symlink() else
                       stat.S_ISREG(has.st_mode) and sha256(path))
    return paths


def make_varied(top):
    (top / "a/b").mkdir(parents=True)
    (top / "big").write_bytes(os.urandom(4 * MEBIBYTE))
    (top / "a/small").write_bytes(b"words")
    (top / "a/b/empty").touch()
    with open(top / "a/sparse", "wb") as file:
        os.pwrite(file.fileno(), b"far", 20 * MEBIBYTE)
    os.link(top / "big", top / "a/b/twin")
    os.symlink("../big", top / "a/link")
    os.mkfifo(top / "pipe")
    os.setxattr(top / "a", "user.colour", b"red")
    os.setxattr(top / "a/b", "system.posix_acl_access", ACL)
    os.chown(top / "a/small", 7, 8)
    os.utime(top / "a/b", (1, 2))
    return top


def make_large(top, inodes=INODES):
    """Most of it is cloned, which is quicker than writing it."""
    (top / "0").mkdir(parents=True)
    for number in range(999):
        (top / f"0/{number}").write_bytes(os.urandom(70_000 if number % 100 == 0 else 100))
    for number in range(1, inodes // 1000):
        told("clone", top / "0", top / str(number))
    return top


def assert_copy_of_large(copy, source):
    sums = [{**told("du", top), "path": None, "subdirectories": None} for top in (copy, source)]
    assert sums[0] == sums[1] and sorted(os.listdir(copy)) == sorted(os.listdir(source)), sums
    for name in ("0", max(os.listdir(source))):
        assert picture(copy / name) == picture(source / name)


def stored_bytes(c):
    return sum(os.stat(path).st_blocks * 512 for path in c.chunk_files(1))


def overwrite(path, offset, data):
    with open(path, "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), data, offset)
        os.fsync(file.fileno())


def assert_sound(c):
    assert "all is well" in c.cairn("fsck").stdout


def a_clone_equals_its_source_takes_no_room_and_goes_its_own_way():
    with cluster(mounts=2, **SMALL) as c:
        source = make_varied(c.mount / "source")
        os.mknod(source / "null", stat.S_IFCHR | 0o666, os.makedev(1, 3))
        os.chmod(source / "big", 0o4755)
        run(CAIRN, "sync", c.mount)
        original, room, revision = picture(source), stored_bytes(c), newest(c.mount)
        assert not (c.mounts[1] / "copy").exists()
        assert told("clone", source, c.mount / "copy")["done_inodes"] == "10"
        copy = c.mounts[1] / "copy"
        events = changes(c.mount, "--since", str(revision))
        assert [one["path"] for one in events if "copy" in one["path"]] == [f"{c.mount}/copy"]
        assert picture(copy) == original and stored_bytes(c) == room
        overwrite(copy / "big", 5, b"copy")
        assert picture(source) == original
        changed = picture(copy)
        overwrite(source / "big", 4090, b"the source")
        os.truncate(source / "a/sparse", 1)
        assert picture(copy) == changed and stored_bytes(c) < room + MEBIBYTE

        with open(c.mount / "open", "wb", buffering=0) as file:
            file.write(bytes(range(256)) * 1000)
            assert told("clone", c.mounts[1] / "open", c.mounts[1] / "kept")["state"] == "done"
            os.pwrite(file.fileno(), b"later", 0)
        assert (c.mount / "kept").read_bytes() == bytes(range(256)) * 1000
        assert [(one["kind"], one["target"]) for one in jobs(c.mount)] == [
            ("clone", str(c.mount / "copy"))]
        assert_fails(cairn("clone", source, c.mount / "copy"), 1, "exists")
        assert_fails(cairn("clone", source, c.mounts[1] / "new"), 1, "different mounts")
        assert_fails(cairn("job", "cancel", "1", "--mount", c.mount), 3, "already finished")

        for name in ("images", "projects/vision"):
            (c.mount / name).mkdir(parents=True)
        (c.mount / "images/base.img").write_bytes(b"image")
        manual = (SOURCE / "docs/operations/clones.md").read_text()
        for block in re.findall(r"```sh\n(.*?)```", manual, re.S):
            run("sh", "-ec", 'cairn() { "$0" "$@"; }\n' + block.replace("/mnt/cairn", str(c.mount)),
                CAIRN)
        assert_sound(c)


def a_restore_destroys_nothing():
    with cluster(mounts=2, **SMALL) as c:
        top = make_varied(c.mount / "top")
        told("snapshot", "create", top, "then")
        original, below = picture(top), picture(top / "a/b")
        assert_fails(cairn("snapshot", "restore", top / "a", "then"), 1, "--replace")
        assert_fails(cairn("snapshot", "restore", top / "a", "never"), 3, "has a snapshot never")
        assert_fails(cairn("snapshot", "restore", top / "no", "then"), 3, "does not contain no")
        assert_fails(cairn("snapshot", "restore", top, "a/b"), 2, "invalid snapshot name")
        assert_fails(cairn("clone", top / "big", top / ".snapshots/then/new"), 1, "in a snapshot")
        run("mount", "-t", "tmpfs", "none", top / "a/b")
        try:
            assert_fails(cairn("clone", top, c.mount / "no"), 1, "contains another mount")
            assert_fails(cairn("snapshot", "restore", top / "a", "then", "--replace"), 1,
                         "contains another mount")
        finally:
            run("umount", top / "a/b")
        (top / "a/new/.snapshots").mkdir(parents=True)
        told("snapshot", "create", top / "a/new", "hidden")
        assert_fails(cairn("snapshot", "restore", top / "a/new/b", "hidden"), 1, "existing entry")
        told("snapshot", "rm", top / "a/new", "hidden")
        run("rm", "-r", top / "a")
        told("snapshot", "restore", top / "a/b/empty", "then")
        assert os.getxattr(top / "a/b", "system.posix_acl_access") == ACL
        assert picture(top / "a/b")["empty"] == below["empty"]
        overwrite(top / "big", 0, b"newer")
        with open(c.mounts[1] / "top/big", "rb") as old:
            kept = told("snapshot", "restore", top / "big", "then", "--replace")["kept"]
            assert sha256(c.mounts[1] / "top/big") == original["big"][-1]
            assert os.stat(kept).st_ino == os.fstat(old.fileno()).st_ino and old.read(5) == b"newer"
        told("snapshot", "restore", top, "then", "--to", c.mount / "beside")
        assert picture(c.mount / "beside") == original

        names = sorted(os.listdir(c.mounts[1] / "top"))
        kept = told("snapshot", "restore", top, "then", "--replace")["kept"]
        assert sorted(os.listdir(kept)) == names and os.listdir(top / ".snapshots") == ["then"]
        run("rm", "-r", kept)
        assert {**picture(c.mounts[1] / "top"), ".": None} == {**original, ".": None}
        told("snapshot", "create", c.mount, "all")
        run("rm", "-r", c.mount / "beside")
        told("snapshot", "restore", c.mount, "all", "--replace")
        assert picture(c.mounts[1] / "beside") == original
        whole = told("clone", c.mount, c.mount / "inside")
        assert int(whole["done_inodes"]) > 20 and not (c.mount / "inside/inside").exists()
        assert_sound(c)


def users_exports_quotas_and_frozen_trees_keep_their_rules():
    with cluster(**SMALL) as c:
        source = make_varied(c.mount / "work/source")
        os.chmod(source / "big", 0o6755)
        os.chmod(c.mount / "work", 0o777)
        os.chmod(c.root, 0o755)
        told("clone", source, c.mount / "work/of root")
        as_user = {"user": USER, "group": USER, "extra_groups": []}
        squashed = mount_export(c, "guest", "all")
        for number, work in enumerate((c.mount / "work", mount_as_user(c) / "work")):
            told("clone", work / "source", work / f"mine{number}", **as_user)
            has = os.stat(c.mount / f"work/mine{number}/big")
            assert (has.st_uid, has.st_gid, stat.S_IMODE(has.st_mode)) == (USER, USER, 0o755)
            assert len(jobs(work, **as_user)) == number + 1
            assert_fails(cairn("job", "cancel", "1", "--mount", work, **as_user), 3,
                         "job 1 does not exist")
            assert_fails(cairn("clone", work / "source", work / "source/in", **as_user), 4,
                         "no write permission")
        told("clone", squashed / "source", squashed / "squashed")
        assert os.stat(c.mount / "work/squashed/big").st_uid == 65534
        assert (len(jobs(squashed)), len(jobs(c.mount))) == (1, 4)
        os.chmod(source / "a/small", 0o600)
        assert_fails(cairn("clone", source, c.mount / "work/no", **as_user), 4, "a/small")
        assert_fails(cairn("clone", squashed / "source", squashed / "no"), 4, "a/small")
        assert not (c.mount / "work/no").exists()

        (c.mount / "q").mkdir()
        c.cairn("quota", "set", c.mount / "q", "--bytes", "6M")
        told("freeze", source, "--notice", "1s")
        told("clone", source, c.mount / "q/first")
        (c.mount / "q/first/is not frozen").touch()
        for refused in (source, source / "big"):
            assert_fails(cairn("clone", refused, c.mount / "q/second"), 1, "/q would use")
        assert_fails(cairn("clone", c.mount / "q/first", source / "in"), 4, "frozen")
        assert_sound(c)


def inode_count(c):
    return sum(int(part["files"]) + int(part["directories"])
               for part in told("du", c.mount, "--users")["users"])


def a_job_outlives_its_leader_and_a_cancelled_one_leaves_nothing():
    with cluster(chunkservers=1, copies=1) as c:
        source = make_large(c.mount / "source")
        before = inode_count(c)
        job = told("clone", source, c.mount / "copy", "--no-wait")
        await_middle(c.mount, job)
        assert told("job", "cancel", job["id"], "--mount", c.mount)["state"] == "cancelled"
        assert ended(c.mount, job)["state"] == "cancelled" and not (c.mount / "copy").exists()
        wait_until(lambda: inode_count(c) == before, 30, "the inodes of the job to go")

        leader = c.leader()
        job = told("clone", source, c.mount / "copy", "--no-wait")
        assert kill_leader_during(c, leader, job)["done_inodes"] == job["total_inodes"]
        c.start("meta", leader)
        assert_copy_of_large(c.mount / "copy", source)
        assert_sound(c)
        c.meta_hash()


def a_job_goes_on_after_a_restore_of_the_metadata():
    with hand_made_cluster(metaservers=1) as c:
        source = make_large(c.mount / "source")
        for name in (*"abcdefg", "copy"):  # They take turns, so that the last one lasts.
            job = told("clone", source, c.mount / name, "--no-wait")
        backup(c, "save", c.root / "saved")
        saved = time.time()
        run("umount", c.mount)
        swap_metaservers(c, "old")
        restart_chunkservers(c, c.chunks)
        restore(c, c.root / "saved")
        backup(c, "confirm")
        mount = mount_again(c)
        job = ended(mount, job)
        assert job["state"] == "done" and int(job["ended"]) > saved, (job, saved)
        assert_copy_of_large(mount / "copy", mount / "source")
        assert_sound(c)


def delays_of_changes(directory, goes_on):
    delays = []
    descriptor = os.open(directory, os.O_RDONLY)
    while goes_on():
        began = time.monotonic()
        os.utime(directory)
        os.fsync(descriptor)
        delays.append(time.monotonic() - began)
    os.close(descriptor)
    return sorted(delays)


def a_job_is_quick_and_lets_others_through():
    with cluster(chunkservers=1, copies=1) as c:
        source = make_large(c.mount / "source")
        (c.mount / "other").mkdir()
        began = time.monotonic()
        told("clone", source, c.mount / "alone")
        alone = INODES / (time.monotonic() - began)
        until = time.monotonic() + 3
        quiet = delays_of_changes(c.mount / "other", lambda: time.monotonic() < until)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            clone = pool.submit(told, "clone", source, c.mount / "beside")
            busy = delays_of_changes(c.mount / "other", lambda: not clone.done())
        assert clone.result()["state"] == "done"
        beside = INODES / sum(busy)
        p99 = [1000 * delays[len(delays) * 99 // 100] for delays in (quiet, busy)]
        print(f"     {alone:.0f} inodes a second alone, and {beside:.0f} beside a mount whose "
              f"changes have a p99 of {p99[1]:.1f} ms instead of {p99[0]:.1f} ms")
        assert alone > 10_000 and beside > 2_000
        # A change may wait for a short step of 100 inodes, but not for half of a long one.
        assert p99[1] < 2 * p99[0] + 500 * 1000 / alone


if __name__ == "__main__":
    main(a_clone_equals_its_source_takes_no_room_and_goes_its_own_way,
         a_restore_destroys_nothing,
         users_exports_quotas_and_frozen_trees_keep_their_rules,
         a_job_outlives_its_leader_and_a_cancelled_one_leaves_nothing,
         a_job_goes_on_after_a_restore_of_the_metadata,
         a_job_is_quick_and_lets_others_through)
