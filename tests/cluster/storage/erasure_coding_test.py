"""Files that move between pools, and erasure coding (docs/operations/layouts.md)."""

import collections
import errno
import hashlib
import itertools
import os
import random
import re
import sqlite3
import subprocess
import time

from files.classes_test import answer, refuses
from files.layout_test import MIB, where, write
from hand_made import hand_made_cluster
from harness import binaries, cluster, main, run, scaled, sha256, wait_until
from recovery import backup_test
from replication.repair_test import server_id
from replication.scrub_test import flip


def user(*words):
    return run(binaries() / "cairn", *words)


def coded_directory(c, name="cold", after="1d", chunk_size="4M"):
    (c.mount / name).mkdir()
    c.cairn("layout", "set", c.mount / name, "--code", "4+2", "--after", after, "--chunk-size",
            chunk_size, "--less-safe")
    return c.mount / name


def apply(c, path, *layout):
    if layout:
        c.cairn("layout", "set", path, "-R", "--less-safe", *layout)
    c.cairn("layout", "apply", path, "-R", "--less-safe", "--wait", timeout=600)


def uncached(path):
    run("dd", f"if={path}", "iflag=nocache", "count=0", "status=none")
    return sha256(path)


def stored_bytes(c, servers):
    total = 0
    for path in itertools.chain.from_iterable(c.chunk_files(n + 1) for n in range(servers)):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            pass
    return total


def is_coded(c, path):
    return all("part_groups" in chunk and chunk["part_groups"]
               for chunk in where(c, path)["chunks"] if chunk.get("written"))


def identity(path):
    status = path.stat()
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def data_ranges(path):
    ranges = []
    with open(path, "rb") as file:
        end = 0
        while True:
            try:
                start = os.lseek(file.fileno(), end, os.SEEK_DATA)
            except OSError as error:
                assert error.errno == errno.ENXIO
                return ranges
            end = os.lseek(file.fileno(), start, os.SEEK_HOLE)
            ranges.append((start, end))


def write_odd_files(directory):
    """A dense file, a sparse one, and one that was cut within a block."""
    write(directory / "dense", 9 * MIB + 17)
    for offset in (0, 5 * MIB + 4096, 21 * MIB):
        backup_test.write_at(directory / "sparse", offset, os.urandom(300 * 1024))
    write(directory / "cut", 8 * MIB)
    os.truncate(directory / "cut", 5 * MIB + 1234)
    return {path: sha256(path) for path in directory.iterdir()}


def assert_digests(digests):
    assert {path: uncached(path) for path in digests} == digests


