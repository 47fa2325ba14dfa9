"""A restore in place harms no running program, and no setting depends on the size of the tree."""

import contextlib
import fcntl
import json
import os
import pathlib
import sqlite3
import subprocess

from accounting.books_test import CAIRN, SMALL, assert_fails, cairn
from harness import cluster, main, run, wait_until
from snapshots.restore_in_place_test import fits, replace, snapshot
from snapshots.trash_test import trash
from snapshots.undo_test import make, names, shell


def query(database, statement):
    return run("sqlite3", "-cmd", ".timeout 20000", database, statement).stdout


def newest_deletion(directory):
    entries = map(json.loads, trash("ls", directory, "--json").stdout.splitlines())
    return max(entries, key=lambda entry: int(entry["id"]))["deletion"]


def policies(directory):
    (directory / "probe").mkdir()
    kept = json.loads(trash("set", directory / "probe", "--keep", "inherit", "--json").stdout)
    (directory / "probe").rmdir()
    layout = run(CAIRN, "layout", "show", directory).stdout.replace(str(directory), "")
    return layout, kept["keep_seconds"]


@contextlib.contextmanager
def repeating(script, directory):
    loop = f"until [ -e {directory}.stop ]; do {script}; done 2>/dev/null"
    with subprocess.Popen(["sh", "-c", loop], cwd=directory):
        try:
            yield
        finally:
            pathlib.Path(f"{directory}.stop").touch()
    os.unlink(f"{directory}.stop")


def an_idle_connection_blocks_the_rollback_of_its_database():
    with cluster(mounts=2, **SMALL) as c:
        for mode, name in (("delete", "History"), ("wal", "state")):
            app = make(c.mount / mode, "data/readme", "log")
            query(app / "data" / name, f"pragma journal_mode={mode}; create table t(x)")
            snapshot("create", c.mount, mode)
            idle = sqlite3.connect(c.mounts[1] / mode / "data" / name)
            for statement in ("", "select * from t"):
                idle.execute(statement).fetchall()
                assert_fails(cairn("snapshot", "restore", app, mode, "--replace"), 1,
                             f"database {name} is open")
                assert cairn("snapshot", "restore", app / "data" / name, mode,
                             "--replace").returncode == 1
            idle.close()
            assert names(app) == sorted(["data", f"data/{name}", "data/readme", "log"])
            with open(c.mounts[1] / mode / "log"):
                replace(app, mode)
            with contextlib.closing(sqlite3.connect(app / "data" / name)):
                assert "is open" in cairn("snapshot", "restore", app, mode, "--replace").stderr
        c.cairn("fsck")


def an_idle_connection_keeps_its_removed_database_in_the_trash():
    with cluster(mounts=2, **SMALL) as c:
        top = make(c.mount / "top", "readme")
        query(top / "db", "create table t(x)")
        with contextlib.closing(sqlite3.connect(c.mounts[1] / "top/db")) as idle:
            idle.execute("select * from t").fetchall()
            run("rm", "-r", top)
            assert cairn("trash", "restore", top).returncode == 7 and names(top) == ["readme"]
        wait_until(lambda: cairn("trash", "restore", top).returncode == 0, 20, "the close")
        assert query(top / "db", "select count(*) from t") == "0\n"


def a_removed_queue_comes_back_with_the_job_that_was_running():
    with cluster(mounts=2, **SMALL) as c:
        jobs, started = c.mount / "jobs", c.root / "started"
        run(CAIRN, "queue", "create", jobs)
        for name in ("done", "running", "waiting"):
            run(CAIRN, "queue", "put", jobs, "--name", name, name)
        run(CAIRN, "queue", "work", jobs, "--once", "true")
        with subprocess.Popen([CAIRN, "queue", "work", c.mounts[1] / "jobs", "--once", "--",
                               "sh", "-c", f"touch {started}; exec tail -f /dev/null"]):
            wait_until(started.exists, 20, "the job")
            run("rm", "-r", jobs)
        trash("restore", jobs)
        assert names(jobs) == ["running", "waiting"], names(jobs)
        c.cairn("fsck")


def check_rollbacks_beside_short_connections(c, files, rounds):
    app = make(c.mount / "app", *map(str, range(files)))
    query(app / "db", """pragma journal_mode=wal; create table t(x); create index i on t(x);
                         insert into t values ('good')""")
    snapshot("create", c.mount, "good")
    insert = "sqlite3 db 'pragma journal_mode=wal' 'insert into t values (randomblob(3000))'"

    def roll_back():
        done = cairn("snapshot", "restore", app, "good", "--replace", "--json")
        assert done.returncode == 0 or "database db is open" in done.stderr, done
        return json.loads(done.stdout).get("kept")

    for _ in range(rounds):
        with repeating(f"{insert} >/dev/null; sleep 0.2", c.mounts[1] / "app"):
            wait_until(lambda: int(query(app / "db", "select count(*) from t")) > 2, 20, "rows")
            kept = pathlib.Path(wait_until(roll_back, 120, "a moment without a connection"))
        for database in (app / "db", kept / "db"):
            checked = query(database, "pragma integrity_check; select x from t limit 1")
            assert checked == "ok\ngood\n", checked
    c.cairn("fsck")


