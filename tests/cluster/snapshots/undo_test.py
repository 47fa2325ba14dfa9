"""A trash restore undoes one deletion beside real programs, and reports what it leaves out."""

import contextlib
import fcntl
import itertools
import json
import os
import re
import shutil
import sqlite3
import subprocess
import time

from accounting.books_test import CAIRN, SMALL, USER, assert_fails, cairn
from harness import cluster, main, run, wait_until
from snapshots.trash_test import as_user, fill, listed, take_all_but, trash


def shell(script, directory):
    return run("sh", "-ec", script, cwd=directory).stdout


def names(top):
    return sorted(str(path.relative_to(top)) for path in top.rglob("*"))


def make(top, *paths):
    for path in paths:
        (top / path).parent.mkdir(parents=True, exist_ok=True)
        (top / path).write_text(path)
    return top


def candidates(top):
    before = names(top)
    refused = cairn("trash", "restore", top)
    assert refused.returncode == 6 and names(top) == before, refused
    return re.findall(r"^  (d\w+): ", refused.stderr, re.M)


def journals_and_lock_files_stay_removed():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "docs/a", "Cargo.lock")
        shell("""sqlite3 db 'CREATE TABLE t(n); INSERT INTO t VALUES (1)'; git init -q; git add docs
                 git -c user.name=user -c user.email=user@example.org commit -qm one""", top)
        before = names(top)
        for words in ([], ["--since", "1h", "--program", "rm"]):
            shell("rm -r docs Cargo.lock; sqlite3 db 'INSERT INTO t VALUES (1)'", top)
            trash("restore", top, *words)
            assert names(top) == before
        assert candidates(top)  # A restore too many revives nothing.
        run("rm", "-rf", top)
        trash("restore", top)
        assert names(top) == before

        with contextlib.closing(sqlite3.connect(top / "db")) as database, database:
            database.execute("INSERT INTO t VALUES (1)")
        shutil.rmtree(top)  # The same process has just removed the journal.
        trash("restore", top)
        assert names(top) == before

        shell("sqlite3 db 'INSERT INTO t VALUES (1)'; rm docs/a", top)
        trash("restore", top, "--since", "1h")
        assert not [name for name in {*names(top)} - {*before} if re.search("journal|lock", name)]
        assert shell("sqlite3 db 'SELECT count(*) FROM t'", top) == "5\n"


def a_journal_stays_removed_although_its_directory_was_listed():
    with cluster(**SMALL) as c:
        for mode, words in itertools.product(("delete", "wal"), ([], ["--since", "1h"])):
            top = make(c.mount / f"{mode}{len(words)}", "input")
            shell(f"sqlite3 db 'PRAGMA journal_mode = {mode}' 'CREATE TABLE t(n)'", top)
            for _ in range(3):
                with contextlib.closing(sqlite3.connect(top / "db")) as database, database:
                    database.execute("INSERT INTO t VALUES (1)")
                    assert len(os.listdir(top)) > 2
            (top / "input").unlink()
            if words:
                run("rm", "-r", top)
            else:
                shutil.rmtree(top)
            trash("restore", top, *words)
            assert names(top) == ["db", "input"], (mode, words, names(top))
            assert shell("sqlite3 db 'SELECT count(*) FROM t'", top) == "3\n"


def a_database_never_gets_the_log_of_another_version():
    create = "'PRAGMA journal_mode = WAL' 'CREATE TABLE t(n)' >/dev/null"
    crash = "sqlite3 db '.dbconfig no_ckpt_on_close on'"
    with cluster(**SMALL) as c:
        for number, (script, code) in enumerate((
                (f"rm db; sqlite3 db {create}; mv db ../new", 0),
                ("cp -p db ../copy; sqlite3 db 'DELETE FROM t'; cp -p ../copy db; rm db", 0),
                (f"rm db; {CAIRN} sync .; {crash} {create}; mv db ../new; "
                 "python3 -c 'import os; os.remove(\"db-wal\")'; mv db-shm ..", 7))):
            top = make(c.mount / str(number), "readme")
            shell(f"sqlite3 db {create} 'INSERT INTO t VALUES (1)'; {script}", top)
            restored = cairn("trash", "restore", top, "--since", "1h")
            assert (restored.returncode, names(top)) == (code, ["db", "readme"]), (script, restored)
            assert shell("sqlite3 db 'SELECT count(*) FROM t'", top) == "1\n"

        shell(f"""sqlite3 db 'INSERT INTO t VALUES (randomblob(3000000))'
                  {crash} 'INSERT INTO t VALUES (3)'; rm db*""", top)
        c.cairn("quota", "set", top, "--bytes", "2M")
        assert cairn("trash", "restore", top / "db").returncode != 0 and names(top) == ["readme"]
        c.cairn("quota", "set", top, "--bytes", "9M")
        trash("restore", top / "db")
        assert shell("sqlite3 db 'SELECT count(*) FROM t'", top) == "3\n"


