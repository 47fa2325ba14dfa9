"""Restores that follow other restores, or paths that were removed more than once."""

import json
import shutil

from accounting.books_test import CAIRN, SMALL, USER, assert_fails, cairn
from harness import cluster, main, run, wait_until
from snapshots.trash_test import as_user, listed, trash
from snapshots.undo_test import candidates, make, names, shell


def await_listing(directory, expected):
    wait_until(lambda: listed(directory) == expected, 20, "restored entries to leave the trash")


def a_restored_directory_leaves_the_trash_and_its_older_entries_stay():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a", "b", "sub/c", "sub/old")
        shell("chmod 750 top/sub; rm top/sub/old; rm -r top", c.mount)
        trash("restore", top)
        await_listing(c.mount, ["top/sub/old"])
        assert candidates(top) == candidates(c.mount)
        top.rename(c.mount / "moved")
        (older,) = candidates(top)
        trash("restore", top, "--id", older)
        assert names(top) == ["sub", "sub/old"] and (top / "sub").stat().st_mode & 0o777 == 0o750

        shell("rm moved/a; rm -r moved; mkdir moved", c.mount)
        trash("restore", c.mount / "moved", "--id", candidates(c.mount / "moved")[0])
        await_listing(c.mount, ["moved/a"])
        trash("restore", c.mount / "moved", "--since", "1h", "--to", c.mount / "out")
        assert names(c.mount / "out") == ["a"]


def one_file_of_a_removed_tree_brings_its_directories():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a", "sub/b.c", "sub/c.c", "sub/d", "other/e")
        before = names(top)
        shell("chmod 710 top; rm -r top", c.mount)
        trash("restore", top / "sub/*.c", "--dry-run")
        assert not top.exists()
        trash("restore", top / "sub/*.c")
        assert names(top) == ["sub", "sub/b.c", "sub/c.c"] and top.stat().st_mode & 0o777 == 0o710
        trash("restore", top)
        assert names(top) == before


def the_rest_of_a_tree_can_follow_or_be_emptied():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        c.mount.chmod(0o777)
        top = make(c.mount / "top", "old", "a", "b", "sub/c")
        shell(f"chown {USER} top top/a; rm top/old; rm -r top", c.mount)
        for option in ("--dry-run", ""):
            assert as_user(USER, f"cairn trash restore {top}/sub/c {option}").returncode == 3
        assert not top.exists()
        done = as_user(USER, f"cairn trash restore {top}/a && cairn trash restore {top}")
        assert done.returncode == 0 and names(top) == ["a", "b", "sub", "sub/c"], done

        top = make(c.mount / "second", "old", "a", "b")
        shell(f"rm second/old; rm -r second; {CAIRN} trash restore second/a", c.mount)
        trash("restore", top)
        assert names(top) == ["a", "b"]
        shell(f"rm -r second; {CAIRN} trash restore second/a; rm -r second", c.mount)
        trash("restore", top, "--id", candidates(top)[0])
        trash("empty", top)
        assert listed(top) == [] and names(top) == ["a"]


def what_went_elsewhere_or_separately_is_reported():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a", "b")
        (top / "part").touch()
        (top / "part").unlink()
        shell(f"rm *; {CAIRN} trash restore a --to ../peek", top)
        assert_fails(cairn("trash", "restore", top), 7, "another path")
        assert candidates(top)
        shell("""sqlite3 db '.dbconfig no_ckpt_on_close on' 'PRAGMA journal_mode = WAL' \\
                 'CREATE TABLE t(n)'; rm db-*; rm db""", top)
        assert_fails(cairn("trash", "restore", top / "db"), 7, "db-wal")


def an_older_version_needs_its_id():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "first")
        shell("rm -r top; mkdir top; echo 1 >top/second; rm -r top", c.mount)
        trash("restore", top)
        await_listing(c.mount, ["top", "top/first"])
        trash("restore", top, "--id", *candidates(top))
        assert names(top) == ["first", "second"]

        shell(f"rm second; {CAIRN} trash set . --keep off; echo 2 >second; rm second", top)
        refused = cairn("trash", "restore", top / "second")
        assert_fails(refused, 3, "its last version is not in the trash")
        trash("restore", top / "second", "--id", refused.stderr.split("--id ")[1].split()[0])
        assert (top / "second").read_text() == "1\n"


