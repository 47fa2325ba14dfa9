"""The operations of fsx, SQLite and paused readers, on files that keep moving between pools.

The operations and their model are those of tests/coherence/one_file_test.py. CAIRN_SEED repeats
their choice, and CAIRN_SECONDS sets the least duration.
"""

import concurrent.futures
import contextlib
import itertools
import os
import random
import sqlite3
import sys
import threading
import time

from files.layout_test import MIB, where
from harness import SOURCE, cluster, main, scaled
from recovery.backup_test import write_at
from storage.erasure_coding_test import apply, coded_directory

sys.path.append(str(SOURCE / "tests/coherence"))
from one_file import Memory, OneFile  # noqa: E402
from one_file_test import WEIGHTS  # noqa: E402

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
SECONDS = scaled(0, 600, "CAIRN_SECONDS")
IMAGE_BYTES = 32 * MIB
LAYOUTS = {"4+2": ("--code", "4+2"), "1": ("--code", "off", "--copies", 1),
           "3": ("--code", "off", "--copies", 3)}
# The files begin with three copies, so one cycle has each of the six possible moves.
CYCLE = ["4+2", "1", "3", "1", "4+2", "3"]


def choose_arguments(chance, call, tag):
    """Only the last quarter is truncated, so that most bytes live long enough to move."""
    edge = chance.choice([1, 1, 1, 4096, MIB // 4])
    offset = chance.randrange(IMAGE_BYTES) // edge * edge
    length = chance.randint(1, chance.choice([100, 8192, 65536]))
    if call == "truncate":
        return [IMAGE_BYTES - offset // 4]
    if call == "append":
        return [length, tag]
    if call == "race":
        return [offset, max(1, length // 16), tag]
    if call in ("write", "map_write"):
        return [offset, length, tag]
    if call == "copy":
        return [offset, (offset + IMAGE_BYTES // 2) % IMAGE_BYTES, length]
    return [] if call in ("size", "reopen", "fsync", "forget") else [offset, length]


def exercise_file(paths, stop):
    """Two mounts take turns. Returns the duration of each call."""
    chance = random.Random(SEED)
    memory, sides = Memory(), [OneFile(path) for path in paths]
    memory.content += paths[0].read_bytes()
    for side in sides:
        side.all_mounts = sides
    durations = []
    try:
        while not stop.is_set():
            if chance.random() < 0.05:
                sides.reverse()
            call, = chance.choices(list(WEIGHTS), list(WEIGHTS.values()))
            arguments = choose_arguments(chance, call, len(durations))
            began = time.monotonic()
            found = sides[0].call(None, call, arguments)
            durations.append((time.monotonic() - began, call))
            assert found == memory.call(None, call, arguments), (
                f"step {len(durations)}: {call} {arguments} gave {found!r:.60}")
        for side in sides:
            side.call_forget()
            assert side.call_read(0, 2 * IMAGE_BYTES) == memory.content
    finally:
        for side in sides:
            side.close()
    return durations


def create_database(path):
    with contextlib.closing(sqlite3.connect(path)) as database, database:
        rows = dict(enumerate(os.urandom(8000) for _ in range(1000)))
        database.execute("create table t (number integer primary key, filling blob)")
        database.executemany("insert into t values (?, ?)", rows.items())
    return rows


def exercise_database(paths, rows, stop):
    """Returns the duration of each transaction."""
    chance = random.Random(SEED)
    durations = []
    with contextlib.closing(sqlite3.connect(paths[0], isolation_level=None)) as database:
        database.execute("pragma cache_size = 10")
        while not stop.is_set():
            number = chance.randrange(len(rows))
            query = database.execute("select filling from t where number = ?", (number,))
            assert query.fetchall() == [(rows[number],)]
            rows[number] = chance.randbytes(chance.randrange(4000, 12000))
            began = time.monotonic()
            database.execute("update t set filling = ? where number = ?", (rows[number], number))
            durations.append((time.monotonic() - began, "update"))
    with contextlib.closing(sqlite3.connect(paths[1])) as database:
        assert database.execute("pragma integrity_check").fetchall() == [("ok",)]
        assert dict(database.execute("select * from t")) == rows
    return durations


class PausedReader:
    """Keeps a file open on the second mount, which first learns of a move from `resume`."""

    def __init__(self, c, name, stack):
        self.data = os.urandom(9 * MIB)
        write_at(c.mount / name, 0, self.data)
        self.file = stack.enter_context(open(c.mounts[1] / name, "rb", buffering=0)).fileno()
        assert os.pread(self.file, 4096, 0) == self.data[:4096]

    def assert_no_hole(self):
        assert os.lseek(self.file, 5 * MIB, os.SEEK_DATA) == 5 * MIB
        assert os.lseek(self.file, 0, os.SEEK_HOLE) == len(self.data)

    def resume(self, seeks_first):
        os.posix_fadvise(self.file, 0, 0, os.POSIX_FADV_DONTNEED)
        if seeks_first:
            self.assert_no_hole()
        assert os.pread(self.file, 2 * len(self.data), 0) == self.data
        self.assert_no_hole()


def layouts_of(c, path):
    """Returns those in which some layer of the file lies."""
    found = where(c, path)
    pools = [place["pool"] for place in found.get("places", [])] or [found]
    return {"4+2" if "code" in pool else str(pool["copies"]) for pool in pools}


def busy_and_paused_files_move_among_one_copy_three_copies_and_parts():
    print(f"CAIRN_SEED={SEED}", flush=True)
    with (cluster(meta=1, chunkservers=3, mounts=2) as c, contextlib.ExitStack() as stack,
          concurrent.futures.ThreadPoolExecutor(2) as threads):
        directory = coded_directory(c)
        (directory / "image").write_bytes(os.urandom(IMAGE_BYTES))
        rows = create_database(directory / "db")
        reader, seeker, sleeper = (PausedReader(c, f"cold/{name}", stack)
                                   for name in ("read", "sought", "left"))
        stop = threading.Event()
        loads = [threads.submit(exercise_file, [each / "cold/image" for each in c.mounts], stop),
                 threads.submit(exercise_database, [each / "cold/db" for each in c.mounts], rows,
                                stop)]
        end = time.monotonic() + SECONDS
        try:
            for moves, layout in enumerate(itertools.cycle(CYCLE), 1):
                apply(c, directory, *LAYOUTS[layout])
                for name in ("image", "db", "read"):
                    found = layouts_of(c, directory / name)
                    assert layout in found and (layout == "4+2" or len(found) == 1), (name, found)
                reader.resume(seeks_first=False)
                seeker.resume(seeks_first=True)
                if any(load.done() for load in loads) or (moves >= 3 and time.monotonic() > end):
                    break
        finally:
            stop.set()
        calls, transactions = (load.result() for load in loads)
        sleeper.resume(seeks_first=False)
        print(f"{moves} moves; {len(calls)} calls, the longest {max(calls)[0]:.2f} s "
              f"({max(calls)[1]}); {len(transactions)} transactions, the longest "
              f"{max(transactions)[0]:.2f} s")
        assert max(calls + transactions)[0] < 2
        c.cairn("fsck")


if __name__ == "__main__":
    main(busy_and_paused_files_move_among_one_copy_three_copies_and_parts)
