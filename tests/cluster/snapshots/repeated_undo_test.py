"""Restores that follow other restores, or paths that were removed more than once."""

from accounting.books_test import CAIRN, SMALL, assert_fails, cairn
from harness import cluster, main, run, wait_until
from snapshots.trash_test import listed, trash
from snapshots.undo_test import candidates, make, names, shell


def await_listing(directory, expected):
    wait_until(lambda: listed(directory) == expected, 20, "restored entries to leave the trash")


def a_restored_directory_leaves_the_trash_and_its_older_entries_stay():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a", "b", "sub/c", "sub/old")
        shell("chmod 750 top/sub; rm top/sub/old; rm -r top", c.mount)
        trash("restore", top)
        await_listing(c.mount, ["top/sub/old"])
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


def a_file_that_is_still_open_is_named():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "log")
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
        assert "admits more users" in cairn(*restore).stderr and names(top) == []
        top.chmod(0o700)
        run(CAIRN, *restore)
        assert_fails(cairn(*restore, "--to", top, "--replace"), 2, "not a directory")


if __name__ == "__main__":
    main(a_restored_directory_leaves_the_trash_and_its_older_entries_stay,
         one_file_of_a_removed_tree_brings_its_directories, an_older_version_needs_its_id,
         a_file_that_is_still_open_is_named, the_entries_of_one_file_can_be_emptied,
         a_snapshot_restore_does_not_expose_a_file_in_a_recreated_directory)