def a_database_comes_back_with_its_own_log_and_no_other():
    with_log = ("sqlite3 db '.dbconfig no_ckpt_on_close on' 'CREATE TABLE t(n)' "
                "'PRAGMA journal_mode = WAL' 'INSERT INTO t VALUES (1)' >/dev/null")
    restore = f"{CAIRN} trash restore"
    with cluster(**SMALL) as c:
        for number, script in enumerate((
                f"rm db*; {restore} db", f"rm db*; {restore} 'd?'", f"rm db*; {restore} db db-wal",
                f"for name in *; do rm $name; done; {restore} . --since 1h --program rm",
                f"for name in db*; do rm $name; done; {restore} .",
                f"for name in db*; do rm $name; done; {restore} db",
                f"mkdir w; echo >w/db; cp *.lock w; rsync -a --delete --exclude w w/ .; "
                f"{restore} db --to w/old; mv w/old db; mv w/old-wal db-wal",
                f"rm -r $PWD; {restore} .")):
            top = make(c.mount / str(number), "Cargo.lock")
            shell(f"{with_log}; {script}", top)
            assert shell("sqlite3 db 'SELECT n FROM t'; cat *.lock", top) == "1\nCargo.lock", script
        shell(f"rm db; {with_log}; mv db moved", top)
        assert_fails(cairn("trash", "restore", top / "db"), 3, "the wrong journal")
        shell("rm db-*; sqlite3 db 'CREATE TABLE other(n)'", top)
        assert_fails(cairn("trash", "restore", top / "db-wal"), 3, "the wrong journal")


def what_a_restore_leaves_in_the_trash_is_named_and_stays_there():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "right/a", "right/b", "wrong/a")
        shell("rsync -aI --delete wrong/ right", top)
        assert re.search("not undoing .*right/a", trash("restore", top / "right").stderr)

        shell("rm -r right; mkdir right; touch right/c; rm -r right", top)
        partial = cairn("trash", "restore", top / "right", "--since", "1h")
        assert partial.returncode == 7 and "right/b: it was in an earlier" in partial.stderr
        cairn("trash", "restore", top / "right", "--since", "1h")
        assert names(top / "right") == ["a", "b", "c"]

        run(CAIRN, "sync", top)
        with open(top / "wrong/a", "a") as log:
            run("rm", log.name)
            wait_until(lambda: cairn("trash", "restore", log.name).returncode == 0, 20, "a clone")
            log.write(" and more")
        wait_until(lambda: cairn("trash", "restore", log.name, "--to", top / "all").returncode == 0,
                   20, "the close")
        assert (top / "all").read_text() == "wrong/a and more"


def find_and_xargs_are_one_deletion_and_a_loop_is_several():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a/1", "a/2", "b/3")
        before = names(top)
        for script in (r"find . -type f -exec rm {} \;", "find . -type f | xargs -n 1 -P 2 rm",
                       "find . -type f | xargs -I{} sh -c 'rm {}; true'", "find . -type f -delete"):
            shell(script, top)
            assert re.search(r"root, (find|xargs), 3 files", trash("ls", "-r", top).stdout)
            assert trash("restore", top, "--dry-run").stdout.count("Would restore") == 3
            trash("restore", top / "a")
            assert names(top) == ["a", "a/1", "a/2", "b"]
            trash("restore", top)
            assert names(top) == before
        shell("for name in */*; do rm $name; done", top)
        third, _, first = candidates(top)
        trash("restore", "--id", f"{first},{third}", top / "a", top / "b")
        assert names(top) == ["a", "a/1", "b", "b/3"]

        top = make(c.mount / "emptied", "a/b/1")
        shell("rm a/b/1; rmdir a/b a", top)
        trash("restore", top / "a/b/1", top, "--id", ",".join(candidates(top)))
        assert names(top) == ["a", "a/b", "a/b/1"]


