"""The room of snapshots comes back, and their bytes outlast what the bytes of files outlast.

CAIRN_CHUNKS sets how many chunks are overwritten, and CAIRN_FILES how many files go at once. The
case with full disks needs root.
"""

import contextlib
import errno
import json
import os
import pathlib
import random
import time

from accounting.books_test import CAIRN, SMALL
from hand_made import hand_made_cluster
from harness import cluster, main, run, scaled, wait_until
from recovery.backup_test import (backup, errno_of_reading, mount_again, restart_chunkservers,
                                  restore, swap_metaservers, write_at)
from replication.repair_test import server_id, wait_whole
from replication.scrub_test import flip
from snapshots.snapshot_test import describe, snapshot, take
from storage.full_test import fill, write_synced

BLOCK = 4096
MIB = 1 << 20
CHUNKS = scaled(200, 1000, "CAIRN_CHUNKS")
FILES = scaled(2000, 20000, "CAIRN_FILES")


def make_top(c):
    top = c.mount / "top"
    top.mkdir()
    c.cairn("layout", "set", top, "--chunk-size", "1M")
    # The cases count the blocks that only snapshots hold.
    run(CAIRN, "trash", "set", top, "--keep", "off")
    return top


def written_blocks(path):
    """Returns the offsets of the blocks that a chunk's file has. It may go meanwhile."""
    offsets = []
    try:
        with open(path, "rb") as file:
            end = 0
            while True:
                begin = os.lseek(file.fileno(), end, os.SEEK_DATA)
                end = os.lseek(file.fileno(), begin, os.SEEK_HOLE)
                offsets += range(begin, end, BLOCK)
    except OSError as problem:
        assert problem.errno in (errno.ENXIO, errno.ENOENT), problem
    return offsets


def room(c, number=1):
    """Returns how many chunks one chunkserver has, and their bytes."""
    files = c.chunk_files(number)
    return len(files), BLOCK * sum(len(written_blocks(path)) for path in files)


def rows(c):
    return int(json.loads(backup(c, "save", c.root / "counted", "--json").stdout)["rows"])


def assert_sound(c):
    report = json.loads(c.cairn("fsck", "--json", check=False).stdout)
    assert not [found for found in report["findings"] if found["code"] != "SURPLUS"], report


def remove_as_foretold(c, top, name, seconds=40):
    """Returns the bytes and the files that the dry run has named."""
    told = json.loads(snapshot("rm", top, name, "--dry-run", "--json").stdout)
    left = room(c)[1] - int(told["freed_bytes"])
    snapshot("rm", top, name)
    wait_until(lambda: room(c)[1] == left, seconds, f"{told} to be freed")
    return int(told["freed_bytes"]), int(told["freed_files"])


def removing_snapshots_frees_what_the_dry_run_says():
    with cluster(**SMALL) as c:
        top = make_top(c)
        data = os.urandom(2 * MIB)
        write_at(top / "file", 0, data)
        take(top, "one")
        write_at(top / "file", BLOCK, bytes(3 * BLOCK))
        kept = take(top, "two")
        (top / "file").unlink()
        assert remove_as_foretold(c, top, "one") == (3 * BLOCK, 1)
        assert (kept / "file").read_bytes() == data[:BLOCK] + bytes(3 * BLOCK) + data[4 * BLOCK:]
        assert_sound(c)


def make_files(top):
    for number in range(30):
        write_at(top / f"file{number}", 0, os.urandom(2 * MIB + BLOCK if number < 8 else 5 * BLOCK))


def change_files(top, number):
    """Overwrites, cuts, appends to and removes some of the files, and others each time."""
    for other in range(3, 30, 2):
        write_at(top / f"file{other}", number * BLOCK + 1, os.urandom(BLOCK))
    os.truncate(top / f"file{2 * number}", MIB + BLOCK)
    write_at(top / "file1", (top / "file1").stat().st_size, os.urandom(MIB))
    (top / f"file{10 + 2 * number}").unlink()


def make_history(top):
    """Returns what each of three snapshots shows, and the directory itself."""
    make_files(top)
    shown = {}
    for number in range(3):
        shown[f".snapshots/{number}"] = describe(top)
        take(top, str(number))
        change_files(top, number)
    return shown | {".": describe(top)}


