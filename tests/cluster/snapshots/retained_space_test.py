"""The space that snapshots, clones and the trash hold is counted, and comes back without cost."""

import contextlib
import json
import mmap
import os
import random
import re
import sqlite3
import subprocess
import sys
import threading
import time

from accounting.books_test import CAIRN, SMALL, USER, cairn
from harness import cluster, main, run, sha256, wait_until
from http_pages import metrics, origins
from snapshots.restore_in_place_test import fits, snapshot
from snapshots.trash_test import MIB, as_user, fill, free_mebibytes, held, listed, trash

FOLD_MIB = 32  # The bound in docs/operations/snapshots.md.
INDEX_MIB = 4  # The index's log and journal grow meanwhile.

STORE = ("import mmap, os, sys; m = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0); "
         "m[-3:] = b'new'; print(flush=True); m.flush()")


def stored_mib(c):
    usage = run("du", "-sk", c.directory / "chunk1/chunks", check=False)
    return int(usage.stdout.split()[0]) / 1024


def used_mib(disk):
    space = os.statvfs(disk)
    return (space.f_blocks - space.f_bfree) * space.f_frsize / MIB


def write_at(path, offset, data):
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT)
    assert os.pwrite(descriptor, data, offset) == len(data)
    os.fsync(descriptor)
    os.close(descriptor)


def is_merged(path):
    return len(json.loads(run(CAIRN, "where", path, "--json").stdout).get("layers", [])) <= 1


def change_files(top, seed, take_snapshot):
    """`sparse` gains blocks in chunks that it has already, so its merges have to copy."""
    source = random.Random(seed)
    write_at(top / "overwritten", 0, source.randbytes(24 * MIB))
    write_at(top / "trimmed", 0, source.randbytes(48 * MIB))
    for step in range(4):
        write_at(top / "growing", step * 25 * MIB, source.randbytes(25 * MIB))
        for chunk in range(12):
            write_at(top / "sparse", (chunk * 16 + step * 4) * MIB, source.randbytes(4 * MIB))
        write_at(top / "overwritten", source.randrange(20 * MIB), source.randbytes(4 * MIB))
        run("fallocate", "-p", "-o", step * 11 * MIB + 100, "-l", 9 * MIB, top / "trimmed")
        if step < 3:
            take_snapshot(str(step))
    return {path.name: sha256(path) for path in top.iterdir()}


def removing_snapshots_at_90_percent_needs_bounded_space():
    seed = int(os.environ.get("CAIRN_SEED", 1))
    with cluster(meta=1, mounts=2, trash="off") as c:
        c.give_disks(640)
        capacity = wait_until(lambda: free_mebibytes(c.mount), 20, "df to know the space")
        top, empty = c.mount / "top", stored_mib(c)
        top.mkdir()
        digests = change_files(top, seed, lambda name: None)
        control = stored_mib(c) - empty
        run("find", top, "-type", "f", "-delete")
        wait_until(lambda: stored_mib(c) < empty + 1, 60, "the control's chunks to go")

        assert change_files(top, seed, lambda name: snapshot("create", top, name)) == digests
        ballast = int(capacity * 0.9 - (stored_mib(c) - empty))
        fill(c.mount / "ballast", ballast)
        run(CAIRN, "sync", c.mount)
        rises, done = [], threading.Event()

        def watch():
            lowest = [used_mib(disk) for disk in c.loops]
            while not done.wait(0.005):
                now = [used_mib(disk) for disk in c.loops]
                lowest = list(map(min, lowest, now))
                rises.append(max(used - low for used, low in zip(now, lowest)))

        watcher = threading.Thread(target=watch, daemon=True)
        watcher.start()
        order = os.environ.get("CAIRN_REMOVAL_ORDER", "120")
        for name in order:
            snapshot("rm", top, name)
            wait_until(lambda: not json.loads(snapshot("ls", top, "--json"))["removing"], 60, name)

        def are_merged():
            assert {name: sha256(c.mounts[1] / "top" / name) for name in digests} == digests
            run("find", c.mounts[1] / "top", "-type", "f", "-exec", "dd", "if={}", "iflag=nocache",
                "count=0", ";")
            return all(map(is_merged, top.iterdir()))

        wait_until(are_merged, 300, "the layers to be merged")
        wait_until(lambda: stored_mib(c) - empty - ballast < control * 1.02, 60, "the space")
        done.set()
        watcher.join()
        print(f"  order {order}: a disk rose by {max(rises):.1f} MiB; the files end at "
              f"{stored_mib(c) - empty - ballast:.1f} MiB, and at {control:.1f} without snapshots")
        assert max(rises) <= FOLD_MIB + INDEX_MIB and are_merged()
        c.cairn("fsck")