def a_user_restores_patterns_several_paths_and_into_recreated_directories():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        top = make(c.mount / "home/top", "a.tex", "b.tex", "c.pdf", "[id]/page", "tmp/state")
        run("chown", "-R", USER, top.parent)
        before = names(top)

        def succeeds(script):
            done = as_user(USER, f"set -e; cd {top.parent}; {script}")
            assert done.returncode == 0, done

        succeeds("rm -r top/*; cairn trash restore 'top/*.tex'")
        assert_fails(cairn("trash", "restore", top / "c.pdf", top / "never"), 3, "has no never")
        assert_fails(cairn("trash", "empty", top / "typo/.."), 3, "typo is not a directory")
        assert names(top) == ["a.tex", "b.tex"]
        succeeds("cd top; cairn trash restore c.pdf '[id]' tmp")
        succeeds("cd top; rm '[id]/page'; cairn trash restore '[id]/p*'")
        assert names(top) == before

        succeeds("rm -r top; mkdir -p top/tmp; touch top/tmp/part; rm top/tmp/part")
        assert "c.pdf" in listed(top)
        succeeds(f"cairn trash restore top --id {candidates(top)[1]}")
        assert names(top) == before

        succeeds("rm -r top; mkdir top; echo new > top/a.tex; cairn trash empty top")
        os.chown(top, USER + 1, -1)
        assert_fails(cairn("trash", "restore", top), 1, "--to PATH")
        os.chown(top, USER, -1)
        partial = cairn("trash", "restore", top, "--merge")
        assert partial.returncode == 7 and "a.tex: the path already exists" in partial.stderr, \
            partial
        assert names(top) == before and (top / "a.tex").read_text() == "new\n"
        rest = cairn("trash", "restore", top, "--to", c.mount / "rest")
        assert rest.returncode == 7 and "an earlier restore left" in rest.stderr, rest
        assert names(c.mount / "rest") == ["a.tex"]


def the_answer_points_to_entries_that_the_options_miss():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "first", "second")
        shell("rm first; echo second | xargs rm", top)
        restored = trash("restore", top, "--since", "1h", "--program", "rm")
        assert re.search("not undoing .* xargs", restored.stderr) and names(top) == ["first"]
        entry = json.loads(trash("ls", top, "--json").stdout)
        assert_fails(cairn("trash", "restore", top, "--id", entry["id"]), 3, "top/second")


def a_name_of_a_file_that_was_just_closed_comes_back():
    """After fsync, only the report of the close tells the leader that the writing has ended."""
    with cluster(mounts=2, **SMALL) as c:
        top = make(c.mount / "top", "readme")
        for number in range(10):
            with open(top / str(number), "wb", buffering=0) as file:
                file.write(b"x")
                assert (c.mounts[1] / f"top/{number}").exists()  # Ends the delegation.
                file.write(b"x")
                os.fsync(file)
            assert (top / str(number)).read_bytes() == b"xx"
        shell(f"{CAIRN} sync .; cp -al top links; rm -r links", c.mount)
        trash("restore", c.mounts[1] / "links")
        assert names(c.mount / "links") == names(top)


def a_removed_tree_is_not_mixed_with_its_successor():
    with cluster(**SMALL) as c:
        for number, removal in enumerate(["rm -r top", "rm -r top/*"]):
            top = make(c.mount / f"{number}/top", "store/index", "store/old")
            run("sh", "-c", removal, cwd=top.parent)
            make(top, "store/index", "store/new")
            assert_fails(cairn("trash", "restore", top), 6, "--merge")
            assert names(top / "store") == ["index", "new"]
            trash("restore", top, "--to", top.parent / "old")
            assert names(top.parent / "old/store") == ["index", "old"]

        top = make(c.mount / "links", "in/first")
        os.link(top / "in/first", top / "second")
        run("find", top, "-type", "f", "-delete")
        assert "hard link" in trash("restore", top, "--to", c.mount / "copy").stderr


def purged_and_emptied_files_are_reported():
    with cluster(**SMALL) as c:
        c.give_disks(4000)
        top = make(c.mount / "top", "small", "emptied/1", "emptied/2")
        fill(top / "large", 16)
        run("rm", "-r", top)
        trash("empty", top / "emptied")
        take_all_but(c.loops[0], 1)
        wait_until(lambda: "large" not in listed(top), 30, "the purge")
        (c.loops[0] / "other").unlink()
        assert "(1 purged)" in trash("ls", top).stdout
        assert cairn("trash", "restore", top / "large").returncode == 3
        for words in (["--dry-run"], []):
            partial = cairn("trash", "restore", top, "--json", *words)
            causes = {os.path.basename(line["path"]): line["cause"]
                      for line in map(json.loads, partial.stdout.splitlines()) if "cause" in line}
            assert partial.returncode == 7 and len(causes) == 2, partial
            assert "purged early" in causes["large"] and "3 entries" in causes["top"], causes
        assert names(top) == ["small"]
        assert "incomplete" in cairn("job", "ls", "--mount", c.mount).stdout
        c.cairn("fsck")