def the_entries_of_one_file_can_be_emptied():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "secret", "other")
        shell("sed -i s/s/S/ secret; rm other", top)
        trash("empty", top / "secret")
        assert cairn("trash", "empty", top / "typo").returncode == 3
        assert listed(top) == ["other"] and names(top) == ["secret"]
        shell(f"mkdir other; touch other/x; rm -r other; {CAIRN} trash empty other/", top)
        assert listed(top) == []


def emptying_spares_the_removed_tree_after_a_snapshot_restore():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "old")
        shell(f"""{CAIRN} snapshot create . one; touch top/new; rm -r top
                  {CAIRN} snapshot restore top one; {CAIRN} trash empty top""", c.mount)
        assert "new" in listed(top)
        c.root.chmod(0o755)
        assert as_user(USER, "cairn trash empty", c.mount).returncode == 7


def emptying_does_not_trust_an_inherited_working_directory():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a")
        shell(f"rm a; mkdir x; cd x; rmdir ../x; ! PWD={top} {CAIRN} trash empty", top)
        assert "a" in listed(top)


def a_directory_comes_back_whole_if_since_is_too_short():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a", "sub/b")
        run("rm", "-r", top)
        trash("restore", top, "--since", "2099-01-01 00:00")
        assert names(top) == ["a", "sub", "sub/b"]


def a_hard_link_is_restored_only_once():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a")
        for path in (top, top / "b"):
            shell("ln -f a b; rm b", top)
            trash("restore", path)
            await_listing(top, [])
            (top / "b").rename(top / f"{path.name}.moved")
        shell(f"ln top/a outside; rm -r top; {CAIRN} trash restore top", c.mount)
        await_listing(c.mount, [])

        c.root.chmod(0o755)
        shell("mkdir sub; chmod 777 . sub; echo 1 >x; ln x sub/y", top)
        done = as_user(USER, f"cd {top} && rm x sub/y && cairn trash restore .")
        assert done.returncode == 0 and (top / "x").samefile(top / "sub/y"), done


def commands_work_in_a_removed_working_directory():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a")
        shown = shell(f"""{CAIRN} snapshot create . one; cd top; rm -r ../top; {CAIRN} trash ls
                          {CAIRN} snapshot versions a; {CAIRN} snapshot restore . one""", c.mount)
        assert "Deletion" in shown and names(top) == ["a"]


def sync_ignores_a_file_that_another_mount_has_removed():
    with cluster(mounts=2, **SMALL) as c:
        for number in range(4):
            top = make(c.mount / f"{number}/d", "a", "b", "c")
            (top / "f").write_bytes(bytes(70000))
            wait_until(lambda: len(c.chunk_files(1)) > number, 20, "the file to be stored")
            # Under a delegation, the mount opens the unsynced file again without a token.
            shell("for n in $(seq 30); do touch $n; ln f l; rm l; touch f; done", top)
            run("rm", "-r", c.mounts[1] / f"{number}/d")
        run(CAIRN, "sync", c.mount, timeout=20)


def a_file_that_is_still_open_is_named():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "log")
        shell("touch $(seq 25); rm $(seq 25); touch $(seq 25)", top)  # Each gets a note too.
        run(CAIRN, "sync", top)
        with open(top / "log", "rb"):
            run("rm", "-r", top)
            assert "still has the removed file open" in trash("restore", top).stderr


def a_snapshot_restore_does_not_expose_a_file_in_a_recreated_directory():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "sub/key")
        restore = ("snapshot", "restore", top / "sub/key", "one")
        shell(f"chmod 700 top; {CAIRN} snapshot create . one; chmod 755 top; rm -r top/*", c.mount)
        run(CAIRN, *restore)
        shell("rm -r top; mkdir -m 755 top", c.mount)
        assert "accessible to more users" in cairn(*restore).stderr and names(top) == []
        top.chmod(0o700)
        run(CAIRN, *restore)
        assert_fails(cairn(*restore, "--to", top, "--replace"), 2, "not a directory")


