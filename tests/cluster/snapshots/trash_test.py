"""The trash as users of real mounts see it (docs/operations/trash.md).

CAIRN_TRASH_ENTRIES sets the size of the large tree, and of those whose removal is timed.
"""

import json
import os
import re
import stat
import statistics
import time

from access import export_test
from accounting.books_test import CAIRN, SMALL, USER, assert_fails, cairn
from hand_made import hand_made_cluster
from harness import SOURCE, cluster, main, run, scaled, wait_until
from recovery import backup_test
from snapshots.job_test import kill_leader_during
from storage.near_full_test import PIECE, filled_up, small_disk, write_until_full

ENTRIES = scaled(20_000, 100_000, "CAIRN_TRASH_ENTRIES")
MIB = 1 << 20


def trash(*words):
    return run(CAIRN, "trash", *words, timeout=900)


def paths_in(listing, top):
    return sorted(os.path.relpath(json.loads(line)["path"], top) for line in listing.splitlines())


def listed(top):
    return paths_in(trash("ls", "-r", "--json", top).stdout, top)


def held(c):
    sums = json.loads(c.cairn("df", "--json").stdout)["trash"]
    return {key: int(value) for key, value in sums.items()}


def describe(top):
    """Returns all that a restore has to keep, by path. A file names the first of its names."""
    found, first_names = {}, {}
    for path in [top, *sorted(top.rglob("*"))]:
        status, name = path.lstat(), str(path.relative_to(top))
        contents = os.readlink(path) if stat.S_ISLNK(status.st_mode) else \
            path.read_bytes() if stat.S_ISREG(status.st_mode) else None
        attributes = {key: os.getxattr(path, key, follow_symlinks=False)
                      for key in os.listxattr(path, follow_symlinks=False)}
        found[name] = (status.st_mode, status.st_uid, status.st_gid, status.st_mtime_ns,
                       status.st_nlink, first_names.setdefault(status.st_ino, name), attributes,
                       contents)
    return found


def assert_equal_trees(now, before):
    wrong = [name for name in sorted({*now, *before}) if now.get(name) != before.get(name)]
    assert not wrong, [(name, str(now.get(name))[:200], str(before.get(name))[:200])
                       for name in wrong[:3]]


def make_odd_tree(top):
    (top / "in/empty").mkdir(parents=True)
    (top / "small").write_bytes(b"small")
    (top / "in/large").write_bytes(os.urandom(MIB))
    with open(top / "sparse", "wb") as file:
        file.seek(20 * MIB)
        file.write(b"end")
    os.link(top / "in/large", top / "twin")
    os.symlink("in/large", top / "link")
    os.mkfifo(top / "pipe")
    for name in ("small", "in"):
        os.setxattr(top / name, "user.label", b"cat")
    os.chown(top / "small", USER, USER)
    (top / "in").chmod(0o2750)


