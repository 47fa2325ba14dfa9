"""Snapshots of large trees, under load, and while processes die (rules S2 and S4).

CAIRN_FILES and CAIRN_SNAPSHOTS set the sizes.
"""

import concurrent.futures
import contextlib
import itertools
import os
import shutil
import sqlite3
import threading
import time

from accounting.books_test import CAIRN
from durable_writers import Postgres, PostgresWriter, Sqlite, SqliteWithWal, _assert_balanced
from hand_made import mount_processes
from harness import cluster, kill_outright, main, run, scaled, wait_until
from metaservers import wait_whole
from snapshots.snapshot_test import BLOCK, listed, seeded, snapshot, take

SLOTS = 8
# So many take about as long as a kill and the start that follows it.
SNAPSHOTS_PER_KILL = 10


def idle_files_cost_nothing():
    files = int(os.environ.get("CAIRN_FILES", 10**6))
    with cluster() as c:
        top = c.mount / "top"
        for number in range(files):
            if number % 1000 == 0:
                (top / str(number // 1000)).mkdir(parents=True)
            os.close(os.open(f"{top}/{number // 1000}/{number}", os.O_CREAT | os.O_WRONLY))
        run(CAIRN, "sync", c.mount)
        began = time.monotonic()
        kept = take(top, "one")
        took = time.monotonic() - began
        print(f"     a snapshot of {files} files took {took:.3f} s")
        assert took < 1 and int(listed(top)["snapshots"][0]["files"]) == files
        assert len(os.listdir(kept / "0")) == min(files, 1000)


def stream(path, stop):
    """Writes 12 MiB a second, and returns the longest time that a call took."""
    data, longest = os.urandom(128 << 10), 0.0
    with open(path, "wb", buffering=0) as file:
        file.write(data)
        while not stop.wait(0.01):
            began = time.monotonic()
            file.write(data)
            longest = max(longest, time.monotonic() - began)
    return longest


def writers_in_the_tree_wait_briefly_and_others_not_at_all():
    stop = threading.Event()
    with cluster(mounts=3) as c, concurrent.futures.ThreadPoolExecutor(4) as pool:
        top = c.mount / "top"
        top.mkdir()
        inside = [pool.submit(stream, mount / "top" / mount.name, stop) for mount in c.mounts]
        outside = pool.submit(stream, c.mounts[1] / "outside", stop)
        try:
            for number in range(10):
                wait_until(lambda: sum(file.stat().st_size for file in top.iterdir()) >
                           (number + 1) * (30 << 20), 60, "the writers to go on", backs_off=False)
                take(top, str(number))
        finally:
            stop.set()
        within, beside = max(writer.result() for writer in inside), outside.result()
        print(f"     the longest write took {within:.3f} s in the tree, and {beside:.3f} s outside")
        assert within < 2 and beside < 0.05


def block_of(number):
    return number.to_bytes(8, "big") * (BLOCK // 8)


def fill_slots(path, first, stop):
    """Overwrites its own blocks in turn, and returns the last number that it has written."""
    with open(path, "r+b", buffering=0) as file:
        for number in itertools.count(1):
            os.pwrite(file.fileno(), block_of(number), (first + number % SLOTS) * BLOCK)
            if stop.wait(0.001) and number >= SLOTS:
                return number


def mounts_that_share_a_file_by_ranges_write_through_snapshots():
    stop, part = threading.Event(), 1024

    def newest_in(path):
        data, newest = path.read_bytes(), []
        for first in range(0, 3 * part, part):
            numbers = [int.from_bytes(data[(first + slot) * BLOCK:][:8], "big")
                       for slot in range(SLOTS)]
            newest.append(max(numbers))
            assert min(numbers) == max(0, newest[-1] - SLOTS + 1), (path, numbers)
        return newest

    with cluster(mounts=3) as c, concurrent.futures.ThreadPoolExecutor(3) as pool:
        top = c.mount / "top"
        top.mkdir()
        (top / "file").write_bytes(bytes(3 * part * BLOCK))
        writers = [pool.submit(fill_slots, mount / "top/file", number * part, stop)
                   for number, mount in enumerate(c.mounts)]
        try:
            seen = [newest_in(take(top, str(number)) / "file") for number in range(20)]
        finally:
            stop.set()
        assert [writer.result() for writer in writers] == newest_in(top / "file")
        assert seen == [newest_in(top / f".snapshots/{number}/file") for number in range(20)]


class Relay(threading.Thread):
    """Step n is made on mount n mod 3, without fsync, and leaves n behind. It appends to that
    mount's log, overwrites a block of its file or of a common one, or makes a name."""

    def __init__(self, tops):
        super().__init__(daemon=True)
        self.tops, self.done, self.stop, self.error = tops, 0, threading.Event(), None
        self.files = {}
        for mount, top in enumerate(tops):
            (top / f"names{mount}").mkdir(parents=True)
            for name in (f"log{mount}", f"slots{mount}", "common"):
                flags = os.O_WRONLY | os.O_CREAT | (os.O_APPEND if "log" in name else 0)
                self.files[mount, name] = os.open(top / name, flags)

    @staticmethod
    def plan(step):
        mount = step % 3
        name = (f"log{mount}", f"slots{mount}", f"names{mount}", "common")[step // 3 % 4]
        return mount, name, step // 12 % SLOTS

    def run(self):
        try:
            while not self.stop.wait(0.001):
                step = self.done + 1
                mount, name, slot = self.plan(step)
                if "names" in name:
                    (self.tops[mount] / name / str(step)).mkdir()
                else:
                    os.pwrite(self.files[mount, name], block_of(step), slot * BLOCK)
                self.done = step
        except OSError as error:
            self.error = error

    def end(self):
        self.stop.set()
        self.join(120)
        for file in self.files.values():
            with contextlib.suppress(OSError):
                os.close(file)

    @classmethod
    def steps_in(cls, kept):
        """Returns how many steps the snapshot shows. Fails unless these are the first ones."""
        found = {}
        for path in kept.iterdir():
            if path.is_dir():
                found |= {(path.name, int(name)): int(name) for name in os.listdir(path)}
                continue
            data = path.read_bytes()
            for at in range(0, len(data), BLOCK):
                step = int.from_bytes(data[at:at + 8], "big")
                assert data[at:at + BLOCK] == block_of(step), (path, at)
                found |= {(path.name, at // BLOCK): step} if step else {}
        steps, expected, appended = max(found.values(), default=0), {}, [0, 0, 0]
        for step in range(1, steps + 1):
            mount, name, slot = cls.plan(step)
            appended[mount] += "log" in name
            place = appended[mount] - 1 if "log" in name else step if "names" in name else slot
            expected[name, place] = step
        assert found == expected, (kept, steps, set(found.items()) ^ set(expected.items()))
        return steps


def kill_and_start(c, generator, victim):
    """A killed mount comes back only with the next round."""
    time.sleep(generator.random())
    if victim == "mount":
        kill_outright(next(mount_processes(c.mounts[2])))
        return
    number = c.leader() if victim == "meta" else generator.randint(1, 3)
    c.kill(victim, number)
    time.sleep(2 * generator.random())
    c.start(victim, number)


def relay_round(c, generator, name, victim):
    """Returns how many snapshots it has checked. What a killed mount had buffered is lost when its
    session ends, so no snapshot is begun after that kill."""
    relay, top, steps = Relay([mount / name for mount in c.mounts]), c.mount / name, {}
    relay.start()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        fault = pool.submit(kill_and_start, c, generator, victim)
        try:
            for number in range(SNAPSHOTS_PER_KILL):
                if victim == "mount" and fault.done():
                    break
                before = relay.done
                result = snapshot("create", top, number, check=False)
                if result.returncode != 0:
                    print(f"     {victim}: {result.stderr.strip()}")
                    continue
                kept = c.mounts[1] / name / ".snapshots" / str(number)
                steps[kept] = Relay.steps_in(kept)
                assert before <= steps[kept] <= relay.done + 1, (kept, before, steps[kept])
        finally:
            relay.end()
        fault.result()
    assert relay.error is None or victim == "mount", relay.error
    if victim == "mount":
        run("umount", "-l", c.mounts[2])
        c.cairn("mount", c.mounts[2])
    wait_whole(c)
    for kept in generator.sample(list(steps), len(steps)):
        assert Relay.steps_in(kept) == steps[kept]
        snapshot("rm", top, kept.name)
    c.wait_healthy()
    return len(steps)


def each_snapshot_shows_a_prefix_while_processes_are_killed():
    generator, wanted, checked = seeded(), scaled(30, 1000, "CAIRN_SNAPSHOTS"), 0
    with cluster(mounts=3) as c:
        for number, victim in enumerate(itertools.cycle(["meta", "chunk", "mount"])):
            checked += relay_round(c, generator, f"round{number}", victim)
            print(f"     {checked} of {wanted} snapshots, {number + 1} kills", flush=True)
            if checked >= wanted:
                break
            assert number < 300, "hardly any snapshot succeeds"
        assert "all is well" in c.cairn("fsck").stdout


def copies_under_load(writer, top, rounds=3):
    """Yields copies of snapshots, each with the last change that was reported before it."""
    taken, reported = [], 0
    writer.start()
    try:
        for number in range(rounds):
            wait_until(lambda: len(writer.reported()) > reported + 10, 120, "the writer to go on")
            reported = len(writer.reported())
            taken.append((take(top, str(number)), reported))
    finally:
        writer.kill()
        writer.await_end()
    for kept, reported in taken:
        copy = top.with_name(f"{top.name}.{kept.name}")
        run("cp", "-a", kept, copy)
        yield copy, reported


def sqlite_recovers_from_a_snapshot_taken_under_load():
    with cluster() as c:
        for kind in (Sqlite, SqliteWithWal):
            top = c.mount / kind.__name__
            top.mkdir()
            for copy, reported in copies_under_load(kind(top / "db", c.root), top):
                with contextlib.closing(sqlite3.connect(copy / "db")) as database:
                    assert database.execute("pragma integrity_check").fetchone() == ("ok",)
                    count, = database.execute("select count(*) from entry").fetchone()
                    total, = database.execute("select sum from total").fetchone()
                assert count >= reported and total == count * (count + 1) // 2


def postgres_recovers_from_a_snapshot_taken_under_load():
    with cluster() as c:
        c.root.chmod(0o755)
        top, sockets = c.mount / "postgres", c.root / "second"
        sockets.mkdir()
        shutil.chown(sockets, "postgres", "postgres")
        for copy, reported in copies_under_load(PostgresWriter(top, c.root), top, 2):
            (copy / "postmaster.pid").unlink()
            server = Postgres(copy, sockets)
            server.start()
            try:
                _assert_balanced(server)
                assert int(server.ask("select count(*) from entry")) >= reported
                server.run("pg_amcheck", "-h", sockets, "postgres", "--install-missing")
            finally:
                server.stop("fast")
            server.run("pg_checksums", "--check", "-D", copy)


if __name__ == "__main__":
    main(idle_files_cost_nothing, writers_in_the_tree_wait_briefly_and_others_not_at_all,
         mounts_that_share_a_file_by_ranges_write_through_snapshots,
         each_snapshot_shows_a_prefix_while_processes_are_killed,
         sqlite_recovers_from_a_snapshot_taken_under_load,
         postgres_recovers_from_a_snapshot_taken_under_load)