def assert_shown(c, shown):
    """Reads through a new mount, which has nothing in its cache."""
    mount = mount_again(c)
    for name, files in shown.items():
        found = describe(mount / "top" / name)
        assert found == files, (name, [path for path in files if found.get(path) != files[path]])
    run("umount", mount)


def room_and_rows_return(kills_leader):
    with cluster() as c:
        top = make_top(c)
        make_files(top)
        os.listdir(top)  # As in make_history. Removing listed files costs the rows of a deletion.
        for number in range(3):
            change_files(top, number)
        time.sleep(2)  # Nothing tells when the chunks of removed files have gone.
        plain_room, plain_rows = room(c), rows(c)
        for path in top.iterdir():
            path.unlink()
        wait_until(lambda: room(c) == (0, 0), 30, "the files to go")

        shown = make_history(top)
        assert room(c)[1] > plain_room[1]
        with open(top / "file3", "r+b", buffering=0) as held:
            held.write(shown["."]["file3"][1][:BLOCK])
            os.fsync(held.fileno())
            began = time.monotonic()
            for number in (1, 0, 2):
                snapshot("rm", top, number)
            for _ in range(3 if kills_leader else 0):
                time.sleep(random.uniform(1, 5))
                leader = c.leader()
                c.kill("meta", leader)
                c.start("meta", leader)

            def is_flat():
                assert_sound(c)
                return all(room(c, number) == plain_room for number in (1, 2, 3)) and not any(
                    json.loads(c.cairn("where", path, "--json").stdout).get("layers", [])[1:]
                    for path in top.iterdir())
            if kills_leader:
                c.leader()
            wait_until(is_flat, 90, f"the room to be {plain_room} again")
            print(f"     the room is back after {time.monotonic() - began:.0f} s")
            held.write(shown["."]["file3"][1][BLOCK:][:BLOCK])
            os.fsync(held.fileno())
        events = 10 if kills_leader else 0  # Each new leader leaves some.
        wait_until(lambda: rows(c) <= plain_rows * 1.01 + events, 30, f"{plain_rows} rows")
        assert_shown(c, {".": shown["."]})


def room_and_rows_return_after_the_last_removal():
    room_and_rows_return(kills_leader=False)


def room_and_rows_return_although_leaders_die():
    room_and_rows_return(kills_leader=True)


def an_overwrite_takes_the_room_of_its_block():
    with cluster(**SMALL) as c:
        top = make_top(c)

        def write_to_each_chunk(length):
            with open(top / "file", "r+b", buffering=0) as file:
                for chunk in range(CHUNKS):
                    os.pwrite(file.fileno(), os.urandom(length), chunk * MIB)
                os.fsync(file.fileno())

        def taken():
            return sum(path.stat().st_blocks * 512 for path in c.chunk_files(1))
        (top / "file").touch()
        write_to_each_chunk(16 * BLOCK)
        before = taken()
        take(top, "one")
        write_to_each_chunk(BLOCK)
        print(f"     {CHUNKS} overwrites take {(taken() - before) / MIB:.2f} MiB")
        assert taken() - before < 10 * MIB * CHUNKS / 1000
        began = time.monotonic()
        assert remove_as_foretold(c, top, "one", 120) == (CHUNKS * BLOCK, 1)
        print(f"     they are folded after {time.monotonic() - began:.0f} s")


def wake_ups(c):
    """Returns how often the threads of the collector and the mover have gone to sleep."""
    tasks = pathlib.Path(f"/proc/{c.pid('meta1')}/task").glob("*/status")
    return {lines[0]: line for lines in (task.read_text().splitlines() for task in tasks)
            for line in lines if "layer-" in lines[0] and line.startswith("voluntary")}


def await_sleep_of_collector(c):
    def sleeps():
        before = wake_ups(c)
        time.sleep(5)  # Every wait of a collector with work is shorter.
        return wake_ups(c) == before
    wait_until(sleeps, 30, "the collector to sleep")