def holes_over_a_snapshot_take_no_space_after_a_repair():
    with cluster(chunkservers=3, copies=3, meta=1) as c:
        top = c.mount / "top"
        top.mkdir()
        fill(top / "image", 24)
        snapshot("create", top, "whole")
        c.stop("chunk", 1)
        run("fallocate", "-p", "-o", MIB, "-l", 22 * MIB, top / "image")
        write_at(top / "image", 5 * MIB, os.urandom(MIB))
        run("fallocate", "-l", 4 * MIB, c.mount / "reserved")
        snapshot("create", top, "trimmed")
        digest = sha256(top / "image")
        c.start("chunk", 1)
        c.wait_healthy()
        assert 24 + 1 + 4 <= stored_mib(c) < 24 + 1 + 4 + 2, stored_mib(c)
        c.cairn("scrub", "start", "--wait")
        assert sha256(top / "image") == digest

        write_at(top / "image", 6 * MIB, os.urandom(10 * MIB))
        run(CAIRN, "sync", c.mount)
        assert " 0 B" in snapshot("rm", top, "trimmed", "--dry-run"), "holes free nothing"


def appended_chunks_are_not_copied_and_unseen_blocks_are_freed():
    with cluster(mounts=2, **SMALL) as c:
        top, empty = c.mount / "deep/top", stored_mib(c)
        top.mkdir(parents=True)
        fill(top / "log", 16)
        fill(top / "image", 8)
        fill(c.mount / "one", 8)
        run(CAIRN, "clone", c.mount / "one", c.mount / "two")
        snapshot("create", top, "early")
        before = {path.stat().st_ino for path in c.chunk_files(1)}
        write_at(top / "log", 16 * MIB, os.urandom(4 * MIB))
        appended, = (os.open(path, os.O_RDONLY) for path in c.chunk_files(1)
                     if path.stat().st_ino not in before)
        run("fallocate", "-p", "-o", MIB, "-l", 6 * MIB, top / "image")
        assert (top / "image").stat().st_blocks * 512 == 2 * MIB and stored_mib(c) - empty < 37
        write_at(c.mount / "one", 0, os.urandom(6 * MIB))
        write_at(c.mount / "two", 2 * MIB, os.urandom(6 * MIB))
        files = ["deep/top/log", "deep/top/image", "one", "two"]
        digests = [sha256(c.mount / name) for name in files]

        def held_by_snapshots():
            found, = json.loads(snapshot("ls", "--all", c.mount, "--json"))["directories"]
            return found["path"], found.get("stored_bytes")

        wait_until(lambda: held_by_snapshots() == (str(top), str(6 * MIB)), 60, "the measurement")
        assert "6.0 MiB are held only by snapshots" in c.cairn("df").stdout
        c.kill("chunk", 1)
        killed = time.monotonic()
        (c.mount / "change").mkdir()
        age = 'cairn_task_last_run_age_seconds{task="snapshot-space"}'
        wait_until(lambda: time.monotonic() - killed > metrics(origins(c)["meta1"])[age], 60,
                   "a measurement without the disk")
        assert held_by_snapshots() == (str(top), str(6 * MIB))
        c.start("chunk", 1)
        snapshot("rm", top, "early")
        wait_until(lambda: is_merged(top / "log") and stored_mib(c) - empty < 20 + 2 + 16 + 1
                   and os.fstat(appended).st_nlink < 2, 120, "the space")
        assert os.fstat(appended).st_nlink == 1, "the appended chunk was copied"
        assert [sha256(c.mounts[1] / name) for name in files] == digests
        c.cairn("fsck")