def snapshots_and_clones_are_coded_and_nothing_seems_changed():
    size = scaled(48, 2048) * MIB
    with cluster(meta=1, chunkservers=3) as c:
        cold = coded_directory(c, chunk_size="16M")
        write(cold / "file", size)
        for number in range(3):
            user("snapshot", "create", cold, f"s{number}")
            backup_test.write_at(cold / "file", number * size // 4, os.urandom(size // 8))
        for name in ("clone", "removed"):
            user("clone", cold / "file", cold / name)
        (cold / "removed").unlink()
        backup_test.write_at(cold / "sparse", 40 * MIB, os.urandom(MIB))
        user("snapshot", "create", cold, "last")
        files = [*cold.iterdir(), *cold.glob(".snapshots/*/file")]
        before = {path: (sha256(path), identity(path), data_ranges(path)) for path in files}

        refuses(c, 6, "--less-safe", "layout", "apply", cold, "-R")
        assert "4+2" in c.cairn("layout", "apply", cold, "-R", "--dry-run").stdout
        assert not is_coded(c, cold / "file")
        apply(c, cold)
        distinct = size + 3 * (size // 8) + MIB
        wait_until(lambda: not any(path.name.startswith("00000") for number in (1, 2, 3)
                                   for path in c.chunk_files(number)),
                   10, "the disks to delete the files of the removed replicas")
        print(f"stored {100 * stored_bytes(c, 3) / distinct:.1f} % of the distinct blocks")
        assert stored_bytes(c, 3) <= 1.53 * distinct
        assert before == {path: (uncached(path), identity(path), data_ranges(path))
                          for path in files}
        assert user("snapshot", "diff", cold, "last").stdout == ""
        assert is_coded(c, cold / "file") and "4+2" in c.cairn("layout", "status").stdout
        for chunk in where(c, cold / "file")["chunks"]:
            parts = collections.Counter(member["server"] for member in chunk["members"])
            assert sorted(parts.values()) == [2, 2, 2]

        coded = stored_bytes(c, 3)
        backup_test.write_at(cold / "clone", 8192, os.urandom(4096))
        assert stored_bytes(c, 3) - coded <= 3 * 3 * 4096  # Each chunk file has its checksums too.
        assert uncached(cold / "file") == before[cold / "file"][0]
        c.cairn("fsck")

        for name in ("s0", "s1", "s2", "last"):
            user("snapshot", "rm", cold, name)
        run("rm", "-r", cold)
        c.empty_trash()
        wait_until(lambda: stored_bytes(c, 3) == 0, 90, "all space to return")


def bad_layouts_are_refused():
    with cluster(meta=1, chunkservers=2, copies=2) as c:
        for code in ("4+0", "1+2", "20+9", "4,2", "2+2"):
            refuses(c, 2, "4+2", "layout", "set", c.mount, "--code", code)
        refuses(c, 2, "needs 3 disks", "layout", "set", c.mount, "--code", "auto")
        refuses(c, 2, "at least 2.0 MiB", "layout", "set", c.mount, "--code", "8+4",
                "--chunk-size", "1M")
        refuses(c, 2, "needs a code", "layout", "set", c.mount, "--after", "1h")


def disks_to_spare(c):
    (pool,) = (each for each in answer(c, "layout", "status")["pools"] if "code" in each["pool"])
    return pool.get("tolerance", {}).get("disks", 0)


def any_two_lost_disks_are_read_around_and_three_are_named():
    with cluster(meta=1, chunkservers=6) as c:
        c.cairn("repair", "grace", "1h")
        cold = coded_directory(c)
        write_odd_files(cold)
        apply(c, cold)
        backup_test.write_at(cold / "dense", 4096, os.urandom(5000))  # This layer lacks chunks.
        digests = {path: sha256(path) for path in cold.iterdir()}
        apply(c, cold)
        for pair in itertools.combinations(range(1, 7), 2):
            for number in pair:
                c.kill("chunk", number)
            if pair == (1, 2):
                wait_until(lambda: "LAST_COPY" in c.health_codes(), 30, "the disks to be missed")
            assert_digests(digests)
            if pair == (1, 2):
                wait_until(lambda: "LAST_COPY" not in c.health_codes(), 60, "a part to be rebuilt")
            for number in pair:
                c.start("chunk", number)
            c.wait_healthy()
            assert disks_to_spare(c) == 2
        c.kill("chunk", 1)
        wait_until(lambda: "UNDER_REPLICATED" in c.health_codes(), 30, "the disk to be missed")
        wait_until(lambda: "further loss of 0 hosts or 1 disk" in
                   c.cairn("health", check=False).stdout, 30, "health to give the tolerance")
        user("snapshot", "create", cold, "degraded")
        assert uncached(cold / ".snapshots/degraded/dense") == digests[cold / "dense"]
        for number in (2, 3):
            c.kill("chunk", number)
        wait_until(lambda: "/cold/dense" in c.cairn("health", check=False).stdout, 90,
                   "health to name the file")
        mount = c.root / "impatient"
        mount.mkdir()
        c.mounts.append(mount)
        c.cairn("mount", mount, "-o", "timeout=3")
        failed = run("cat", mount / "cold/dense", check=False, errors="replace")
        assert "Input/output error" in failed.stderr
        run("umount", mount)


def lost_and_corrupt_parts_are_rebuilt_and_a_disk_is_drained():
    with cluster(meta=1, chunkservers=7) as c:
        c.cairn("repair", "grace", "1s")
        cold = coded_directory(c)
        digests = write_odd_files(cold)
        apply(c, cold)
        parts = sorted(c.chunk_files(4), key=lambda path: -path.stat().st_blocks)
        damaged = {path: sha256(path) for path in parts[:2]}
        c.stop("chunk", 4)
        flip(parts[0], 100)
        parts[1].unlink()
        c.start("chunk", 4)
        c.wait_healthy(ignore=("CHECKSUM_ERROR",))
        c.cairn("scrub", "start", "--wait", check=False)
        assert {path: sha256(path) for path in damaged} == damaged

        parts[0].unlink()  # The chunkserver still has it open.
        c.cairn("scrub", "start", "--wait", check=False)
        assert sha256(parts[0]) == damaged[parts[0]]

        c.cairn("server", "drain", server_id(c, 7), "--wait", timeout=300)
        wait_until(lambda: not c.chunk_files(7), 60, "the drained disk to be empty")
        c.cairn("scrub", "start", "--wait")  # The disks have yet to learn where the parts are now.
        for number in (1, 2):
            c.kill("chunk", number)
        wait_until(lambda: "UNDER_REPLICATED" in c.health_codes(), 30, "the disks to be missed")
        c.wait_healthy(ignore=("CHUNKSERVER_DOWN", "CHECKSUM_ERROR"))
        c.kill("chunk", 3)  # No other disk has more than two parts of a chunk.
        assert_digests(digests)


def corrupt_three_parts(c, chunk):
    """Flips one byte in the same row of three parts, among them both parity parts."""
    for path in itertools.chain.from_iterable(c.chunk_files(n + 1) for n in range(3)):
        if int(path.name.split("-")[1], 16) in (6 * chunk, 6 * chunk + 4, 6 * chunk + 5):
            flip(path, 100)


def overwriting_a_lost_chunk_repairs_the_file():
    for layout in ((), ("--code", "off")):  # With the second, a move is stuck at the chunk.
        with cluster(meta=1, chunkservers=3) as c:
            cold = coded_directory(c)
            write(cold / "file", 48 * MIB)
            model = (cold / "file").read_bytes()
            apply(c, cold)
            corrupt_three_parts(c, 5)
            assert c.cairn("scrub", "start", "--wait", check=False).returncode == 7
            wait_until(lambda c=c: "/cold/file" in c.cairn("health", check=False).stdout, 30,
                       "health to name the file")
            assert re.findall(r" chunk (\d+) ", c.cairn("health", check=False).stdout) == ["5"]
            if layout:
                c.cairn("layout", "set", cold, *layout)
                c.cairn("layout", "apply", cold)
                wait_until(lambda c=c: answer(c, "layout", "status").get("stuck_inodes"), 60,
                           "the move to stop")
            else:
                waited = c.cairn("layout", "apply", cold, "--wait", check=False)
                assert waited.returncode == 7 and "1 file is lost" in waited.stdout, waited
            backup_test.write_at(cold / "file", 20 * MIB, model[20 * MIB:20 * MIB + 4096])
            apply(c, cold)
            c.wait_healthy(ignore=("CHECKSUM_ERROR",))
            c.cairn("scrub", "start", "--wait")
            assert uncached(cold / "file") == hashlib.sha256(model).hexdigest()


def open_and_unsynced_files_survive_the_removal_of_their_former_pool():
    with cluster(meta=1, chunkservers=3, mounts=2) as c:
        old = c.mount / "old"
        old.mkdir()
        c.cairn("layout", "set", old, "--copies", 1)
        digests = {old / "large": write(old / "large", 2 * MIB)}
        (pool,) = (each["pool"]["id"] for each in answer(c, "layout", "status")["pools"]
                   if each["pool"]["copies"] == 1)
        with (open(c.mounts[1] / "old/large", "rb", buffering=0) as reader,
              open(old / "unsynced", "wb", buffering=0) as writer):
            expected = reader.readall()
            writer.write(expected)
            (old / "closed").write_bytes(expected)
            user("clone", old / "large", old / "clone")
            digests[old / "clone"] = digests[old / "large"]
            apply(c, old, "--copies", 3)
            wait_until(lambda: c.cairn("pool", "rm", pool, check=False).returncode == 0, 30,
                       "the disks to report that the pool is empty")
            os.fsync(writer)
            os.posix_fadvise(reader.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert os.pread(reader.fileno(), len(expected), 0) == expected
        user("sync", c.mount)
        assert uncached(old / "unsynced") == uncached(old / "closed") == digests[old / "large"]
        assert_digests(digests)
        apply(c, old, "--copies", 1)  # The pool comes back.
        assert_digests(digests)


def files_that_have_moved_need_no_disk_of_their_former_pool():
    with cluster(meta=1, chunkservers=4, mounts=2) as c:
        for number in range(1, 5):
            c.cairn("disk", "set", server_id(c, number), "--class", "ssd" if number == 1 else "hdd")
        old = c.mount / "old"
        old.mkdir()
        c.cairn("layout", "set", old, "--copies", 1, "--class", "ssd", "--less-safe")
        data = os.urandom(MIB)
        (old / "closed").write_bytes(data)
        with (open(c.mounts[1] / "old/closed", "rb", buffering=0) as reader,
              open(old / "open", "wb", buffering=0) as writer):
            assert reader.readall() == data
            writer.write(data)
            apply(c, old, "--copies", 3, "--class", "hdd")
            c.kill("chunk", 1)
            os.fsync(writer)
            os.posix_fadvise(reader.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert os.pread(reader.fileno(), MIB, 0) == data
            user("sync", c.mount)
            writer.write(data)
        assert (c.mounts[1] / "old/open").read_bytes() == data + data


def files_without_chunks_leave_their_former_pool():
    with cluster(meta=1, chunkservers=3, mounts=2) as c:
        old = c.mount / "old"
        old.mkdir()
        c.cairn("layout", "set", old, "--copies", 1)
        user("trash", "set", old, "--keep", "off")
        sizes = {"empty": 0, "inline": 100, "busy": 100, "emptied": MIB, "emptied later": MIB}
        for name, size in sizes.items():
            write(old / name, size)
        os.truncate(old / "emptied", 0)
        (pool,) = (each["pool"]["id"] for each in answer(c, "layout", "status")["pools"]
                   if each["pool"]["copies"] == 1)
        model = {name: (old / name).read_bytes() for name in sizes}
        c.cairn("layout", "set", old, "--copies", 3)
        with (open(c.mounts[1] / "old/empty", "rb", buffering=0) as reader,
              open(old / "busy", "ab", buffering=0) as writer):
            def append_and_look():
                model["busy"] += b"x"
                writer.write(b"x")
                os.fsync(writer)
                return answer(c, "layout", "apply", old, "--dry-run")["is_settled"]

            c.cairn("layout", "apply", old)
            wait_until(append_and_look, 90, "the moves to end")
            os.truncate(old / "emptied later", 0)
            model["emptied later"] = b""
            wait_until(lambda: c.cairn("pool", "rm", pool, check=False).returncode == 0, 30,
                       "the disks to report that the pool is empty")
            assert not where(c, old / "inline").get("chunks"), "it is still inline"
            for name in sizes:
                tail = os.urandom(MIB)
                backup_test.write_at(old / name, len(model[name]), tail)
                assert (c.mounts[1] / "old" / name).read_bytes() == model[name] + tail, name
                assert len(where(c, old / name)["chunks"][0]["members"]) == 3, name
            assert reader.readall() == (old / "empty").read_bytes()


def files_in_use_move_between_copies_and_parts():
    with cluster(meta=1, chunkservers=3, mounts=2) as c:
        directory = coded_directory(c)
        chance = random.Random(68)
        model = bytearray(os.urandom(12 * MIB))
        (directory / "image").write_bytes(model)
        still = write(directory / "still", 9 * MIB)
        database = sqlite3.connect(directory / "db", isolation_level=None)
        database.execute("create table t (number integer primary key, filling blob)")
        layouts = itertools.cycle([("--code", "4+2"), ("--code", "off", "--copies", 1),
                                   ("--copies", 3)])
        longest = rows = 0
        with (open(directory / "image", "r+b", buffering=0) as image,
              open(c.mounts[1] / "cold/still", "rb", buffering=0) as paused):
            head = paused.read(4096)
            for layout in itertools.islice(layouts, scaled(3, 30)):
                c.cairn("layout", "set", directory, "--less-safe", *layout)
                mover = subprocess.Popen(
                    [binaries() / "cairn", "layout", "apply", directory, "--less-safe", "--wait",
                     "--timeout", "300", "--dir", c.directory], stdout=subprocess.DEVNULL)
                while mover.poll() is None:
                    offset = chance.randrange(len(model))
                    data = chance.randbytes(chance.choice((100, 4096, 300_000)))
                    began = time.monotonic()
                    os.pwrite(image.fileno(), data, offset)
                    os.fsync(image.fileno())
                    longest = max(longest, time.monotonic() - began)
                    model[offset:offset + len(data)] = data
                    if chance.random() < 0.02:
                        size = chance.randrange(8 * MIB, 14 * MIB)
                        image.truncate(size)
                        model = model[:size].ljust(size, b"\0")
                    database.execute("insert into t values (null, randomblob(20000))")
                    rows += 1
                assert mover.returncode == 0
                assert (c.mounts[1] / "cold/image").read_bytes() == model
            os.posix_fadvise(paused.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert os.lseek(paused.fileno(), 5 * MIB, os.SEEK_DATA) == 5 * MIB
            paused.seek(4096)
            assert head + paused.readall() == (directory / "still").read_bytes()
        assert uncached(directory / "still") == still
        assert database.execute("pragma integrity_check").fetchone() == ("ok",)
        assert database.execute("select count(*) from t").fetchone() == (rows,)
        database.close()
        print(f"{rows} rounds; the longest write and fsync took {longest:.2f} s")
        assert longest < 2
        assert where(c, directory / "still")["copies"] == 3
        c.cairn("fsck")


def data_that_another_tree_keeps_stays_safe():
    with cluster(meta=1, chunkservers=3) as c:
        important, scratch = c.mount / "important", c.mount / "scratch"
        for directory in (important, scratch):
            directory.mkdir()
        for name in ("moved", "cloned"):
            write(important / name, 2 * MIB)
        write(scratch / "own", 2 * MIB)
        (important / "tree").mkdir()
        write(important / "tree/unchanged", 2 * MIB)
        user("clone", important / "cloned", scratch / "clone")
        user("snapshot", "create", important, "nightly")
        (important / "moved").rename(scratch / "moved")
        (important / "cloned").unlink()
        (important / "tree").rename(scratch / "tree")
        (scratch / "frozen").mkdir()
        user("freeze", scratch / "frozen")
        refuses(c, 7, "scratch/frozen", "layout", "set", scratch, "-R", "--copies", 1)
        applied = c.cairn("layout", "apply", scratch, "-R", "--less-safe", "--wait", check=False)
        assert applied.returncode == 7 and "shared data of 3 files stays" in applied.stdout, applied
        copies = {path.name: len(where(c, path)["chunks"][0]["members"])
                  for path in scratch.rglob("*") if path.is_file()}
        assert copies == {"own": 1, "moved": 3, "clone": 3, "unchanged": 3}


def cp_shares_coded_data_only_within_the_same_layout():
    with cluster(meta=1, chunkservers=3) as c:
        cold = coded_directory(c)
        digest = write(cold / "file", 20 * MIB)
        apply(c, cold)
        for target in (cold / "copy", c.mount / "copy"):
            run("cp", cold / "file", target)
            assert uncached(target) == digest
        assert is_coded(c, cold / "copy") and not is_coded(c, c.mount / "copy")


def idle_files_move_by_themselves_unless_paused():
    with cluster(meta=1, chunkservers=3) as c:
        cold = coded_directory(c, after="1s")
        c.cairn("layout", "pause")
        digests = {cold / "large": write(cold / "large", 2 * MIB),
                   cold / "small": write(cold / "small", MIB // 2)}
        wait_until(lambda: answer(c, "layout", "status").get("due", {}).get("count") == "1", 30,
                   "the file to become due")
        assert "paused" in c.cairn("layout", "status").stdout and not is_coded(c, cold / "large")
        c.cairn("layout", "resume")
        wait_until(lambda: is_coded(c, cold / "large"), 60, "the file to be coded")
        assert not is_coded(c, cold / "small")
        assert_digests(digests)
        os.truncate(cold / "large", 1000)
        wait_until(lambda: not is_coded(c, cold / "large"), 60, "the small file to return")


def load(file_count):
    with cluster(meta=1, chunkservers=6) as c:
        c.give_disks(1024)
        cold = coded_directory(c, chunk_size="16M")
        (c.root / "source").mkdir()
        for number in range(file_count):
            run("sh", "-c", f"openssl rand {3072 * MIB // file_count // 3} >{c.root}/third && "
                f"cat {c.root}/third {c.root}/third {c.root}/third >{c.root}/source/{number}")
        began = time.monotonic()
        run("cp", "-r", c.root / "source", cold, timeout=900)
        print(f"loaded 3 GiB as {file_count} files in {time.monotonic() - began:.0f} s")
        run("diff", "-r", c.root / "source", cold / "source", timeout=900)


def six_disks_of_one_gibibyte_take_three_as_many_files():
    load(300)


def six_disks_of_one_gibibyte_take_three_as_one_file():
    load(1)


def restore_after(prepare, change, changed=()):
    """Restores the backup that `prepare` saves, after `change` has moved the files, and has
    modified those in `changed`."""
    with hand_made_cluster(metaservers=1, chunkservers=3) as c:
        cold = c.mount / "cold"
        cold.mkdir()
        c.cairn("layout", "set", cold, "--chunk-size", "4M")
        write_odd_files(cold)
        user("snapshot", "create", cold, "old")
        backup_test.write_at(cold / "dense", MIB, os.urandom(2 * MIB))
        write(cold / "unshared", 30 * MIB)
        digests = {path.relative_to(c.mount): sha256(path)
                   for path in (*cold.iterdir(), *cold.glob(".snapshots/old/*"))}
        prepare(c, cold, lambda: backup_test.backup(c, "save", c.root / "saved"))
        change(c, cold)
        run("umount", c.mount)
        backup_test.swap_metaservers(c, "old")
        backup_test.restart_chunkservers(c, list(c.chunks))
        restored = run(binaries() / "cairn", "meta", "backup", "restore", c.root / "saved",
                       "--meta", f"{c.frames[1]}/{c.grpc[1].split(':')[1]}", "--tls-dir",
                       c.directory / "tls", check=False)
        rows = re.findall(r"(?m)^\d+ +\d+ +(\d+ +\d+ +\d+) +\d+ +/(.*)", restored.stdout)
        more_than_unverified = {path for counts, path in rows if set(counts.split()) != {"0"}}
        assert rows and more_than_unverified == set(changed), restored
        digests = {path: digest for path, digest in digests.items() if str(path) not in changed}
        accept = re.search(r"--accept (\d+)", restored.stdout)
        backup_test.backup(c, "confirm", *(("--accept", accept[1]) if accept else ()))
        mount = backup_test.mount_again(c)
        assert_digests({mount / path: digest for path, digest in digests.items()})
        c.wait_healthy()
        c.cairn("fsck")
        c.cairn("layout", "resume")
        apply(c, mount / "cold", "--code", "off", "--copies", 3)
        assert_digests({mount / path: digest for path, digest in digests.items()})


def a_backup_from_before_the_pool_and_two_moves_is_restored():
    def move_twice(c, cold):
        os.truncate(cold / "unshared", 29 * MIB)  # No whole chunk goes.
        apply(c, cold, "--copies", 2)
        apply(c, cold, "--code", "4+2")
    restore_after(lambda c, cold, save: save(), move_twice, changed=["cold/unshared"])


def a_backup_from_the_middle_of_a_move_is_restored():
    def begin(c, cold, save):
        c.cairn("layout", "set", cold, "--code", "4+2", "--less-safe")
        c.kill("chunk", 3)  # The moves begin, and wait for the third disk.
        c.cairn("layout", "apply", cold, "-R", "--less-safe")
        wait_until(lambda: answer(c, "layout", "status").get("obstacles"), 60, "the moves to wait")
        c.cairn("layout", "pause")
        c.start("chunk", 3)
        c.wait_healthy(ignore=("LAYOUT_STUCK",))
        save()

    def finish(c, cold):
        c.cairn("layout", "resume")
        apply(c, cold)
    restore_after(begin, finish)


if __name__ == "__main__":
    main(snapshots_and_clones_are_coded_and_nothing_seems_changed, bad_layouts_are_refused,
         any_two_lost_disks_are_read_around_and_three_are_named,
         lost_and_corrupt_parts_are_rebuilt_and_a_disk_is_drained,
         overwriting_a_lost_chunk_repairs_the_file,
         open_and_unsynced_files_survive_the_removal_of_their_former_pool,
         files_that_have_moved_need_no_disk_of_their_former_pool,
         files_without_chunks_leave_their_former_pool,
         files_in_use_move_between_copies_and_parts, idle_files_move_by_themselves_unless_paused,
         data_that_another_tree_keeps_stays_safe, cp_shares_coded_data_only_within_the_same_layout,
         six_disks_of_one_gibibyte_take_three_as_many_files,
         six_disks_of_one_gibibyte_take_three_as_one_file,
         a_backup_from_before_the_pool_and_two_moves_is_restored,
         a_backup_from_the_middle_of_a_move_is_restored)