def many_files_go_at_once_and_the_collector_then_sleeps():
    with cluster(**SMALL) as c:
        top = make_top(c)
        await_sleep_of_collector(c)  # Its first round may not have ended yet.
        idle = wake_ups(c)
        for number in range(FILES):
            (top / str(number)).write_bytes(bytes(5 * BLOCK))
        assert len(idle) == 4 and wake_ups(c) == idle, (idle, wake_ups(c))
        take(top, "one")
        for number in range(FILES):
            if number % 10 == 0:
                write_at(top / str(number), 0, b"new")
            else:
                (top / str(number)).unlink()
        left = len(os.listdir(top))
        told = json.loads(snapshot("rm", top, "one", "--dry-run", "--json").stdout)
        assert int(told["freed_bytes"]) == (5 * (FILES - left) + left) * BLOCK, told
        began = time.monotonic()
        snapshot("rm", top, "one")
        wait_until(lambda: len(c.chunk_files(1)) <= 2 * left, 30 + FILES / 500, "the purge")
        print(f"     {FILES - left} files are purged after {time.monotonic() - began:.0f} s")
        wait_until(lambda: room(c) == (left, 5 * left * BLOCK), 60 + FILES / 500, "the folds")
        print(f"     {left} files are folded after {time.monotonic() - began:.0f} s")
        await_sleep_of_collector(c)
        assert_sound(c)


def a_file_that_is_written_without_a_pause_gives_its_room_back():
    with cluster(**SMALL) as c:
        top = make_top(c)
        write_at(top / "file", 0, os.urandom(4 * MIB))
        take(top, "one")
        data = bytearray(os.urandom(4 * MIB))
        write_at(top / "file", 0, data)
        snapshot("rm", top, "one")
        with open(top / "file", "r+b", buffering=0) as file:
            def write_and_look():
                offset = random.randrange(64 * BLOCK)
                data[offset:offset + 100] = os.urandom(100)
                os.pwrite(file.fileno(), data[offset:offset + 100], offset)
                return room(c)[1] < 5 * MIB
            wait_until(write_and_look, 100, "the hidden blocks to go", backs_off=False)
            os.fsync(file.fileno())
        assert (mount_again(c) / "top/file").read_bytes() == data


def snapshots_outlast_flipped_bits_a_drain_and_the_loss_of_a_disk():
    with cluster(meta=1, chunkservers=4, copies=2) as c:
        shown = make_history(make_top(c))
        for path in c.chunk_files(1):
            for offset in written_blocks(path)[:1]:
                flip(path, offset)
        wait_whole(c, "all replicas to be active")
        c.cairn("scrub", "start", "--wait")
        c.cairn("server", "drain", server_id(c, 2), "--wait")
        c.cairn("fsck", "--repair")
        c.kill("chunk", 3)
        wait_until(lambda: "CHUNKSERVER_DOWN" in c.health_codes(), 30, "the loss to be seen")
        assert_shown(c, shown)
        c.cairn("repair", "now")
        wait_whole(c, "all copies on the other two")
        assert_sound(c)
        c.kill("chunk", 4)
        assert_shown(c, shown)


def damage_is_told_under_the_path_in_the_snapshot():
    with cluster(**SMALL) as c:
        top = make_top(c)
        write_at(top / "file", 0, os.urandom(9 * BLOCK))
        kept = take(top, "one")
        (top / "file").unlink()
        flip(c.chunk_files(1)[0], BLOCK)
        c.cairn("scrub", "start", "--wait", check=False)
        assert errno_of_reading(kept / "file") == errno.EIO
        report = json.loads(c.cairn("fsck", "--json", check=False).stdout)
        path = "/top/.snapshots/one/file"
        assert [(f["code"], f["path"]) for f in report["findings"]] == [("DAMAGED", path)], report
        assert [files["paths"] for files in report["files_at_risk"]] == [[path]], report
        snapshot("rm", top, "one")
        wait_until(lambda: room(c) == (0, 0), 30, "the damaged chunk to go")