def short_connections_get_the_old_database_or_the_new_one():
    with cluster(mounts=2, **SMALL) as c:
        check_rollbacks_beside_short_connections(c, files=3, rounds=5)


def no_change_comes_between_the_steps_of_a_large_exchange():
    with cluster(mounts=2, **SMALL) as c:
        check_rollbacks_beside_short_connections(c, files=9000, rounds=1)
        app = c.mount / "app"
        with repeating("n=$((n + 1)); : > new$n", c.mounts[1] / "app"):
            wait_until((app / "new20").exists, 20, "the writer")
            kept = pathlib.Path(replace(app)["kept"])
        before, after = ([int(path.name[3:]) for path in each.glob("new*")] for each in (kept, app))
        assert max(before) < min(after), (max(before), min(after))
        assert len(before) + len(after) == max(after)


def a_held_lock_still_excludes_others():
    with cluster(mounts=2, **SMALL) as c:
        top = make(c.mount / "top", "file")
        (top / "old.lock").touch()
        snapshot("create", c.mount, "good")
        (top / "run").mkdir()
        with open(top / "old.lock") as old, open(top / "run/new.lock", "w") as new:
            for lock in (old, new):
                fcntl.flock(lock, fcntl.LOCK_EX)
            replace(top)
            for name in ("old.lock", "run/new.lock"):
                other = run("flock", "-n", c.mounts[1] / "top" / name, "true", check=False)
                assert other.returncode == 1, other
        replace(top)
        assert names(top) == ["file", "old.lock"]
        c.cairn("fsck")


def a_shell_stays_in_the_restored_tree_or_is_named():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "src/a/b/file", "docs/a/b/file",
                   *(f".git/{number}/file" for number in range(300)))
        snapshot("create", c.mount, "git")
        inode = (top / "docs/a/b").stat().st_ino
        replace(top, "git")
        assert (top / "docs/a/b").stat().st_ino == inode, "hidden directories go last"

        make(top, *(f"{number}/file" for number in range(300)))
        snapshot("create", c.mount, "good")
        restore = f"{CAIRN} snapshot restore {top} good --replace 2>&1"
        told = shell(f"echo bad > file; {restore}; cat file", top / "src/a/b")
        assert told.endswith("src/a/b/file") and "other users or hosts" in told, told
        told = shell(restore, make(top / "new", "file"))
        assert f"was in {top}/new" in told and not (top / "new").exists(), told
        c.cairn("fsck")


def every_subdirectory_keeps_its_present_layout_and_trash_time():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a/b/limited/file", "a/b/freed/file",
                   *(f"{number}/file" for number in range(300)))
        limited, freed = top / "a/b/limited", top / "a/b/freed"
        trash("set", freed, "--keep", "off")
        snapshot("create", c.mount, "good")
        c.cairn("layout", "set", limited, "--chunk-size", "1M")
        trash("set", limited, "--keep", "7d")
        trash("set", freed, "--keep", "inherit")
        before = policies(limited), policies(freed), limited.stat().st_ino
        replace(top)
        assert (policies(limited), policies(freed)) == before[:2]
        assert limited.stat().st_ino != before[2], "the directory was meant to be replaced"


def a_restored_parent_has_its_settings_and_history():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "deep/urgent", "other")
        c.cairn("layout", "set", top, "--chunk-size", "1M")
        c.cairn("quota", "set", top, "--bytes", "1M")
        trash("set", top, "--keep", "7d")
        own = policies(top)
        snapshot("create", c.mount, "good")
        run("rm", "-r", top)
        assert run(CAIRN, "snapshot", "restore", top / "deep/urgent", "good").stderr == ""
        assert names(top) == ["deep", "deep/urgent"] and policies(top) == own and not fits(top, 2)
        assert (top / ".snapshots/good/other").exists()
        shell("rm -r top; mkdir top", c.mount)
        trash("restore", top, "--id", newest_deletion(c.mount))
        assert policies(top) == own
        c.cairn("fsck")


def swapped_directories_show_the_history_of_their_restored_files():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "blue/sub/one", "green/sub/two")
        snapshot("create", c.mount, "good")
        shell("mv blue old; mv green blue; mv old green", top)
        replace(top)
        for path in ("blue", "blue/sub", "green", "green/sub"):
            assert names(top / path / ".snapshots/good") == names(top / path), path