def the_trash_purges_what_frees_space_from_whoever_holds_most():
    with cluster(**SMALL) as c:
        c.give_disks(250)
        top = c.mount / "top"
        top.mkdir()
        for name in ("top/pinned", "top/grown", "thesis"):
            fill(c.mount / name, 8)
        os.chown(c.mount / "thesis", USER, USER)
        snapshot("create", top, "stays")
        snapshot("create", c.mount, "goes")
        run("rm", top / "pinned", c.mount / "thesis")
        snapshot("rm", c.mount, "goes")
        wait_until(lambda: held(c)["stored_bytes"] == 8 * MIB, 60, "the thesis to count")
        write_at(top / "grown", 8 * MIB, b"more")
        run("rm", top / "grown")
        for step in range(20):
            fill(c.mount / f"step{step}", 16)
            (c.mount / f"step{step}").unlink()
        left = listed(c.mount)
        assert {"thesis", "top/pinned", "top/grown", "step19"} <= set(left), left
        assert "step0" not in left, left

        # With nothing left to free, a writer gets ENOSPC and does not wait for the trash.
        full = run("dd", "if=/dev/zero", f"of={c.mount}/all", "bs=1M", "conv=fsync", check=False)
        assert "No space left" in full.stderr and listed(c.mount) == ["top/pinned"], full
        assert "TRASH_PURGED_EARLY" in c.health_codes()


def a_dead_host_stops_only_the_trees_that_need_it():
    with cluster(meta=1) as c:
        home, scratch = c.mount / "home", c.mount / "scratch"
        (home / "old").mkdir(parents=True)
        scratch.mkdir()
        c.cairn("layout", "set", scratch, "--copies", 1, "--chunk-size", "1M")
        fill(scratch / "spread", 32)
        fill(home / "old/file", 1)
        run(CAIRN, "sync", c.mount)
        c.kill("chunk", 3)
        fill(home / "new", 1)
        snapshot("create", home, "hourly")
        run(CAIRN, "clone", home / "new", home / "clone")
        run("rm", "-r", home / "old")
        trash("restore", home / "old")
        assert "may have unsynced writes" in cairn("snapshot", "create", scratch).stderr

        dead, = (each["server"] for each in c.status()["chunkservers"] if not each["up"])
        groups = re.search(r"give-up (\d+)", c.cairn("server", "remove", dead, check=False).stderr)
        c.cairn("server", "remove", dead, "--give-up", groups[1])
        assert "LOST" in c.health_codes()
        run("rm", "-r", scratch)
        restored = run(CAIRN, "trash", "restore", scratch, check=False)
        assert restored.returncode == 7 and "including spread," in restored.stderr, restored
        run("rm", "-r", scratch)
        assert "(in the trash)" in c.cairn("pool", "rm", 2, check=False).stderr
        c.empty_trash()
        wait_until(lambda: "LOST" not in c.health_codes(), 60, "LOST to end")
        wait_until(lambda: c.cairn("pool", "rm", 2, check=False).returncode == 0, 60, "the removal")
        assert len(c.status()["pools"]) == 1
        scratch.mkdir()
        c.cairn("layout", "set", scratch, "--copies", 1)
        assert fits(scratch, 2) and len(c.status()["pools"]) == 2


def an_unaligned_hole_frees_space_on_a_full_disk():
    with cluster(**SMALL) as c:
        c.give_disks(200)
        image = c.mount / "image"
        write_at(c.mount / "base", 0, os.urandom(32 * MIB))
        run(CAIRN, "clone", c.mount / "base", image)
        write_at(image, 4 * MIB, os.urandom(24 * MIB))
        before = image.read_bytes()
        full = run("dd", "if=/dev/zero", f"of={c.mount}/all", "bs=1M", "conv=fsync", check=False)
        assert "No space left" in full.stderr, full
        run("fallocate", "-p", "-o", 100, "-l", 30 * MIB, image)
        assert image.read_bytes() == before[:100] + bytes(30 * MIB) + before[30 * MIB + 100:]