def overwrite_and_damage_indexes(c, numbers, damaged):
    """Returns the bytes of `file`. Those chunkservers forget its overwrite, and all of `plain`."""
    top = make_top(c)
    write_at(top / "file", 0, b"a" * 9 * BLOCK)
    os.truncate(top / "file", 20 * BLOCK)
    take(top, "one")
    for step in (c.stop, c.start):  # A start begins a new log of the index.
        for number in numbers:
            step("chunk", number)
    wait_whole(c, "the restarted groups")
    write_at(top / "file", 8 * BLOCK, b"b" * 3 * BLOCK)
    write_at(top / "plain", 0, b"c" * 9 * BLOCK)
    for number in numbers:
        c.stop("chunk", number)
    for number in damaged:
        for log in (c.directory / f"chunk{number}").rglob("index/*.log"):
            os.truncate(log, 0)
    for number in numbers:
        c.start("chunk", number)
    wait_whole(c, "the groups of the damaged disks")
    return b"a" * 8 * BLOCK + b"b" * 3 * BLOCK + bytes(9 * BLOCK)


def shows_a_hole_at(path, offset):
    with open(path, "rb") as file:
        try:
            return os.lseek(file.fileno(), offset, os.SEEK_DATA) != offset
        except OSError as problem:
            assert problem.errno in (errno.ENXIO, errno.EIO), problem
            return problem.errno == errno.ENXIO


def an_overwrite_that_every_index_has_lost_is_an_error_and_not_the_older_bytes():
    for numbers in ([1], [1, 2]):
        with cluster(meta=1, chunkservers=len(numbers), copies=len(numbers)) as c:
            overwrite_and_damage_indexes(c, numbers, damaged=numbers)
            top, old = mount_again(c) / "top", b"a" * 9 * BLOCK + bytes(11 * BLOCK)
            wrong = [f"bytes of {name}" for name in ("file", "plain")
                     if errno_of_reading(top / name) != errno.EIO]
            wrong += [f"hole in {name}" for name, block in (("file", 10), ("plain", 0))
                      if shows_a_hole_at(top / name, block * BLOCK)]
            assert not wrong, wrong
            assert (top / ".snapshots/one/file").read_bytes() == old

            def damaged_paths():
                report = json.loads(c.cairn("fsck", "--json", check=False).stdout)
                return {found["path"] for found in report["findings"] if found["code"] == "DAMAGED"}
            wait_until(lambda: "/top/file" in damaged_paths(), 30, "fsck to name the file")
            for path in list(c.directory.rglob("salvaged/*")):  # The operator accepts the loss.
                path.unlink()
            assert (top / "file").read_bytes() == old
            wait_until(lambda: "/top/file" not in damaged_paths(), 30, "fsck to forget it")


def one_damaged_index_costs_no_overwrite_and_its_salvaged_files_no_read():
    with cluster(meta=1, chunkservers=2, copies=2) as c:
        data = overwrite_and_damage_indexes(c, (1, 2), damaged=[1])
        top = mount_again(c) / "top"
        assert (top / "file").read_bytes() == data
        # The new top gets no first chunk. Each disk in turn has salvaged a file of that name.
        take(top, "two")
        write_at(top / "file", MIB, b"d")
        name = f"{max(path.name[:16] for path in c.chunk_files(2))}-00000000-1"
        for number in (1, 2):
            file = c.chunk_files(number)[0].parents[2] / "salvaged" / name
            c.stop("chunk", number)
            file.parent.mkdir(exist_ok=True)
            file.write_bytes(b"never acknowledged")
            c.start("chunk", number)
            wait_whole(c, "the restarted disk")
            assert (mount_again(c) / "top/file").read_bytes()[:len(data)] == data
            file.unlink()


def a_write_that_only_a_dead_primary_had_does_not_appear_when_that_returns():
    with cluster(meta=1, chunkservers=2, copies=2, min_active=1) as c:
        top, chunks = make_top(c), range(0, 16 * MIB, MIB)  # Each disk leads some of them.
        for at in chunks:
            write_at(top / "file", at, b"a" * 9 * BLOCK)
        take(top, "one")
        write_at(top / "file", 16 * MIB, b"b")
        data, stored = (top / "file").read_bytes(), len(c.chunk_files(1))
        with contextlib.suppress(OSError), open(top / "file", "r+b", buffering=0) as file:
            c.pause("chunk", 2)
            for at in chunks:
                os.pwrite(file.fileno(), b"z" * BLOCK, at)
            wait_until(lambda: len(c.chunk_files(1)) > stored + 1, 5, "writes on the primary")
            for kind, number in (("client", 1), ("chunk", 1), ("chunk", 2)):
                c.kill(kind, number)
        c.start("chunk", 2)
        top = mount_again(c) / "top"
        assert (top / "file").read_bytes() == data
        take(top, "two")
        c.start("chunk", 1)
        wait_whole(c, "the primary to catch up")
        assert (mount_again(c) / "top/.snapshots/two/file").read_bytes() == data


