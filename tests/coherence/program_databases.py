"""Databases: they lock, map, sync and recover."""

import contextlib
import os
import pathlib
import shutil
import sqlite3

from clusters import run, scaled
from isolated import side_by_side

WRITES = scaled(50, 150)  # of each of two processes


def sqlite_takes_two_writers(place):
    """Two processes of one mount insert at the same time, with a rollback journal and with a WAL:
    all rows are there, and integrity_check finds nothing."""
    for mode in ("delete", "wal"):
        _fill_from_both(mode, [place.mount / f"{mode}.db"] * 2)


def sqlite_takes_writers_on_two_mounts(place):
    """The same from two mounts with a rollback journal (a WAL is for one host's processes only)."""
    _fill_from_both("delete", [mount / "shared.db" for mount in place.mounts])


def _fill_from_both(mode, paths):
    with contextlib.closing(sqlite3.connect(paths[0])) as database:
        found, = database.execute(f"pragma journal_mode={mode}").fetchone()
        assert found == mode, f"journal_mode is {found}"
        database.execute("create table entry (writer, number, filling)")
        database.commit()

    def insert(writer):
        with contextlib.closing(sqlite3.connect(paths[writer], timeout=60)) as database:
            for number in range(WRITES):
                with database:
                    database.execute("insert into entry values (?, ?, randomblob(500))",
                                     (writer, number))

    side_by_side([lambda: insert(0), lambda: insert(1)], 150)
    for path in paths:
        with contextlib.closing(sqlite3.connect(path)) as database:
            rows = database.execute("select writer, count(distinct number) from entry "
                                    "group by writer order by writer").fetchall()
            assert rows == [(0, WRITES), (1, WRITES)], rows
            assert database.execute("pragma integrity_check").fetchone() == ("ok",)


class Postgres:
    """A server of a data directory on the mount, run by the user postgres; it listens on a socket
    in a local directory only."""

    def __init__(self, data, sockets):
        self.data = data
        self.sockets = sockets
        versions = pathlib.Path("/usr/lib/postgresql").glob("*/bin")
        self.binaries = max(versions, key=lambda path: int(path.parent.name))

    def run(self, program, *words, **options):
        return run("runuser", "-u", "postgres", "--", self.binaries / program, *words, cwd="/",
                   **options).stdout

    def start(self):
        settings = f"-k {self.sockets} -c listen_addresses='' -c shared_buffers=32MB"
        self.run("pg_ctl", "-D", self.data, "-w", "-t", 120, "-l", self.sockets / "log",
                 "-o", settings, "start")

    def stop(self, how):
        self.run("pg_ctl", "-D", self.data, "-w", "-t", 120, "-m", how, "stop")

    def ask(self, text):
        return self.run("psql", "-h", self.sockets, "-AtX", "-c", text).strip()

    def load(self, seconds):
        self.run("pgbench", "-h", self.sockets, "-c", 4, "-j", 2, "-T", seconds, "-n")


def _assert_balanced(server):
    """Every transaction of pgbench adds one amount to three tables and notes it in a fourth."""
    sums = {server.ask(f"select coalesce(sum({column}), 0) from pgbench_{table}")
            for table, column in [("accounts", "abalance"), ("tellers", "tbalance"),
                                  ("branches", "bbalance"), ("history", "delta")]}
    assert len(sums) == 1, f"sums differ: {sums}"
    assert int(server.ask("select count(*) from pgbench_history")) > 0


def postgres_keeps_its_promises(place):
    """initdb as a user of its own on root's mount, pgbench, a stop that is a crash to the database,
    its recovery, pgbench again: sums of all tables agree each time, and every page's checksum at
    the end."""
    data, sockets = place.mount / "postgres", place.local / "pg"
    for directory in (data, sockets):
        directory.mkdir()
        shutil.chown(directory, "postgres", "postgres")
    os.chmod(data, 0o700)
    server = Postgres(data, sockets)
    server.run("initdb", "-D", data, "-k", "--locale=C.UTF-8", "-A", "trust")
    server.start()
    try:
        server.run("pgbench", "-h", sockets, "-i", "-q", "-s", 3)
        server.load(8)
        _assert_balanced(server)
        server.stop("immediate")
        server.start()
        _assert_balanced(server)
        server.load(4)
        _assert_balanced(server)
        server.run("pg_amcheck", "-h", sockets, "postgres", "--install-missing")
    finally:
        server.stop("fast")
    server.run("pg_checksums", "--check", "-D", data)