def gaps_in_surviving_directories_are_reported():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        paths = [f"{name}/file" for name in "off brief emptied displaced hidden whole kept".split()]
        top = make(c.mount / "top", *paths)
        run("chown", "-R", USER, top)
        (top / "hidden").chmod(0o300)
        trash("set", top / "off", "--keep", "off")
        trash("set", top / "brief", "--keep", "1s")
        assert as_user(USER, f"cd {top}; rm {' '.join(paths)}").returncode == 0
        trash("empty", top / "emptied")
        shell("for i in $(seq 10); do seq 100 >file; unlink file; done", top / "displaced")
        wait_until(lambda: "brief/file" not in listed(top), 30, "the expiry")
        trash("restore", top / "w*/file")
        partial = as_user(USER, f"cairn trash restore {top} --json")
        missing = {os.path.basename(line["path"])
                   for line in map(json.loads, partial.stdout.splitlines()) if "cause" in line}
        assert missing == {"off", "brief", "emptied", "displaced", "hidden"}, partial
        assert partial.returncode == 7 and (top / "kept/file").exists()
        c.cairn("fsck")


def repositories_and_lock_files_are_not_skipped_silently():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "lib/a")
        shell("git init -q; git init -q lib; git init -q --bare backup.git", top)
        before = names(top)
        shell("git clean -qffdx", top)
        trash("restore", top)
        assert names(top) == before

        shell("git symbolic-ref OLD refs/heads/x; git symbolic-ref -d OLD; rm -r .git", top)
        assert re.search("not undoing .*OLD", trash("restore", top / ".git", "--since=1h").stderr)
        assert names(top) == before

        top = make(c.mount / "other", "notes.lock", "right/a", "right/b", "wrong/a")
        shell("rm notes.lock; rm right/b", top)
        assert re.search("not undoing .*notes.lock", trash("restore", top).stderr)
        shell("rsync -aI --delete wrong/ right", top)
        assert "right/a" in trash("restore", top / "right", "--since", "1h").stderr


def a_surviving_log_joins_only_its_own_database():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "readme")
        shell(f"""sqlite3 db 'PRAGMA journal_mode = WAL' 'CREATE TABLE t(n)'
                  {CAIRN} snapshot create . old; sqlite3 db 'CREATE TABLE later(n)'
                  sqlite3 db '.dbconfig no_ckpt_on_close on' 'INSERT INTO later VALUES (1)'
                  {CAIRN} snapshot create . new; cp -r . ../one; cp -r . ../two""", top)
        time.sleep(2.5)  # A partner must be 2 s older than the removal.
        shell("rm one/db two/db-wal", c.mount)
        assert cairn("trash", "restore", c.mount / "one/db", "--to", c.mount / "db",
                     "--dry-run").returncode == 7
        for name in ("one", "two"):
            trash("restore", c.mount / name / ("db" if name == "one" else "db-wal"))
            assert shell("sqlite3 db 'SELECT n FROM later'", c.mount / name) == "1\n"
        shell(f"rm *; {CAIRN} snapshot restore db old", top)
        assert cairn("trash", "restore", top).returncode == 7
        assert_fails(cairn("snapshot", "restore", top / "db-wal", "new"), 1, "would corrupt")
        assert names(top) == ["db", "readme"]
        for script in ("rm db", ": >db; rm db"):
            shell(script, top)
            partial = cairn("trash", "restore", top, "--since", "1h")
            assert partial.returncode == 7 and "an older version" in partial.stderr, partial
            assert names(top) == ["db", "readme"]


def a_running_database_is_not_split_from_its_log():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "readme")
        shell("sqlite3 db 'PRAGMA journal_mode = WAL' 'CREATE TABLE t(n)'", top)
        with contextlib.closing(sqlite3.connect(top / "db", isolation_level=None)) as database:
            database.execute("INSERT INTO t VALUES (1)")
            run("rm", "-r", top)
            database.execute("INSERT INTO t VALUES (2)")
            assert cairn("trash", "restore", top).returncode == 7 and names(top) == ["readme"]
        wait_until(lambda: cairn("trash", "restore", top).returncode == 0, 20, "the close")
        assert shell("sqlite3 db 'SELECT count(*) FROM t'", top) == "2\n"

        with open(top / "db", "r+b") as idle:  # As DuckDB holds its file.
            fcntl.lockf(idle, fcntl.LOCK_EX)
            run("rm", top / "db", top / "readme")
            partial = cairn("trash", "restore", top, "--since", "1h", "--program", "rm")
            assert partial.returncode == 7 and names(top) == ["readme"], partial


