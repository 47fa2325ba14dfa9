"""No restore puts files under a database program that still has their predecessors open."""

import contextlib
import os
import shutil
import sqlite3
import subprocess

from accounting.books_test import SMALL, USER, assert_fails, cairn
from durable_writers import Postgres
from harness import cluster, main, wait_until
from snapshots.restore_in_place_test import replace, snapshot
from snapshots.undo_test import make, shell

COUNT = "select count(*) from plain, spaced"


def restore(path, *options):
    return cairn("snapshot", "restore", path, "good", *options)


@contextlib.contextmanager
def running_with_idle_session(server):
    server.start()
    try:
        psql = [server.binaries / "psql", "-h", server.sockets, "-U", "postgres", "-qAtX"]
        with subprocess.Popen(psql, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as session:
            print(f"update plain set n = n + 1; {COUNT};", file=session.stdin, flush=True)
            assert session.stdout.readline() == "100\n"
            yield
    finally:
        server.stop("immediate")


def every_part_of_a_running_postgres_is_protected():
    with cluster(mounts=2, **SMALL) as c:
        c.root.chmod(0o755)
        top, other = c.mount / "db", c.mounts[1] / "db"
        server = Postgres(top / "data", c.root / "sockets")
        for directory in (top, top / "space", server.sockets):
            directory.mkdir()
            shutil.chown(directory, "postgres", "postgres")
        server.run("initdb", "-D", server.data, "--waldir", top / "wal", "-N", "-A", "trust",
                   "--locale=C.UTF-8")
        server.start()
        server.ask(f"create tablespace space location '{top}/space'")
        server.ask("create table plain as select generate_series(1, 10) n;"
                   "create table spaced tablespace space as select * from plain")
        server.stop("fast")
        snapshot("create", c.mount, "good")
        server.start()
        idle = [restore(top / part, "--replace") for part in ("space", "wal")]
        server.stop("fast")
        for result in idle:
            assert_fails(result, 1, "stop it")
        for part in ("data/base", "space", "wal"):
            with running_with_idle_session(server):
                assert_fails(restore(other / part, "--replace"), 1, "stop it")
                shell(f"rm -r {part}", top)
                assert_fails(restore(other / part), 1, "stop it")
                assert_fails(cairn("trash", "restore", other / part), 1, "SIGQUIT")
                assert not (top / part).exists()
            replace(top)
        with running_with_idle_session(server):
            assert restore(other, "--to", other.with_name("copy")).returncode == 0


def a_removed_database_comes_back_only_when_it_is_closed():
    with cluster(mounts=2, trash="off", **SMALL) as c:
        top = make(c.mount / "app", "notes")
        shell("sqlite3 state 'create table t(x)'", top)
        snapshot("create", c.mount, "good")
        for path in ("app/state", "app", "app/state"):
            with contextlib.closing(sqlite3.connect(top / "state")) as connection:
                connection.execute("select * from t").fetchall()
                shell(f"rm -r {path}", c.mount)
                assert_fails(restore(c.mounts[1] / path), 1, "removed database")
            wait_until(lambda path=path: restore(c.mounts[1] / path).returncode == 0, 20,
                       "the close")
        with open(top / "notes"):
            (top / "notes").unlink()
            assert restore(top / "notes").returncode == 0


def a_pid_file_of_another_user_blocks_nothing():
    with cluster(**SMALL) as c:
        shared = make(c.mount / "shared", "PG_VERSION", "postmaster.pid", "mine/file")
        os.chown(shared / "postmaster.pid", USER, USER)
        snapshot("create", c.mount, "good")
        replace(shared / "mine")


if __name__ == "__main__":
    main(every_part_of_a_running_postgres_is_protected,
         a_removed_database_comes_back_only_when_it_is_closed,
         a_pid_file_of_another_user_blocks_nothing)