def the_commands_say_what_a_restore_has_left_and_brought():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "file", "other")
        snapshot("create", c.mount, "good")
        assert_fails(cairn("clone", top / "file", f"{top}/new/"), 2, "not a directory")
        assert "diff -r" in cairn("snapshot", "diff", top, "good").stderr
        shell("rm -r top; mkdir top", c.mount)
        assert "an earlier directory" in trash("empty", top).stderr
        assert "one Cairn mount" in cairn("trash", "restore", top, "--to", c.root / "x").stderr
        assert_fails(cairn("trash", "restore", top / "file", "--to", f"{top}/new/"), 2, "--to")
        make(top, "file")
        refused = cairn("trash", "restore", top)
        assert "restore with --id d" in refused.stderr, refused
        (top / "file").rename(top / "new")
        trash("restore", top)
        assert names(top / ".snapshots/good") == ["file", "other"]
        assert trash("empty", top).stderr == ""
        version, = json.loads(snapshot("versions", top / "file", "--json"))["versions"]
        assert version["current"]
        shell("""python3 -c 'import os; [os.rename(n, "one") for n in ("new", "file", "other")]'""",
              top)
        told = trash("restore", top, "--id", newest_deletion(top), "--to", c.mount / "old").stderr
        assert "older version stays" in told, told
        c.cairn("fsck")


def a_frozen_tree_stays_or_the_rollback_is_refused():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "code", "sets/early/file", "sets/late/file")
        run(CAIRN, "freeze", top / "sets/early")
        snapshot("create", c.mount, "good")
        (top / "code").write_text("bad")
        run(CAIRN, "freeze", make(top / "sets/new", "file"))
        run(CAIRN, "freeze", top / "sets/late")
        refused = cairn("snapshot", "restore", top, "good", "--replace")
        assert "late was frozen after the snapshot" in refused.stderr, refused
        assert (top / "code").read_text() == "bad"
        (top / "sets/late").rename(c.mount / "late")
        kept = replace(top)["kept"]
        assert (top / "code").read_text() == "code" and (top / "sets/late/file").exists()
        for name in ("early", "new"):
            assert "not permitted" in run("rm", top / "sets" / name / "file", check=False).stderr
        run("rm", "-r", kept)
        c.cairn("fsck")


def no_restore_changes_the_files_of_a_running_postgres():
    with cluster(mounts=2, **SMALL) as c:
        data = make(c.mount / "top/data", "PG_VERSION", "postgresql.conf", "base/1/PG_VERSION")
        table = data / "base/1/1259"
        table.write_bytes(bytes(8192))
        snapshot("create", c.mount, "good")
        make(c.mounts[1] / "top/data", "postmaster.pid")
        for path in (data.parent, data, data / "base", table):
            assert_fails(cairn("snapshot", "restore", path, "good", "--replace"), 1, "PostgreSQL")
        replace(data / "postgresql.conf")
        for removed in ("base", "*"):
            with open(table, "rb"):
                shell(f"rm -r {removed}", data)
                assert_fails(cairn("trash", "restore", data), 1, "PostgreSQL")
            wait_until(lambda: cairn("trash", "restore", data).returncode == 0, 20, "the close")
        (c.mounts[1] / "top/data/postmaster.pid").unlink()
        replace(data.parent)
        c.cairn("fsck")


def repeated_snapshots_and_rollbacks_keep_each_old_tree_once():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "before-restore-2026/own")
        for number in range(4):
            (top / "file").write_text("good")
            snapshot("create", top, f"s{number}")
            (top / "file").write_text(str(number))
            replace(top, f"s{number}")
        assert sorted(path.read_text() for path in top.rglob("file")) == [*"0123", "good"]
        assert (top / "before-restore-2026/own").exists()
        shell("rm -r before-restore-?", top)
        replace(top, "s1")
        assert (top / "before-restore-1/file").read_text() == "0"
        c.cairn("fsck")


def a_restore_recalls_the_space_that_a_mount_has_reserved():
    with cluster(mounts=2, **SMALL) as c:
        limited = make(c.mount / "top/limited", "log")
        c.cairn("quota", "set", limited, "--bytes", "8M")
        (limited / "large").write_bytes(os.urandom(8_000_000))
        snapshot("create", c.mount, "good")
        for target in (limited / "large", c.mount / "top"):
            (limited / "large").write_bytes(b"")
            assert fits(c.mounts[1] / "top/limited", 2)
            replace(target)
            assert not fits(c.mounts[1] / "top/limited", 1)


if __name__ == "__main__":
    main(repeated_snapshots_and_rollbacks_keep_each_old_tree_once,
         no_restore_changes_the_files_of_a_running_postgres,
         an_idle_connection_blocks_the_rollback_of_its_database,
         an_idle_connection_keeps_its_removed_database_in_the_trash,
         a_removed_queue_comes_back_with_the_job_that_was_running,
         short_connections_get_the_old_database_or_the_new_one,
         no_change_comes_between_the_steps_of_a_large_exchange,
         a_held_lock_still_excludes_others,
         a_shell_stays_in_the_restored_tree_or_is_named,
         every_subdirectory_keeps_its_present_layout_and_trash_time,
         a_restored_parent_has_its_settings_and_history,
         swapped_directories_show_the_history_of_their_restored_files,
         the_commands_say_what_a_restore_has_left_and_brought,
         a_frozen_tree_stays_or_the_rollback_is_refused,
         a_restore_recalls_the_space_that_a_mount_has_reserved)