def make_many(top, count):
    """One file in a hundred has a chunk."""
    for number in range(count):
        if number % 200 == 0:
            directory = top / str(number // 4000) / str(number)
            directory.mkdir(parents=True)
        else:
            (directory / str(number)).write_bytes(os.urandom(70_000 if number % 100 == 1 else 100))


def a_removed_tree_comes_back_and_the_manual_is_true():
    with cluster(**SMALL) as c:
        top = c.mount / "projects/vision"
        make_odd_tree(top)
        before = describe(top)
        run("rm", "-rf", top)
        assert listed(top.parent) == sorted(os.path.normpath(f"vision/{name}") for name in before)
        assert json.loads(cairn("du", "-s", "--json", c.mount).stdout)["files"] == "0"
        assert_fails(cairn("trash", "restore", top / "small", "--to", top / "other"), 3,
                     "was removed too")
        trash("restore", top)
        assert_equal_trees(describe(top), before)
        assert_fails(cairn("trash", "restore", top / "never"), 3, "the trash has no never")
        assert_fails(cairn("trash", "set", top, "--keep", "0s"), 2, "would keep nothing")

        (c.mount / "scratch").mkdir()
        (top / "notes.txt").write_text("first")
        manual = (SOURCE / "docs/operations/trash.md").read_text()
        for block in re.findall(r"```sh\n(.*?)```", manual, re.S):
            run("sh", "-ec", 'cairn() { "$0" "$@"; }\n' + block.replace("/mnt/cairn", str(c.mount)),
                CAIRN)
        trash("restore", top, "--since", "10m")
        assert (top / "notes.old").read_text() == "first" and (top / "twin").stat().st_nlink == 2


def a_large_tree_equals_the_original():
    with cluster(meta=3, chunkservers=1, copies=1) as c:
        top = c.mount / "top"
        make_odd_tree(top)
        make_many(top / "many", ENTRIES)
        before = describe(top)
        run("rm", "-rf", top)
        assert len(listed(c.mount)) == len(before) == held(c)["entries"]
        began = time.monotonic()
        leader = c.leader()
        job = json.loads(trash("restore", top, "--no-wait", "--json").stdout)
        kill_leader_during(c, leader, job)
        print(f"     {len(before)} entries in {time.monotonic() - began:.1f} s, and a new leader")
        assert_equal_trees(describe(top), before)
        wait_until(lambda: not any(held(c).values()), 120, "the entries to leave the trash")
        c.cairn("fsck")


def time_removals(mount, seconds):
    """A machine's speed drifts within seconds, so short rounds follow each other closely."""
    rounds = list(enumerate(["off", "1d", "1d", "off"] * 12))
    for number, _ in rounds:
        make_many(mount / f"top{number}", ENTRIES // 25)
    run(CAIRN, "sync", mount)
    for number, keep in rounds:
        trash("set", mount, "--keep", keep)
        began = time.monotonic()
        run("rm", "-rf", mount / f"top{number}")
        run(CAIRN, "sync", mount)
        seconds[keep].append(time.monotonic() - began)


def removing_costs_no_more_and_the_purge_outruns_it():
    with cluster(chunkservers=1, copies=1) as c:
        seconds = {"off": [], "1d": []}
        for _ in range(3):
            time_removals(c.mount, seconds)
        ratios = sorted(on / off for off, on in zip(*seconds.values(), strict=True))
        ratio = statistics.median(ratios)
        kept = 5 * min(seconds["1d"])  # The tree that is purged has five times as many files.
        print(f"     with the trash, rm -rf takes {ratio:.2f} of the time without; quartiles:",
              *(f"{each:.2f}" for each in statistics.quantiles(ratios)[::2]))
        trash("empty", c.mount)
        trash("set", c.mount, "--keep", "1s")
        make_many(c.mount / "top", ENTRIES // 5)
        run("rm", "-rf", c.mount / "top")
        run(CAIRN, "sync", c.mount)
        wait_until(lambda: not any(held(c).values()), 3 + kept, "the purge to catch up")
        wait_until(lambda: not c.chunk_files(1), 60, "the chunks to go")
        assert ratio <= 1.1, seconds


def fill(path, mebibytes):
    with open(path, "wb", buffering=0) as file:
        for piece in range(mebibytes):
            assert file.write(PIECE) == MIB
            if piece % 16 == 15:
                os.fsync(file.fileno())


def free_mebibytes(mount):
    room = os.statvfs(mount)
    return room.f_bavail * room.f_frsize // MIB


def fill_remove_fill_meets_no_enospc():
    with small_disk("2400m"), cluster(**SMALL) as c:
        (c.mount / "note").write_text("small")
        (c.mount / "note").unlink()
        room = wait_until(lambda: free_mebibytes(c.mount), 10, "df to know the room")
        for number in range(3):
            fill(c.mount / f"big{number}", room * 8 // 10)
            (c.mount / f"big{number}").unlink()
            wait_until(lambda: free_mebibytes(c.mount) > room * 0.95, 10, "df to count the trash")
        assert "big2" in listed(c.mount) and "TRASH_GIVES_WAY" in c.cairn("events").stdout

        # A disk that is full of live files says so, and takes writes again after a removal.
        file = os.open(c.mount / "all", os.O_CREAT | os.O_WRONLY)
        assert write_until_full(file) > room * 0.9
        os.close(file)
        (c.mount / "all").unlink()
        wait_until(lambda: free_mebibytes(c.mount) > room * 0.9, 10, "df to show the room")
        fill(c.mount / "again", room // 2)


def take_all_but(disk, percent):
    """Another program leaves so much of the disk free."""
    room = os.statvfs(disk)
    with open(disk / "other", "ab") as file:
        more = (room.f_bavail - room.f_blocks * percent // 100) * room.f_frsize
        os.posix_fallocate(file.fileno(), file.tell(), more)


def a_new_file_waits_for_the_space_of_a_disk_that_the_metaserver_shares():
    with small_disk("2400m"), cluster(**SMALL) as c:
        file = os.open(c.mount / "all", os.O_CREAT | os.O_WRONLY)
        write_until_full(file)
        os.close(file)
        take_all_but(c.root, 3)
        wait_until(lambda: {"META_FULL", "FULL"} <= c.health_codes(), 30, "both to be full")
        (c.mount / "all").unlink()
        fill(c.mount / "again", 32)


def assert_large_files_stay(c, names):
    """An entry that expires shows that the leader has looked at the disks for so long."""
    trash("set", c.mount, "--keep", "5s")
    (c.mount / "clock").touch()
    (c.mount / "clock").unlink()
    wait_until(lambda: "clock" not in listed(c.mount), 30, "an entry to expire")
    assert listed(c.mount) == names


def other_data_on_a_disk_costs_the_trash_only_what_writes_need():
    with cluster(meta=1, chunkservers=4) as c:
        c.give_disks(4000)
        fill(c.mount / "big", 40)
        (c.mount / "big").unlink()
        for percent in (10, 0):
            take_all_but(c.loops[0], percent)
            assert_large_files_stay(c, ["big"])
        fill(c.mount / "passes it by", 16)
        assert listed(c.mount) == ["big"]
    with cluster(**SMALL) as c:
        c.give_disks(4000)
        fill(c.mount / "big", 100)
        (c.mount / "big").unlink()
        take_all_but(c.loops[0], 10)
        assert_large_files_stay(c, ["big"])
        take_all_but(c.loops[0], 2)
        wait_until(lambda: "FULL" in c.health_codes() or not listed(c.mount), 30, "a full disk")
        fill(c.mount / "needs the room", 16)
        assert not listed(c.mount)


def a_full_metaserver_removes_and_keeps_nothing():
    with small_disk("600m"), cluster(**SMALL) as c:
        for name in ("before", "during"):
            (c.mount / name).write_text(name)
        (c.mount / "before").unlink()
        assert listed(c.mount) == ["before"]
        run(CAIRN, "snapshot", "create", c.mount, "one")
        with filled_up(os.environ["CAIRN_TEST_ROOT"], c.pid("meta1")):
            wait_until(lambda: not listed(c.mount), 70, "the trash to give way after a minute")
            (c.mount / "during").unlink()
            assert_fails(cairn("snapshot", "create", c.mount, "two"), 1, "metaserver's disk")
            run(CAIRN, "snapshot", "rm", c.mount, "one")
            trash("empty", c.mount)
            assert "trash is suspended" in trash("ls", c.mount).stderr and not listed(c.mount)
        wait_until(lambda: not trash("ls", c.mount).stderr, 20, "the trash to keep again")


def as_user(uid, *words):
    """The program may lie where the user cannot get to, so it is run by its descriptor."""
    return run("sh", "-c", f'exec 3<"$0"; exec setpriv --reuid={uid} --regid={uid} --clear-groups '
               'sh -c "cairn() { /proc/self/fd/3 \\"\\$@\\"; }; $*"', CAIRN, *words, check=False)


def users_see_restore_and_empty_only_their_own():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        top, other = c.mount / "shared", USER + 1
        top.mkdir()
        top.chmod(0o777)
        assert as_user(USER, f"cd {top}; mkdir -m 700 private; echo x > private/secret;"
                       "echo x > mine; echo x > taken; rm -r private mine").returncode == 0
        assert as_user(other, f"rm -f {top}/taken").returncode == 0
        seen = as_user(other, "cairn trash ls -r --json", top).stdout
        assert paths_in(seen, top) == ["mine", "private", "taken"], seen
        assert_fails(as_user(other, "cairn trash ls", top / "private"), 4, "no permission to list")
        assert_fails(as_user(other, "cairn trash restore", top / "mine"), 4, "only root")
        assert_fails(as_user(other, "cairn trash set --keep off", top), 4, "only root")
        assert as_user(other, "cairn trash restore", top / "taken").returncode == 0
        assert (top / "taken").stat().st_uid == USER
        assert json.loads(as_user(other, "cairn trash empty --json", top).stdout) == {
            "removed": "0", "refused": "2"}
        assert as_user(USER, "cairn trash restore", top / "private").returncode == 0
        assert (top / "private/secret").read_text() == "x\n"
        assert as_user(USER, "cairn trash empty", top).returncode == 0
        wait_until(lambda: not listed(top), 10, "the restored entries to leave the trash")


def a_client_sees_only_its_export_and_gets_back_what_was_still_buffered():
    with hand_made_cluster(metaservers=1) as c:
        web, data = export_test.make_web(c), os.urandom(3 * MIB)
        (web.parent / "outside").touch()
        (web.parent / "outside").unlink()
        c.cairn("export", "set", "reader", "--path", "/srv/web", "--ro")
        c.cairn("export", "set", "writer", "--path", "/srv/web", "--squash", "all")
        reader, writer = (export_test.mount(c, name, "/srv/web") for name in ("reader", "writer"))
        contents = {"small": data[:100], "medium": data[:100_000], "large": data}
        for name in contents:
            (writer / name).write_bytes(contents[name])
            (writer / name).unlink()
        assert listed(writer) == listed(reader) == sorted(contents)
        assert "read-only" in cairn("trash", "empty", reader).stderr.lower()
        assert_fails(cairn("trash", "set", writer, "--keep", "off"), 4, "only root")
        trash("restore", writer)
        assert all((reader / name).read_bytes() == contents[name] for name in contents)


def a_restore_respects_a_quota_and_overwrites_nothing():
    with cluster(**SMALL) as c:
        top = c.mount / "top"
        (top / "tree").mkdir(parents=True)
        c.cairn("quota", "set", top, "--bytes", "3M")
        fill(top / "tree/first", 2)
        # The groups are made with the first write. Until they serve, a removal would drop it.
        run(CAIRN, "sync", c.mount)
        run("rm", "-r", top / "tree")
        fill(top / "second", 2)
        refused = cairn("trash", "restore", top / "tree")
        assert refused.returncode != 0 and "/top would use" in refused.stderr, refused
        assert os.listdir(top) == ["second"] and listed(top) == ["tree", "tree/first"]

        (top / "tree").touch()
        assert_fails(cairn("trash", "restore", top / "tree"), 1, "--to PATH")
        trash("restore", top / "tree/first", "--to", c.mount / "elsewhere")
        assert (c.mount / "elsewhere").read_bytes() == 2 * PIECE

        for text in ("one", "two", "three"):
            (top / "new").write_text(text)
            (top / "new").rename(top / "note")
        oldest = [json.loads(line) for line in trash("ls", "--json", top).stdout.splitlines()
                  if line.count("note")][-1]
        trash("restore", top / "note", "--id", oldest["id"], "--to", top / "old")
        assert [(top / name).read_text() for name in ("old", "note")] == ["one", "three"]


def open_and_linked_files_and_a_removal_that_was_interrupted():
    with cluster(mounts=2, **SMALL) as c:
        top, data = c.mount / "top", os.urandom(MIB)
        make_odd_tree(top)
        before = describe(top)
        run("sh", "-c", "rm -r in/* small sparse", cwd=top)
        trash("restore", top)
        after = describe(top)
        assert {name: after[name][-1] for name in after} == {n: before[n][-1] for n in before}
        # The name of a file that lives on comes back as a hard link.
        for name, mark in (("twin", b"a"), ("in/large", b"b")):
            backup_test.write_at(top / name, 0, mark)
        assert [(c.mounts[1] / "top" / name).read_bytes() for name in ("twin", "in/large")] == [
            b"b" + before["twin"][-1][1:]] * 2

        with open(top / "log", "wb", buffering=0) as log:
            log.write(data)
            run("rm", "-r", c.mounts[1] / "top")
            log.write(data)
            os.fsync(log.fileno())
            log.write(b"end")
            partial = cairn("trash", "restore", top)
            assert_fails(partial, 7, "top/log: a program or its mount is still writing it")
            assert "still writing" in cairn("trash", "restore", top / "log").stderr
        os.close(os.open(top, os.O_TMPFILE | os.O_WRONLY))
        wait_until(lambda: cairn("trash", "restore", top / "log").returncode == 0, 20, "the close")
        assert (c.mounts[1] / "top/log").read_bytes() == data + data + b"end"
        c.cairn("fsck")


def a_snapshot_and_the_trash_keep_the_same_file_each_for_itself():
    with cluster(**SMALL) as c:
        top = c.mount / "top"
        make_odd_tree(top / "tree")
        then = (top / "tree/twin").read_bytes()
        run(CAIRN, "snapshot", "create", top, "one")
        backup_test.write_at(top / "tree/twin", 5000, b"changed")
        before = describe(top / "tree")
        for _ in range(2):
            run("rm", "-r", top / "tree")
            trash("restore", top / "tree")
        assert (top / ".snapshots/one/tree/twin").read_bytes() == then
        run("rm", "-r", top / "tree")
        run(CAIRN, "snapshot", "rm", top, "one")
        wait_until(lambda: len(c.chunk_files(1)) == 2, 90, "the layers to be folded")
        trash("restore", top / "tree")
        assert_equal_trees(describe(top / "tree"), before)
        run("rm", "-r", top)
        trash("empty", c.mount)
        wait_until(lambda: not c.chunk_files(1), 60, "the chunks to go")
        c.cairn("fsck")


def what_goes_by_itself_is_not_kept():
    with cluster(**SMALL) as c:
        run(CAIRN, "put", c.mount / "short", "x", "--ttl", "1s")
        run(CAIRN, "register", c.mount / "service", "address", "true")
        run(CAIRN, "queue", "create", c.mount / "jobs")
        run(CAIRN, "queue", "put", c.mount / "jobs", "job")
        run(CAIRN, "queue", "work", c.mount / "jobs", "--once", "true")
        run(CAIRN, "put", c.mount / "kept", "x")
        run(CAIRN, "txn", "-C", c.mount, "--remove", "kept")
        wait_until(lambda: os.listdir(c.mount) == ["jobs"], 30, "the files to go")
        assert listed(c.mount) == ["kept"]


def the_trash_outlasts_a_restore_of_the_metadata():
    with hand_made_cluster(metaservers=1) as c:
        make_odd_tree(c.mount / "top")
        before = describe(c.mount / "top")
        run(CAIRN, "sync", c.mount)
        run("rm", "-rf", c.mount / "top")
        run("umount", c.mount)
        backup_test.backup(c, "save", c.root / "saved")
        backup_test.swap_metaservers(c, "old")
        backup_test.restart_chunkservers(c, list(c.chunks))
        backup_test.restore(c, c.root / "saved")
        backup_test.backup(c, "confirm")
        mount = backup_test.mount_again(c)
        c.cairn("fsck", "--repair")
        trash("restore", mount / "top")
        assert_equal_trees(describe(mount / "top"), before)


if __name__ == "__main__":
    main(a_removed_tree_comes_back_and_the_manual_is_true, a_large_tree_equals_the_original,
         removing_costs_no_more_and_the_purge_outruns_it, fill_remove_fill_meets_no_enospc,
         a_new_file_waits_for_the_space_of_a_disk_that_the_metaserver_shares,
         other_data_on_a_disk_costs_the_trash_only_what_writes_need,
         a_full_metaserver_removes_and_keeps_nothing, users_see_restore_and_empty_only_their_own,
         a_client_sees_only_its_export_and_gets_back_what_was_still_buffered,
         a_restore_respects_a_quota_and_overwrites_nothing,
         open_and_linked_files_and_a_removal_that_was_interrupted, what_goes_by_itself_is_not_kept,
         a_snapshot_and_the_trash_keep_the_same_file_each_for_itself,
         the_trash_outlasts_a_restore_of_the_metadata)
