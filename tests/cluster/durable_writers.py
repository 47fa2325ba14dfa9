"""Programs that commit numbered changes without pause, and checks that they kept their word.

Each writer is a process that prints a number when that change is durable. `durable_writers.py KIND
PATH FIRST` is such a process.
"""

import contextlib
import os
import pathlib
import random
import shutil
import signal
import sqlite3
import subprocess
import sys

from harness import SOURCE, is_running, wait_until

sys.path.append(str(SOURCE / "tests/coherence"))
from program_databases import Postgres, _assert_balanced  # noqa: E402

BLOCK = 4096
SECTOR = 512
SLOTS = 50


def block_of(number):
    return random.Random(number).randbytes(BLOCK)


class Writer:
    """`confirmed` is the last change that the writer has reported, or a check has found."""

    def __init__(self, path, local):
        self.path = path
        self.confirmed = 0
        self._report = local / f"{path.name}.report"
        self._process = None

    def command(self):
        return [sys.executable, __file__, type(self).__name__, self.path, str(self.confirmed + 1)]

    def start(self):
        with open(self._report, "w") as report:
            self._process = subprocess.Popen(self.command(), stdout=report, cwd="/",
                                             stderr=subprocess.DEVNULL, start_new_session=True)

    def reported(self):
        return [int(line) for line in self._report.read_text().split("\n")[:-1] if line.isdigit()]

    def kill(self):
        if self._process is not None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._process.pid, signal.SIGKILL)

    def await_end(self):
        if self._process is not None:
            self._process.wait(120)
            self.confirmed = max([self.confirmed, *self.reported()])
            self._process = None

    def assert_found(self, count):
        """One more change may have been made and not reported."""
        assert self.confirmed <= count <= self.confirmed + 1, (self.path, self.confirmed, count)
        self.confirmed = count


class Appender(Writer):
    @staticmethod
    def write(path, first):
        with open(path, "ab", buffering=0) as file:
            file.truncate((first - 1) * BLOCK)
            for number in range(first, sys.maxsize):
                file.write(block_of(number))
                os.fsync(file.fileno())
                yield number

    def check(self):
        """The size and the bytes of an append are flushed side by side, so the last may be torn."""
        data = self.path.read_bytes()
        assert len(data) <= (self.confirmed + 1) * BLOCK
        for number in range(1, self.confirmed + 1):
            assert data[(number - 1) * BLOCK:number * BLOCK] == block_of(number), number


class Overwriter(Writer):
    """Change n goes to block n mod SLOTS."""

    @staticmethod
    def write(path, first):
        file = os.open(path, os.O_RDWR | os.O_CREAT)
        for number in range(first, sys.maxsize):
            os.pwrite(file, block_of(number), number % SLOTS * BLOCK)
            os.fdatasync(file)
            yield number

    def check(self):
        data = self.path.read_bytes()
        for number in range(self.confirmed + 1 - SLOTS, self.confirmed + 1):
            found = data[number % SLOTS * BLOCK:][:BLOCK]
            under_way = number + SLOTS == self.confirmed + 1
            allowed = [block_of(number), *([block_of(number + SLOTS)] if under_way else [])]
            for at in range(0, BLOCK, SECTOR):
                assert found[at:at + SECTOR] in [one[at:at + SECTOR] for one in allowed], number


class Sqlite(Writer):
    """With `synchronous=extra` the removal of the journal, which commits, is synced too."""

    JOURNAL_MODE = "delete"

    @classmethod
    def write(cls, path, first):
        database = sqlite3.connect(path, timeout=120)
        database.executescript(f"""
            pragma journal_mode={cls.JOURNAL_MODE}; pragma synchronous=extra;
            create table if not exists entry(number integer primary key, filling);
            create table if not exists total as select 0 as sum;""")
        for number in range(first, sys.maxsize):
            with database:
                database.execute("insert into entry values(?, randomblob(900))", (number,))
                database.execute("update total set sum = sum + ?", (number,))
            yield number

    def check(self):
        with contextlib.closing(sqlite3.connect(self.path, timeout=120)) as database:
            assert database.execute("pragma integrity_check").fetchone() == ("ok",)
            count, total = database.execute("select count(*), sum(number) from entry").fetchone()
            assert database.execute("select sum from total").fetchone() == (total,)
        assert total == count * (count + 1) // 2
        self.assert_found(count)


class SqliteWithWal(Sqlite):
    JOURNAL_MODE = "wal"


class PostgresWriter(Writer):
    """pgbench runs beside the numbered inserts. A kill takes the whole server along."""

    def __init__(self, path, local):
        super().__init__(path, local)
        self._server = Postgres(path, local / "pg")
        self._killed = []
        for directory in (path, self._server.sockets):
            directory.mkdir(0o700)
            shutil.chown(directory, "postgres", "postgres")
        self._server.run("initdb", "-D", path, "-k", "--locale=C.UTF-8", "-A", "trust")
        self._start_server()
        self._server.run("pgbench", "-h", self._server.sockets, "-i", "-q", "-s", 2)
        self._server.ask("create table entry(number integer primary key)")

    def _start_server(self):
        (self.path / "postmaster.pid").unlink(missing_ok=True)
        self._server.start()
        self._postmaster = int((self.path / "postmaster.pid").read_text().split()[0])

    def command(self):
        programs, sockets = self._server.binaries, self._server.sockets
        inserts = f"seq -f 'insert into entry values(%.0f) returning number;' {self.confirmed + 1}"
        return ["env", "PGUSER=postgres", f"PGHOST={sockets}", "bash", "-c",
                f"{programs}/pgbench -c 2 -T 600 -n >/dev/null & "
                f"{inserts} 9999999 | {programs}/psql -qAtX -v ON_ERROR_STOP=1"]

    def kill(self):
        super().kill()
        postmaster, self._postmaster = self._postmaster, None
        if postmaster is None or not is_running(postmaster):
            return
        os.kill(postmaster, signal.SIGSTOP)
        children = pathlib.Path(f"/proc/{postmaster}/task/{postmaster}/children").read_text()
        self._killed = [postmaster, *map(int, children.split())]
        for pid in self._killed:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def await_end(self):
        super().await_end()
        wait_until(lambda: not any(map(is_running, self._killed)), 120, "PostgreSQL to end")
        for lock in self._server.sockets.glob(".s.PGSQL*"):
            lock.unlink()

    def check(self):
        self._start_server()
        _assert_balanced(self._server)
        self._server.run("pg_amcheck", "-h", self._server.sockets, "postgres", "--install-missing")
        count = int(self._server.ask("select count(*) from entry"))
        assert int(self._server.ask("select max(number) from entry")) == count
        self.assert_found(count)

    def stop_and_check_pages(self):
        self._server.stop("fast")
        self._server.run("pg_checksums", "--check", "-D", self.path)


if __name__ == "__main__":
    for durable in globals()[sys.argv[1]].write(sys.argv[2], int(sys.argv[3])):
        print(durable, flush=True)