def restore_into(c, file, code):
    """Returns the report of a restore that is confirmed."""
    run("umount", c.mount)
    swap_metaservers(c, "old")
    restart_chunkservers(c, c.chunks)
    report = json.loads(restore(c, file, "--json", code=code).stdout)["check"]
    backup(c, "confirm", "--accept", len(report["affected_files"]))
    return report


def a_restore_brings_snapshots_back_without_what_was_written_later():
    with hand_made_cluster(metaservers=1, chunkservers=2, copies=2) as c:
        top = make_top(c)
        shown = make_history(top)
        backup(c, "save", c.root / "saved")
        take(top, "later")
        write_at(top / "file3", 0, b"later")
        report = restore_into(c, c.root / "saved", code=0)
        assert (report["orphan_chunks"], report["set_aside_copies"]) == ("1", "0"), report
        wait_whole(c, "the restored groups")
        assert_shown(c, shown)
        top = mount_again(c) / "top"
        shown[".snapshots/again"] = shown["."]
        take(top, "again")
        change_files(top, 3)
        wait_until(lambda: c.cairn("fsck", "--repair", check=False).returncode == 0, 60,
                   "the newer layer to be set aside")
        assert_shown(c, shown | {".": describe(top)})


def a_restore_names_what_was_folded_or_removed_since_the_backup():
    with hand_made_cluster(metaservers=1) as c:
        top = make_top(c)
        for name in ("same", "grown", "removed", "replaced"):
            write_at(top / name, 0, os.urandom(MIB))
        write_at(top / "appended", 0, os.urandom(9 * BLOCK))
        take(top, "older")
        (top / "appended").chmod(0o600)
        write_at(top / "replaced", 0, b"second")
        write_at(top / "grown", MIB, os.urandom(MIB))
        take(top, "newer")
        (top / "removed").unlink()
        (top / "replaced").unlink()
        live = describe(top)
        backup(c, "save", c.root / "saved")
        for name in ("newer", "older"):
            snapshot("rm", top, name)
        wait_until(lambda: len({path.name[:16] for path in c.chunk_files(1)}) == 3, 60,
                   "the layers to be folded")
        write_at(top / "appended", 9 * BLOCK, b"later")
        report = restore_into(c, c.root / "saved", code=7)
        listed = {file["path"] for file in report["affected_files"]}
        assert {"/top/.snapshots/older/removed", "/top/.snapshots/older/replaced",
                "/top/.snapshots/newer/replaced", "/top/grown"} <= listed, listed
        assert "/top/same" not in listed
        assert len(listed) == len(report["affected_files"]), report
        top = mount_again(c) / "top"
        assert describe(top) == live
        os.truncate(top / "appended", 10 * BLOCK)
        live["appended"] = (live["appended"][0], live["appended"][1] + bytes(BLOCK))
        assert errno_of_reading(top / ".snapshots/older/removed") == errno.EIO
        for name in ("newer", "older"):
            snapshot("rm", top, name)
        wait_until(lambda: c.cairn("fsck", check=False).returncode == 0, 60, "the losses to go")
        assert_shown(c, {".": live})


def a_clone_survives_a_restore_after_the_removal_of_its_source():
    with hand_made_cluster(metaservers=1, chunkservers=3, copies=3) as c:
        top = make_top(c)
        data = os.urandom(20_000)
        write_at(top / "source", 0, data[:2 * BLOCK])
        c.kill("chunk", 3)  # It keeps a shorter replica.
        write_at(top / "source", 0, data)
        run(CAIRN, "clone", top / "source", top / "clone")
        backup(c, "save", c.root / "saved")
        (top / "source").unlink()
        # Trimming changes no chunk file, so a later merge shows that it is done.
        write_at(top / "witness", 0, data)
        run(CAIRN, "clone", top / "witness", top / "merged")
        write_at(top / "merged", 0, b"changed")
        (top / "witness").unlink()
        wait_until(lambda: len(inodes_with_chunks(c)) == 2, 60, "the layers to be merged")
        restore_into(c, c.root / "saved", code=7)
        assert (mount_again(c) / "top/clone").read_bytes() == data