def a_write_right_after_a_removal_gets_the_space():
    with cluster(**SMALL) as c:
        c.give_disks(200)
        full = run("dd", "if=/dev/zero", f"of={c.mount}/all", "bs=1M", "conv=fsync", check=False)
        assert "No space left" in full.stderr, full
        (c.mount / "all").unlink()
        write_at(c.mount / "new", 0, bytes(8 * MIB))


def a_write_right_after_a_truncation_gets_the_space():
    with cluster(meta=1) as c:
        c.give_disks(250)
        paths = [c.mount / str(number) for number in range(4)]
        for path in paths:
            write_at(path, 0, b"x" * (20 * MIB))
        for path in paths:
            full = run("dd", "if=/dev/zero", f"of={path}.all", "bs=1M", "conv=fsync", check=False)
            assert "No space left" in full.stderr, full
            run("dd", "if=/dev/zero", f"of={path}", "bs=1M", "count=2", "conv=fsync")


def a_write_right_after_snapshot_rm_gets_the_space():
    for change in (os.unlink, lambda path: write_at(path, 0, b"y" * (40 * MIB))):
        with cluster(**SMALL) as c:
            c.give_disks(200)
            write_at(c.mount / "old", 0, b"x" * (48 * MIB))
            snapshot("create", c.mount, "one")
            change(c.mount / "old")
            full = run("dd", "if=/dev/zero", f"of={c.mount}/f", "bs=1M", "conv=fsync", check=False)
            assert "No space left" in full.stderr, full
            dry_run = json.loads(snapshot("rm", c.mount, "one", "--dry-run", "--json"))
            assert 40 * MIB <= int(dry_run["freed_bytes"]) <= 48 * MIB, dry_run
            snapshot("rm", c.mount, "one")
            write_at(c.mount / "new", 0, bytes(8 * MIB))