def files_that_were_moved_onto_one_name_are_all_kept():
    with cluster(**SMALL) as c:
        files = [f"{number:02}.jpg" for number in range(40)]
        top = make(c.mount / "top", *files[:15])
        local = make(c.root / "local", *files[15:])
        shell(f"for f in *.jpg {local}/*.jpg; do mv $f photos; sync photos; done", top)
        shell("rm photos", top)
        for line in run(CAIRN, "trash", "ls", top, "--json").stdout.splitlines():
            entry = str(json.loads(line)["id"])
            trash("restore", top / "photos", "--id", entry, "--to", top / entry)
        assert sorted(path.read_text() for path in top.iterdir()) == files
        shell("echo >saved; for i in $(seq 15); do sed -i s/^/x/ saved; done", c.mount)
        assert listed(c.mount).count("saved") == 10
        (c.mount / "link").symlink_to("top")
        assert "symbolic link" in cairn("trash", "restore", c.mount / "link").stderr


def two_chosen_deletions_of_one_path_are_a_partial_result():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a", "b", "c")
        shell("rm a b; echo second >a; unlink a", top)
        lines = run(CAIRN, "trash", "ls", top, "--json").stdout.splitlines()
        both = ",".join({json.loads(line)["deletion"] for line in lines})
        partial = cairn("trash", "restore", top, "--id", both)
        assert partial.returncode == 7 and "only one version" in partial.stderr, partial
        assert names(top) == ["a", "b", "c"] and (top / "a").read_text() == "second\n"


def recreating_a_path_does_not_displace_what_was_deleted():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a", "sub/b")
        shell("rm -r top; for n in $(seq 12); do mkdir top; rmdir top; done", c.mount)
        oldest = candidates(top)[-1]
        shell("for n in $(seq 12); do mkdir top; echo $n >top/out; rm -r top; done", c.mount)
        trash("restore", top, "--id", oldest)
        assert names(top) == ["a", "sub", "sub/b"]


def a_log_that_another_program_has_removed_is_needed_unless_it_was_applied():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a")
        for size in (1, 300000):
            insert = f"'PRAGMA journal_mode = WAL' 'CREATE TABLE t AS SELECT zeroblob({size})'"
            shell(f"sqlite3 clean{size} {insert}; rm clean{size}", top)
            trash("restore", top / f"clean{size}")
            shell(f"""sqlite3 db{size} '.dbconfig no_ckpt_on_close on' {insert}
                      for f in db{size}*; do mv $f {c.root}; done""", top)
            assert_fails(cairn("trash", "restore", top / f"db{size}", "--dry-run"), 7, "-wal")
            trash("restore", top, "--since", "1h")
            assert shell(f"sqlite3 db{size} 'SELECT count(*) FROM t'", top) == "1\n"
        run("rm", "-r", top)
        trash("restore", top)
        shell(f"sqlite3 db '.dbconfig no_ckpt_on_close on' {insert}; rm db-*; rm -r ../top", top)
        assert_fails(cairn("trash", "restore", top), 7, "db-wal")


def what_git_has_removed_from_a_working_tree_is_not_skipped_silently():
    with cluster(**SMALL) as c:
        top = make(c.mount / "site.git", "tracked", "work")
        for path in (c.mount, top):
            shell("git init -q; git add tracked; git clean -qf", top)
            trash("restore", path, "--since", "1h")
            assert (top / "work").exists()
        shell("rm work; echo more >>tracked; git checkout -q tracked", top)
        assert "tracked" in trash("restore", top).stderr


def a_job_that_leaves_a_file_out_is_not_listed_as_done():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a")
        with open(top / "log", "wb", buffering=0) as log:
            log.write(bytes(70000))
            run(CAIRN, "sync", top)
            run("rm", "-r", top)
            assert_fails(cairn("trash", "restore", top), 7, "log")
        (job,) = json.loads(run(CAIRN, "job", "ls", "--json", cwd=top).stdout)["jobs"]
        assert (job["state"], job.get("missing_inodes")) == ("incomplete", "1"), job