def saving_over_a_name_does_not_hide_its_deletion():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a", "travel", "travel-journal")
        shell("rm a *-journal; echo new >a; sed -i s/n/N/ a", top)
        assert trash("ls", top / "a").stdout.count("top/a") == 2
        partial = cairn("trash", "restore", top, "--since", "1h")
        assert partial.returncode == 7 and (top / "travel-journal").exists(), partial
        trash("restore", top, "--since", "1h", "--to", c.mount / "out")
        assert (c.mount / "out/a").read_text() == "a"
        shell("rm travel; touch travel; rm travel", top)
        trash("restore", top / "travel", "--id", candidates(top / "travel")[1])
        assert (top / "travel").read_text() == "travel"

        top = make(c.mount / "other", "junk", "conf", "edited", "x", "y")
        shell("rm junk; rm conf; touch conf", top)
        assert re.search("not undoing .*conf", trash("restore", top).stderr)
        shell("sed -i s/e/E/ edited; mv edited moved; rm junk; mv x y", top)
        assert "replaced this version" in trash("restore", top / "edited").stderr
        assert "'**'" in cairn("trash", "restore", top / "**/junk").stderr
        assert "other/y" in cairn("trash", "restore", top, "--since", "1h").stderr


def a_recreated_directory_exposes_no_named_file():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "sub/key", "note")
        shell("chmod 711 top; rm -r top; mkdir -p top/sub", c.mount)
        for path in (top, top / "sub", top / "sub/key"):
            assert "--to PATH" in cairn("trash", "restore", path).stderr and names(top) == ["sub"]
        top.chmod(0o700)
        trash("restore", top / "sub/key")
        assert "had mode 711" in trash("restore", top).stderr

        c.root.chmod(0o755)
        shell(f"chmod 777 .; chown -R :{USER} top; chmod -R 770 top", c.mount)
        done = as_user(USER, f"rm -r {top} && mkdir -m 770 {top} && cairn trash restore {top}")
        assert done.returncode == 0 and (top / "sub/key").exists(), done


def removals_that_another_mount_has_queued_are_undone():
    with cluster(mounts=2, **SMALL) as c:
        for number in range(10):
            top = make(c.mounts[1] / f"top{number}", *(f"sub/{name}" for name in range(40)))
            seen = c.mount / top.name
            seen.stat()
            with subprocess.Popen(["sh", "-c", f"read _; exec {CAIRN} trash restore {seen}"],
                                  stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as restore:
                for path in list((top / "sub").iterdir()):
                    path.unlink()
            assert restore.returncode == 0 and len(names(seen)) == 41


def files_that_a_reader_closes_meanwhile_come_back():
    with cluster(mounts=2, **SMALL) as c:
        top = c.mount / "top"
        top.mkdir()
        for number in range(300):
            (top / str(number)).write_bytes(b"x" * 16384)
        run(CAIRN, "sync", top)
        files = [path.open("rb") for path in (c.mounts[1] / "top").iterdir()]
        run("rm", "-r", top)
        with subprocess.Popen([CAIRN, "trash", "restore", top], stdout=subprocess.PIPE) as restore:
            for file in files:
                file.close()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    restore.wait(0.005)
            assert restore.wait(60) == 0
        assert [path.read_bytes() for path in top.iterdir()] == [b"x" * 16384] * 300


if __name__ == "__main__":
    main(a_journal_stays_removed_although_its_directory_was_listed,
         a_database_never_gets_the_log_of_another_version,
         journals_and_lock_files_stay_removed, a_database_comes_back_with_its_own_log_and_no_other,
         what_a_restore_leaves_in_the_trash_is_named_and_stays_there,
         find_and_xargs_are_one_deletion_and_a_loop_is_several,
         a_user_restores_patterns_several_paths_and_into_recreated_directories,
         gaps_in_surviving_directories_are_reported, a_surviving_log_joins_only_its_own_database,
         repositories_and_lock_files_are_not_skipped_silently,
         a_recreated_directory_exposes_no_named_file, saving_over_a_name_does_not_hide_its_deletion,
         a_running_database_is_not_split_from_its_log,
         removals_that_another_mount_has_queued_are_undone,
         a_removed_tree_is_not_mixed_with_its_successor,
         a_name_of_a_file_that_was_just_closed_comes_back,
         the_answer_points_to_entries_that_the_options_miss,
         purged_and_emptied_files_are_reported, files_that_a_reader_closes_meanwhile_come_back)