def inodes_with_chunks(c):
    return {int(path.name.split("-")[0], 16) for path in c.chunk_files(1)}


def a_snapshot_can_be_removed_from_full_disks():
    with cluster(**SMALL) as c:
        c.give_disks(256)
        top = make_top(c)
        for name in ("overwritten", "removed"):
            assert write_synced(top / name, os.urandom(16 * MIB))
        take(top, "one")
        data = os.urandom(16 * MIB)
        write_at(top / "overwritten", 0, data)
        (top / "removed").unlink()
        owners = inodes_with_chunks(c)
        owners |= {(top / "filler" / name).stat().st_ino
                   for name in fill(top / "filler", random.Random(1))}
        wait_until(lambda: inodes_with_chunks(c) <= owners, 30, "the files that did not fit to go")
        assert remove_as_foretold(c, top, "one", 90) == (32 * MIB, 2)
        wait_until(lambda: write_synced(top / "new", bytes(8 * MIB)), 30, "writes to go on")
        assert (mount_again(c) / "top/overwritten").read_bytes() == data
        assert_sound(c)


def a_leader_stops_without_waiting_for_hung_disks():
    with cluster(**SMALL) as c:
        top = make_top(c)
        write_at(top / "file", 0, bytes(MIB))
        take(top, "one")
        write_at(top / "file", 0, b"new")
        c.pause("chunk", 1)
        # The leader asks the disk what the removal would free.
        run("timeout", "1", CAIRN, "snapshot", "rm", top, "one", "--dry-run", check=False)
        began = time.monotonic()
        c.stop("meta", 1)
        assert time.monotonic() - began < 4
        c.resume("chunk", 1)
        c.start("meta", 1)


def a_restore_lists_every_clone_and_the_snapshot_of_an_unchanged_file():
    with hand_made_cluster(metaservers=1) as c:
        top = make_top(c)
        for directory in ("clones", "kept"):
            (top / directory).mkdir()
            write_at(top / directory / "file", 0, os.urandom(2 * BLOCK))
        for number in range(12):
            run(CAIRN, "clone", top / "clones", top / "copy")
            (top / "copy").rename(top / f"clones/{number}")
        take(top / "kept", "one")
        backup(c, "save", c.root / "saved")
        snapshot("rm", top / "kept", "one")
        run("rm", "-r", top / "clones", top / "kept/file")
        wait_until(lambda: not c.chunk_files(1), 60, "the chunks to go")
        report = restore_into(c, c.root / "saved", code=7)
        listed = {file["path"] for file in report["affected_files"]}
        assert {"/top/kept/file", "/top/kept/.snapshots/one/file"} <= listed
        assert len(listed) == 2 ** 12 + 2, len(listed)


if __name__ == "__main__":
    main(removing_snapshots_frees_what_the_dry_run_says,
         room_and_rows_return_after_the_last_removal, room_and_rows_return_although_leaders_die,
         an_overwrite_takes_the_room_of_its_block,
         many_files_go_at_once_and_the_collector_then_sleeps,
         a_file_that_is_written_without_a_pause_gives_its_room_back,
         snapshots_outlast_flipped_bits_a_drain_and_the_loss_of_a_disk,
         damage_is_told_under_the_path_in_the_snapshot,
         an_overwrite_that_every_index_has_lost_is_an_error_and_not_the_older_bytes,
         one_damaged_index_costs_no_overwrite_and_its_salvaged_files_no_read,
         a_write_that_only_a_dead_primary_had_does_not_appear_when_that_returns,
         a_restore_brings_snapshots_back_without_what_was_written_later,
         a_clone_survives_a_restore_after_the_removal_of_its_source,
         a_restore_names_what_was_folded_or_removed_since_the_backup,
         a_snapshot_can_be_removed_from_full_disks,
         a_leader_stops_without_waiting_for_hung_disks,
         a_restore_lists_every_clone_and_the_snapshot_of_an_unchanged_file)