def the_version_before_a_second_mistake_is_named():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a")
        shell("sed -i s/a/b/ a; sed -i s/b/c/ a", top)
        note = trash("restore", top, "--since", "1h", "--to", c.mount / "out").stderr
        assert "an older version" in note, note
        trash("restore", top / "a", "--id", note.split("--id ")[1].split()[0], "--to", top / "b")
        assert (top / "b").read_text() == "a"
        shell("ln -sf a b; rm b", top)
        assert_fails(cairn("trash", "restore", top, "--program", "make"), 3, "from that program")
        assert "specify a new path" in cairn("trash", "restore", top / "b", "--to", top).stderr
        assert "an older version" in trash("restore", top / "b").stderr
        shell("rm -r top; mkdir top; touch top/a top/b; rm -r top", c.mount)
        assert "an older version" in trash("restore", top).stderr


def a_snapshot_restore_explains_changed_links_modes_and_owners():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        long_name = "\u00e9" * 125
        top = make(c.mount / "top", "v1/a", "v2/a", long_name, "x" + long_name)
        shell(f"ln -s v1 now; ln -s now app; {CAIRN} snapshot create . one; ln -sfn v2 now", top)
        for path in ("now/a", "now/", "app/a"):
            refused = cairn("snapshot", "restore", f"{top}/{path}", "one", "--to", top / "out")
            assert refused.returncode != 0 and "pointed to v1" in refused.stderr, refused
        assert "v2/a" in run(CAIRN, "snapshot", "versions", top / "now/a").stderr
        run(CAIRN, "snapshot", "create", top / "v2", "one")
        nearest = run(CAIRN, "snapshot", "restore", top / "v2/a", "one", "--replace")
        assert f"not from {top}/.snapshots/one" in nearest.stderr, nearest
        for name in (long_name, "x" + long_name):
            run(CAIRN, "snapshot", "restore", top / name, "one", "--replace")
        assert all(name.isprintable() for name in names(top))
        for mode, expected in (("666", "search permission"), ("777", "owned by you")):
            shell(f"rm -rf v1; chmod {mode} .", top)
            assert expected in as_user(USER, f"cairn snapshot restore {top}/v1 one").stderr


def files_that_a_program_has_moved_onto_one_name_are_all_kept():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", *map(str, range(40)))
        for path in list(top.iterdir()):
            shutil.move(path, top / "photos")
        assert listed(top) == ["photos"] * 39


def a_restore_says_that_the_deletion_has_parts_elsewhere():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "main/file", "a/old", "a/file", "b/file")
        shell("""git init -q; git add file
                 git -c user.name=user -c user.email=user@example.org commit -qm one
                 git worktree add -q ../side; git worktree remove ../side""", top / "main")
        told = trash("restore", top / "side").stderr
        assert "elsewhere" in told, told
        assert "elsewhere" not in trash("restore", top, "--id", told.split()[-1]).stderr
        assert shell("git status --short", top / "side") == ""

        shell("rm a/old; rm -r a b", top)
        assert "elsewhere" not in trash("restore", top / "a", top / "b", "--dry-run").stderr
        assert "2 entries elsewhere" in trash("restore", top / "a").stderr
        await_listing(top / "a", ["old"])
        assert trash("restore", top / "b").stderr == ""
        await_listing(top / "b", [])
        assert "is done" in cairn("trash", "restore", top / "b").stderr


def the_journal_that_a_replaced_database_has_left_behind_is_reported():
    with cluster(**SMALL) as c:
        for name, then in (("untouched", "true"), ("opened", "sqlite3 db 'SELECT * FROM t'")):
            top = make(c.mount / name, "a")
            shell(f"""sqlite3 db 'PRAGMA journal_mode = WAL' 'CREATE TABLE t(x)'; cp db backup
                      sqlite3 db '.dbconfig no_ckpt_on_close on' 'INSERT INTO t VALUES (1)'
                      sync .; mv backup db; {then}""", top)
            assert_fails(cairn("trash", "restore", top / "db", "--to", top / "old"), 7, "db-wal")
        for mode in ("wal", "delete"):
            create = f"sqlite3 db 'PRAGMA journal_mode = {mode}' 'CREATE TABLE t(x)'"
            shell(f"{create}; rm db; {create}", make(c.mount / mode, "a"))
            trash("restore", c.mount / mode / "db", "--to", c.mount / mode / "old")