def small_mapped_files_under_a_snapshot_use_the_reserve():
    """SQLite overwrites committed transactions if the mapped index of its log loses changes."""
    with cluster(**SMALL) as c:
        c.give_disks(200)
        # A child that started later would write the pages back when it closes the descriptor.
        script = f"""cd {c.mount}; read _; sync db-shm; {CAIRN} snapshot create . one >&2; echo
                     read _; dd if=/dev/zero of=all bs=1M conv=fsync; echo; sync db-shm"""
        with subprocess.Popen(["sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, bufsize=0) as other:
            database = sqlite3.connect(c.mount / "db", isolation_level=None)
            database.executescript("pragma journal_mode=wal; create table t(x)")
            inserts = "insert into t select randomblob(500);" * 20
            for _ in range(2):
                database.executescript(inserts)
                other.stdin.write(b"\n")
                other.stdout.readline()
            assert other.wait(30) == 0
            assert database.execute("select count(*) from t").fetchall() == [(40,)]
            (c.mount / "all").unlink()
        database.executescript(inserts)
        database.close()
        assert run("sqlite3", c.mount / "db", "select count(*) from t").stdout == "60\n"


def a_mapped_file_that_leaves_its_inode_uses_the_reserve():
    with cluster(mounts=2, **SMALL) as c:
        c.give_disks(200)
        path, remote = (mount / "state" for mount in c.mounts)
        run("dd", "if=/dev/zero", f"of={c.mount}/all", "bs=1M", "conv=fsync", check=False)
        write_at(remote, 0, b"x" * 4096)
        with open(remote, "ab") as other:
            grown = subprocess.run(["dd", "if=/dev/zero", "bs=90000", "count=1", "conv=fsync"],
                                   stdout=other, stderr=subprocess.PIPE, check=False)
            assert b"No space left" in grown.stderr, grown
            with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as pages:
                pages[:3] = b"new"
                pages.flush()
        assert remote.read_bytes() == b"new" + b"x" * 4093


def mapped_zeros_that_a_merge_has_freed_use_the_reserve():
    """SQLite clears the mapped index of its log at a checkpoint."""
    with cluster(mounts=2, **SMALL) as c:
        c.give_disks(200)
        path, remote = (mount / "index" for mount in c.mounts)
        write_at(path, 0, b"x" * MIB)
        snapshot("create", c.mount, "one")
        write_at(path, 0, bytes(MIB))
        snapshot("rm", c.mount, "one")
        wait_until(lambda: not json.loads(run(CAIRN, "where", path, "--json").stdout).get("layers"),
                   60, "the file to have no layers")
        run("dd", "if=/dev/zero", f"of={c.mount}/all", "bs=1M", "conv=fsync", check=False)
        with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as pages:
            pages[-3:] = b"new"
            pages.flush()
        assert remote.read_bytes() == bytes(MIB - 3) + b"new"


def other_mapped_pages_wait_for_space_and_block_no_restore_forever():
    with cluster(mounts=2, **SMALL) as c:
        c.give_disks(200)
        top, remote = (mount / "top" for mount in c.mounts)
        top.mkdir()
        write_at(top / "array", 0, b"x" * (4 * MIB))
        snapshot("create", c.mount, "one")
        run("dd", "if=/dev/zero", f"of={c.mounts[1]}/all", "bs=1M", "conv=fsync", check=False)
        with subprocess.Popen([sys.executable, "-c", STORE, top / "array"],
                              stdout=subprocess.PIPE) as writer:
            writer.stdout.readline()
            refused = cairn("snapshot", "restore", remote, "one", "--replace")
            assert refused.returncode != 0 and "cannot flush its writes" in refused.stderr, refused
            (remote / "other").mkdir()
            (c.mounts[1] / "all").unlink()
        assert (remote / "array").read_bytes().endswith(b"xnew")


def removing_a_snapshot_frees_space_while_its_writer_waits_for_that():
    with cluster(mounts=2, **SMALL) as c:
        c.give_disks(200)
        image, remote = (mount / "image" for mount in c.mounts)
        write_at(image, 0, b"x" * (48 * MIB))
        snapshot("create", c.mount, "one")
        write_at(image, 0, b"y" * (40 * MIB))
        run("dd", "if=/dev/zero", f"of={c.mounts[1]}/all", "bs=1M", "conv=fsync", check=False)
        with subprocess.Popen([sys.executable, "-c", STORE, image],
                              stdout=subprocess.PIPE) as writer:
            writer.stdout.readline()
            snapshot("rm", c.mounts[1], "one")
            try:
                assert writer.wait(60) == 0
            finally:
                (c.mounts[1] / "all").unlink()
        wait_until(lambda: is_merged(remote), 60, "the layers to be merged")
        assert remote.read_bytes() == b"y" * (40 * MIB) + b"x" * (8 * MIB - 3) + b"new"
        c.cairn("fsck")


def a_busy_trash_does_not_delay_the_space_of_a_removed_snapshot():
    with cluster(mounts=2, **SMALL) as c:
        c.give_disks(200)
        top, remote = c.mount / "top", c.mounts[1]
        top.mkdir()
        small = [remote / str(number) for number in range(100)]
        for path in small:
            write_at(path, 0, bytes(5000))
        write_at(top / "image", 0, b"x" * (48 * MIB))
        snapshot("create", top, "one")
        write_at(top / "image", 0, b"y" * (40 * MIB))
        run("dd", "if=/dev/zero", f"of={remote}/all", "bs=1M", "conv=fsync", check=False)
        script = "until dd </dev/zero of=image bs=1M seek=40 count=8 conv=notrunc,fsync; do :; done"
        with subprocess.Popen(["sh", "-c", script], cwd=top, stderr=subprocess.DEVNULL) as writer:
            try:
                while small and writer.poll() is None:
                    small.pop().unlink()
                    if len(small) == 90:
                        snapshot("rm", remote / "top", "one")
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        writer.wait(0.4)  # Paces the removals.
                assert writer.poll() == 0, "the writer still waits for space"
            finally:
                (remote / "all").unlink()
        assert (remote / "top/image").read_bytes() == b"y" * (40 * MIB) + bytes(8 * MIB)


def missed_snapshots_and_full_quotas_raise_events():
    with cluster(**SMALL) as c:
        c.give_disks(200)
        top = c.mount / "top"
        top.mkdir()
        c.cairn("quota", "set", top, "--bytes", "2M")
        fill(top / "file", 2)
        run("dd", "if=/dev/zero", f"of={c.mount}/all", "bs=1M", "conv=fsync", check=False)
        snapshot("schedule", top, "--every", "1s", "--keep", "2s")
        for code in ("QUOTA_FULL", "SNAPSHOT_MISSED"):
            wait_until(lambda: code in c.cairn("events").stdout, 30, code)
        events = c.cairn("events").stdout
        assert events.count("QUOTA_FULL") == 1 and events.count("/top") == 2, events


def a_schedule_under_a_later_quota_says_that_it_only_prunes():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        top = c.mount / "top"
        top.mkdir()
        os.chown(top, USER, USER)
        schedule = f"cairn snapshot schedule {top} --every 1h --keep"
        first = as_user(USER, schedule, "24h")
        assert (first.returncode, first.stderr) == (0, ""), first
        c.cairn("quota", "set", top, "--bytes", "2M")
        shorter = as_user(USER, schedule, "2h")
        assert shorter.returncode == 0 and "takes no snapshots" in shorter.stderr, shorter


def an_overwrite_that_gets_enospc_is_not_a_lost_write():
    with cluster(**SMALL) as c:
        c.give_disks(200)
        write_at(c.mount / "image", 0, b"x" * (8 * MIB))
        run(CAIRN, "snapshot", "create", c.mount, "before")
        for name in ("all", "image"):
            run(CAIRN, "sync", c.mount, check=False)  # Reports what the first dd had buffered.
            full = run("dd", "if=/dev/urandom", f"of={c.mount / name}", "bs=1M", "conv=notrunc",
                       check=False)
            assert "No space left" in full.stderr, full
        run(CAIRN, "sync", c.mount)


def changes_that_time_out_behind_mapped_pages_block_nothing_and_never_run():
    with cluster(mounts=2, **SMALL) as c, contextlib.ExitStack() as writers:
        c.give_disks(200)
        changes = {"a": ["rm"], "b": ["cp", "/etc/passwd"], "c": ["truncate", "-s0"]}
        for name in changes:
            (c.mount / name).mkdir()
            write_at(c.mount / name / "array", 0, b"x" * (4 * MIB))
        snapshot("create", c.mount, "one")
        run("dd", "if=/dev/zero", f"of={c.mounts[1]}/all", "bs=1M", "conv=fsync", check=False)
        for name in changes:
            writers.enter_context(subprocess.Popen(
                [sys.executable, "-c", STORE, c.mount / name / "array"],
                stdout=subprocess.PIPE)).stdout.readline()
        running = [subprocess.Popen([*words, c.mounts[1] / name / "array"])
                   for name, words in changes.items()]
        assert [each.wait() for each in running] == [1, 1, 1]
        run("mkdir", c.mount / "a/other", timeout=20)
        (c.mounts[1] / "all").unlink()
        for name in changes:
            assert (c.mounts[1] / name / "array").read_bytes().endswith(b"xnew"), name


if __name__ == "__main__":
    main(changes_that_time_out_behind_mapped_pages_block_nothing_and_never_run,
         an_overwrite_that_gets_enospc_is_not_a_lost_write,
         removing_snapshots_at_90_percent_needs_bounded_space,
         appended_chunks_are_not_copied_and_unseen_blocks_are_freed,
         the_trash_purges_what_frees_space_from_whoever_holds_most,
         a_dead_host_stops_only_the_trees_that_need_it,
         an_unaligned_hole_frees_space_on_a_full_disk,
         holes_over_a_snapshot_take_no_space_after_a_repair,
         a_write_right_after_a_removal_gets_the_space,
         a_write_right_after_a_truncation_gets_the_space,
         a_write_right_after_snapshot_rm_gets_the_space,
         small_mapped_files_under_a_snapshot_use_the_reserve,
         a_mapped_file_that_leaves_its_inode_uses_the_reserve,
         mapped_zeros_that_a_merge_has_freed_use_the_reserve,
         other_mapped_pages_wait_for_space_and_block_no_restore_forever,
         removing_a_snapshot_frees_space_while_its_writer_waits_for_that,
         a_busy_trash_does_not_delay_the_space_of_a_removed_snapshot,
         missed_snapshots_and_full_quotas_raise_events,
         a_schedule_under_a_later_quota_says_that_it_only_prunes)
