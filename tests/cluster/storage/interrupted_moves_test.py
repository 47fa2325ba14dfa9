"""Metadata backups from the middle of a move or a merge, whose cursor is above 0 (rule E10)."""

import concurrent.futures
import contextlib
import json
import os
import re
import threading

from files.layout_test import MIB, where, write
from hand_made import hand_made_cluster, mount_processes
from harness import binaries, kill_outright, main, run, scaled, sha256, wait_until
from recovery import backup_test
from storage.erasure_coding_test import (apply, assert_digests, coded_directory, is_coded, user,
                                         write_odd_files)

CHUNKS = scaled(96, 256)  # Of 1 MiB each.
PARTS = 6


def stored_chunks(c, layer):
    """Returns the indices of the layer's chunks of which some disk has a replica or a part."""
    files_per_chunk = PARTS if layer >> 44 else 1
    return {int(path.name.split("-")[1], 16) // files_per_chunk
            for number in c.chunks for path in c.chunk_files(number)
            if path.name.startswith(f"{layer:016x}-")}


@contextlib.contextmanager
def slow_moves(c):
    """The throttle applies only under client load. These writes change no byte."""
    def keep_busy():
        with open(c.mount / "busy", "r+b", buffering=0) as file:
            block = file.read(4096)
            while not stop.wait(0.05):
                os.pwrite(file.fileno(), block, 0)
                os.fsync(file)

    stop = threading.Event()
    c.cairn("repair", "throttle", "2M")
    with concurrent.futures.ThreadPoolExecutor(1) as threads:
        load = threads.submit(keep_busy)
        try:
            yield
        finally:
            stop.set()
        load.result()


class Move:
    """The move of a file's lowest layer, with any above it, into a new coded layer."""

    def __init__(self, c, source):
        self.c, self.source, self.target = c, source, source + (1 << 44)

    def advance_and_pause(self):
        """The source loses a chunk only after the committed cursor has passed it."""
        stored = len(stored_chunks(self.c, self.target))
        left = len(stored_chunks(self.c, self.source))
        self.c.cairn("layout", "resume")
        wait_until(lambda: len(stored_chunks(self.c, self.target)) >= stored + 16, 90,
                   "the new layer to grow", backs_off=False)
        self.c.cairn("layout", "pause")
        wait_until(lambda: len(stored_chunks(self.c, self.source)) < left, 60,
                   "the cursor to release chunks")

    def assert_is_midway(self):
        source, target = (stored_chunks(self.c, layer) for layer in (self.source, self.target))
        print(f"of {CHUNKS} chunks, {len(source)} are in the source and {len(target)} are moved")
        assert 0 not in source and CHUNKS - 1 not in target


def begin_move(c, cold):
    write(cold / "large", CHUNKS * MIB)
    user("snapshot", "create", cold, "old")
    backup_test.write_at(cold / "dense", MIB, os.urandom(2 * MIB))
    move = Move(c, int(where(c, cold / "large")["attributes"]["inode"]))
    with slow_moves(c):
        c.cairn("layout", "apply", cold, "--less-safe")
        move.advance_and_pause()
    return move


def begin_merge(c, cold):
    """A fifth of each chunk is overwritten, so the two coded layers are merged."""
    write(cold / "large", CHUNKS * MIB)
    apply(c, cold)
    move = Move(c, int(where(c, cold / "large")["layers"][0]))
    for index in range(CHUNKS):
        backup_test.write_at(cold / "large", index * MIB + index * 1000, os.urandom(MIB // 5))
    os.truncate(cold / "large", CHUNKS * MIB - 12345)
    with slow_moves(c):
        c.cairn("layout", "apply", cold, "--less-safe")
        move.advance_and_pause()
    user("snapshot", "create", cold, "old")
    return move


def finish(c, move):
    c.cairn("layout", "resume")
    wait_until(lambda: move.source not in map(int, where(c, c.mount / "cold/large")["layers"]) and
               not stored_chunks(c, move.source), 120, "the source to be removed")
    run("umount", c.mount)


def go_on_a_little(c, move):
    with slow_moves(c):
        move.advance_and_pause()
    move.assert_is_midway()
    run("umount", c.mount)


def go_on_and_kill_everything(c, move):
    with slow_moves(c):
        move.advance_and_pause()
        stored = len(stored_chunks(c, move.target))
        c.cairn("layout", "resume")
        wait_until(lambda: len(stored_chunks(c, move.target)) >= stored + 8, 60,
                   "chunks to be on their way", backs_off=False)
    c.kill_all_servers()
    for pid in mount_processes(c.directory):
        kill_outright(pid)
    move.assert_is_midway()


def restore(c, saved):
    """Returns a new mount. No file of /cold may be listed as more than unverified."""
    backup_test.swap_metaservers(c, "old")
    backup_test.restart_chunkservers(c, list(c.chunks))
    restored = run(binaries() / "cairn", "meta", "backup", "restore", saved, "--meta",
                   f"{c.frames[1]}/{c.grpc[1].split(':')[1]}", "--tls-dir", c.directory / "tls",
                   check=False)
    affected = re.findall(r"^\d+ +\d+ +(\d+) +(\d+) +(\d+) +\d+ +/cold/", restored.stdout,
                          re.MULTILINE)
    assert set(affected) == {("0", "0", "0")}, restored
    accept = re.search(r"--accept (\d+)", restored.stdout)
    backup_test.backup(c, "confirm", *(("--accept", accept[1]) if accept else ()))
    return backup_test.mount_again(c)


def assert_no_orphan(c):
    findings = json.loads(c.cairn("fsck", "--json").stdout)["findings"]
    assert not findings, findings


def restore_midway(begin, go_on):
    with hand_made_cluster(metaservers=1, chunkservers=3, copies=3) as c:
        write(c.mount / "busy", MIB)
        cold = coded_directory(c, chunk_size="1M")
        write_odd_files(cold)
        move = begin(c, cold)
        digests = {path.relative_to(c.mount): sha256(path)
                   for path in (*cold.iterdir(), *cold.glob(".snapshots/old/*"))}
        backup_test.backup(c, "save", c.root / "saved")
        move.assert_is_midway()
        go_on(c, move)

        mount = restore(c, c.root / "saved")
        digests = {mount / path: digest for path, digest in digests.items()}
        assert_digests(digests)
        c.wait_healthy(ignore=("LAYOUT_STUCK",))  # The backup has recorded the pause.
        assert_no_orphan(c)
        c.cairn("layout", "resume")
        apply(c, mount / "cold")
        assert is_coded(c, mount / "cold/large")
        assert_digests(digests)
        c.wait_healthy()
        assert_no_orphan(c)
        c.kill("chunk", 1)  # Every chunk has all its parts.
        assert_digests(digests)


def a_move_ends_after_the_backup():
    restore_midway(begin_move, finish)


def a_move_is_killed_after_the_backup():
    restore_midway(begin_move, go_on_and_kill_everything)


def a_merge_ends_after_the_backup():
    restore_midway(begin_merge, finish)


def a_merge_goes_on_a_little_after_the_backup():
    restore_midway(begin_merge, go_on_a_little)


def a_merge_is_killed_after_the_backup():
    restore_midway(begin_merge, go_on_and_kill_everything)


if __name__ == "__main__":
    main(a_move_ends_after_the_backup, a_move_is_killed_after_the_backup,
         a_merge_ends_after_the_backup, a_merge_goes_on_a_little_after_the_backup,
         a_merge_is_killed_after_the_backup)