def a_named_database_and_its_log_come_back_together_or_not_at_all():
    with cluster(**SMALL) as c:
        for number, (removal, name) in enumerate((("db-wal other db", "db"), ("*", "db*"))):
            top = make(c.mount / str(number), "other")
            shell(f"""sqlite3 db '.dbconfig no_ckpt_on_close on' 'PRAGMA journal_mode = WAL' \
                          'CREATE TABLE t AS SELECT randomblob(2000000)'; rm db-shm; sync .
                      rm {removal}""", top)
            c.cairn("quota", "set", top, "--bytes", "1M")
            assert cairn("trash", "restore", top / name).returncode == 1 and names(top) == []
            c.cairn("quota", "rm", top)
            trash("restore", top / name)
            assert names(top) == ["db", "db-wal"]
        shell("touch more; rm -r ../1", top)
        trash("restore", top / "db")
        assert names(top) == ["db", "db-wal"]
        assert shell("sqlite3 db 'SELECT count(*) FROM t'", top) == "1\n"
        trash("restore", top / "more")
        c.cairn("fsck")


def a_database_keeps_its_log_in_the_trash_or_is_incomplete():
    with cluster(**SMALL) as c:
        crash = "sqlite3 db '.dbconfig no_ckpt_on_close on' 'PRAGMA journal_mode = WAL'"
        for name, before in (("small", "true"), ("large", "sqlite3 db 'CREATE TABLE big(x)'")):
            top = make(c.mount / name, "a")
            shell(f"{before}; {crash} 'CREATE TABLE t(x)'; sync .; rm db*", top)
            wait_until(lambda db=top / "db": not cairn("trash", "restore", db, "--dry-run").stderr,
                       20, "the mount to close the files")
            trash("empty", top / "db-wal")
            assert_fails(cairn("trash", "restore", top / "db"), 7, "journal has left the trash")

        top = make(c.mount / "busy", "a")
        shell(f"{crash} 'CREATE TABLE first(x)'; rm db*", top)
        first = json.loads(trash("ls", top / "db", "--json").stdout)["id"]
        shell(f"""{crash} 'CREATE TABLE t AS SELECT zeroblob(99999)'; rm db*
                  for i in $(seq 12); do
                      sqlite3 db 'PRAGMA journal_mode = WAL' "CREATE TABLE t$i(x)"
                  done""", top)
        trash("restore", top / "db", "--id", first, "--to", top / "old")
        assert shell("sqlite3 old .tables", top).split() == ["first"]


if __name__ == "__main__":
    main(a_database_keeps_its_log_in_the_trash_or_is_incomplete,
         a_named_database_and_its_log_come_back_together_or_not_at_all,
         the_journal_that_a_replaced_database_has_left_behind_is_reported,
         files_that_a_program_has_moved_onto_one_name_are_all_kept,
         a_restore_says_that_the_deletion_has_parts_elsewhere,
         a_restored_directory_leaves_the_trash_and_its_older_entries_stay,
         one_file_of_a_removed_tree_brings_its_directories, an_older_version_needs_its_id,
         the_rest_of_a_tree_can_follow_or_be_emptied, what_went_elsewhere_or_separately_is_reported,
         a_hard_link_is_restored_only_once, commands_work_in_a_removed_working_directory,
         emptying_spares_the_removed_tree_after_a_snapshot_restore,
         emptying_does_not_trust_an_inherited_working_directory,
         a_directory_comes_back_whole_if_since_is_too_short,
         sync_ignores_a_file_that_another_mount_has_removed,
         files_that_were_moved_onto_one_name_are_all_kept,
         two_chosen_deletions_of_one_path_are_a_partial_result,
         recreating_a_path_does_not_displace_what_was_deleted,
         a_log_that_another_program_has_removed_is_needed_unless_it_was_applied,
         what_git_has_removed_from_a_working_tree_is_not_skipped_silently,
         a_job_that_leaves_a_file_out_is_not_listed_as_done,
         the_version_before_a_second_mistake_is_named,
         a_snapshot_restore_explains_changed_links_modes_and_owners,
         a_file_that_is_still_open_is_named, the_entries_of_one_file_can_be_emptied,
         a_snapshot_restore_does_not_expose_a_file_in_a_recreated_directory)
