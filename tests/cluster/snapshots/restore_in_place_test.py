"""A restore keeps directories and their settings, and users reach the snapshots above them."""

import fcntl
import json
import os
import pathlib
import shutil
import sqlite3
import subprocess

from access import export_test
from accounting.books_test import CAIRN, SMALL, USER, assert_fails, cairn
from hand_made import hand_made_cluster
from harness import cluster, main, run, wait_until
from snapshots.trash_test import MIB, as_user, assert_equal_trees, describe, fill, listed, trash
from snapshots.undo_test import make, names, shell


def snapshot(*words):
    return run(CAIRN, "snapshot", *words).stdout


def replace(path, name="good"):
    return json.loads(snapshot("restore", path, name, "--replace", "--json"))


def fits(directory, mebibytes):
    written = run("dd", "if=/dev/zero", f"of={directory}/probe", "bs=1M", f"count={mebibytes}",
                  "conv=fsync", check=False)
    (directory / "probe").unlink()
    return written.returncode == 0


def settings_and_open_directories_stay():
    with cluster(mounts=2, **SMALL) as c:
        web = make(c.mount / "teams/web", "page", "deep/db/table", "members/readme", "plain/file")
        c.cairn("quota", "set", web / "deep/db", "--bytes", "2M")
        run(CAIRN, "queue", "create", web / "jobs")
        os.setxattr(web, "user.state", b"good")
        run(CAIRN, "register", web / "members/ended", "x", "--",
            CAIRN, "snapshot", "create", web.parent, "good")
        wait_until(lambda: not (web / "members/ended").exists(), 20, "the registration to end")
        before = describe(web)
        snapshot("schedule", web / "deep", "--every", "1h", "--keep", "2h")
        make(web, "extra", "deep/db/extra")
        (web / "page").write_text("bad")
        os.setxattr(web, "user.state", b"bad")
        web.chmod(0o700)
        elsewhere = os.open(c.mounts[1] / "teams/web", os.O_RDONLY)
        with subprocess.Popen([CAIRN, "register", web / "members/running", "y", "--", "cat"],
                              stdin=subprocess.PIPE):
            wait_until((web / "members/running").exists, 20, "the registration")
            kept = pathlib.Path(replace(web)["kept"])
            now = describe(web)
        del now["members/running"], now["members"], before["members"]
        assert_equal_trees(now, before)
        assert sorted(os.listdir(elsewhere)) == ["deep", "jobs", "members", "page", "plain"]
        os.close(elsewhere)
        assert (kept / "page").read_text() == "bad" and (kept / "deep/db/extra").exists()
        assert not fits(web / "deep/db", 3) and "every 1h" in snapshot("schedule", web / "deep")
        run(CAIRN, "queue", "put", web / "jobs", "job")
        c.cairn("fsck")


def only_the_result_counts_for_quotas():
    with cluster(trash="off", **SMALL) as c:
        c.root.chmod(0o755)
        for number, subject in enumerate((None, ["--user", USER + 1])):
            home, uid = make(c.mount / f"home{number}", "work/log", "locked/file"), USER + number
            fill(home / "work/data", 6)
            os.link(home / "work/data", home / "link")
            (home / "locked").chmod(0o555)
            run("chown", "-R", f"{uid}:{uid}", home)
            c.cairn("quota", "set", *(subject or [home]), "--bytes", "10M")
            snapshot("create", c.mount, f"good{number}")
            before = names(home)
            with open(home / "work/log", "wb", buffering=0) as log:
                done = as_user(uid, f"cairn snapshot restore {home} good{number} --replace --json")
                log.write(b"written after the restore")
            assert done.returncode == 0, done
            job = json.loads(done.stdout)
            assert job["kept_in_trash"] and names(home) == before
            assert (home / "link").samefile(home / "work/data")
            run(CAIRN, "sync", c.mount)
            trash("restore", f"{job['kept']}/work/log", "--to", home / "log")
            assert (home / "log").read_text() == "written after the restore"
            (home / "link").unlink()
            assert replace(home / "work/data", f"good{number}")["kept_in_trash"]

            (home / "work/data").unlink()
            c.cairn("quota", "set", *(subject or [home]), "--bytes", "3M")
            before = names(home)
            refused = cairn("snapshot", "restore", home, f"good{number}", "--replace")
            assert refused.returncode != 0 and "its limit is 3072 KiB" in refused.stderr, refused
            assert names(home) == before
        c.cairn("fsck")


def hard_links_quotas_and_queues_come_back():
    with cluster(**SMALL) as c:
        home = make(c.mount / "home", "env/limited/file")
        env = home / "env"
        fill(home / "package", 4)
        os.link(home / "package", env / "library")
        c.cairn("quota", "set", home, "--bytes", "7M")
        c.cairn("quota", "set", env / "limited", "--bytes", "1M")
        run(CAIRN, "queue", "create", env / "jobs")
        run(CAIRN, "queue", "put", env / "jobs", "job")
        snapshot("create", home, "good")
        run("rm", "-r", env)
        trash("restore", env)
        assert (env / "library").samefile(home / "package")
        assert fits(env, 2) and not fits(env / "limited", 2)
        run(CAIRN, "queue", "put", env / "jobs", "job")
        replace(env)
        assert (env / "library").samefile(home / "package")

        # A file that has changed since the snapshot is not linked, even with its old time.
        old, times = (env / "library").read_bytes(), (env / "library").stat()
        with open(home / "package", "r+b") as file:
            file.write(b"changed")
        os.utime(home / "package", ns=(times.st_atime_ns, times.st_mtime_ns))
        c.cairn("quota", "rm", home)
        replace(env)
        assert (env / "library").read_bytes() == old != (home / "package").read_bytes()
        c.cairn("fsck")


def what_cannot_be_removed_frees_no_quota():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        for number, subject in enumerate((None, ["--user", USER + 1])):
            home, uid = make(c.mount / f"home{number}", "work/log"), USER + number
            work = home / "work"
            fill(work / "data", 6)
            run("chown", "-R", f"{uid}:{uid}", home)
            snapshot("create", home, "good")
            (work / "data").unlink()
            fill(make(work / "of-root", "note") / "data", 7)
            c.cairn("quota", "set", *(subject or [home]), "--bytes", "3M" if subject else "10M")
            before = names(home)
            refused = as_user(0 if subject else uid,
                              f"cairn snapshot restore {work} good --replace")
            assert refused.returncode != 0 and "quota exceeded" in refused.stderr, refused
            assert (subject or "of-root" in refused.stderr) and names(home) == before, refused


def subdirectories_keep_their_identity_settings_and_history():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "plain/deep/file", "renamed/file", "removed/sub/file")
        for name in ("renamed", "removed"):
            c.cairn("quota", "set", top / name, "--bytes", "1M")
        run(CAIRN, "queue", "create", top / "jobs")
        snapshot("create", c.mount, "good")
        (top / "new").mkdir()
        assert not (top / "new/.snapshots/good").exists()
        inode = (top / "plain/deep").stat().st_ino
        os.setxattr(top / "plain", "user.note", b"later")
        (top / "renamed").rename(top / "other")
        run("rm", "-r", top / "removed", top / "jobs")
        kept = pathlib.Path(replace(top)["kept"])
        assert (top / "plain/deep").stat().st_ino == inode
        assert os.getxattr(kept / "plain", "user.note") == b"later"
        assert not fits(top / "renamed", 2) and not fits(top / "removed", 2)
        run(CAIRN, "queue", "put", top / "jobs", "job")

        links = (top / "plain/deep/file", top / "removed/link")
        c.cairn("quota", "rm", top / "removed")
        os.link(*links)
        run("rm", "-r", top / "plain", top / "removed")
        trash("restore", top / "plain", top / "removed")
        assert os.path.samefile(*links)
        for path in ("plain/deep", "removed/sub"):
            assert (top / path / ".snapshots/good/file").read_text() == f"{path}/file"
        c.cairn("fsck")


def a_file_comes_back_with_its_own_journal_and_through_no_link():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "release/file")
        (top / "current").symlink_to("release")
        database = sqlite3.connect(top / "db", isolation_level=None)
        database.executescript("pragma journal_mode=wal; create table t(x); insert into t select 1")
        snapshot("create", top, "good")
        assert "lacks the journal" in run(CAIRN, "clone", top / "db", c.mount / "alone").stderr
        for statement in ("select 1", "insert into t select 2"):
            database.execute(statement)
            assert_fails(cairn("snapshot", "restore", top / "db", "good", "--replace"), 1,
                         "db-wal is a journal")
        snapshot("create", top, "later")
        assert len(json.loads(snapshot("versions", top / "db", "--json"))["versions"]) == 2
        database.close()
        c.cairn("quota", "set", top, "--bytes", "16K")
        assert_fails(cairn("snapshot", "restore", top / "db", "good", "--replace"), 1, "journal")
        assert sorted(os.listdir(top)) == ["current", "db", "release"]
        c.cairn("quota", "rm", top)
        replace(top / "db")
        assert run("sqlite3", top / "db", "select x from t").stdout == "1\n"

        (top / "current").unlink()
        refused = cairn("snapshot", "restore", top / "current/file", "good")
        assert "symbolic link" in refused.stderr and not (top / "current").exists(), refused


def an_open_database_never_meets_a_restored_journal():
    with cluster(mounts=2, **SMALL) as c:
        app = make(c.mount / "app", "data/readme")
        database = sqlite3.connect(c.mounts[1] / "app/data/db", isolation_level=None)
        database.executescript("""pragma cache_size=1; create table t(x); insert into t select 1;
                                  begin; insert into t select zeroblob(100000)""")
        snapshot("create", c.mount, "good")
        database.execute("commit")
        for path in (app, app / "data/db"):
            refused = cairn("snapshot", "restore", path, "good", "--replace")
            assert refused.returncode != 0 and "database db is open" in refused.stderr, refused
            assert database.execute("select count(*) from t").fetchall() == [(2,)]
        database.close()
        assert sorted(os.listdir(app / "data")) == ["db", "readme"]
        for path in (app, app / "data/db"):
            replace(path)
            checked = run("sqlite3", app / "data/db", "pragma integrity_check; select x from t")
            assert checked.stdout == "ok\n1\n"
        with open(make(app, "duck", "duck.wal") / "duck"):
            snapshot("create", c.mount, "duck")
            assert "duck is open" in cairn("snapshot", "restore", app, "duck", "--replace").stderr
        with open(app / "duck", "wb") as duck:
            duck.truncate(12288)
            fcntl.lockf(duck, fcntl.LOCK_EX)
            assert "duck is open" in cairn("snapshot", "restore", app, "good", "--replace").stderr
        c.cairn("fsck")


def renames_and_full_disks_cause_no_false_success():
    with cluster(**SMALL) as c:
        c.give_disks(200)
        top = make(c.mount / "top", "prod/conf/file", "next/file", "team/file")
        fill(top / "team/data", 3)
        snapshot("schedule", top / "team", "--every", "1h", "--keep", "2h")
        snapshot("create", top, "good")
        run("sh", "-ec", "rm -r prod; mkdir prod; mv next prod/conf; mv team renamed", cwd=top)
        replace(top / "prod/conf/file")
        assert (top / "prod/conf/file").read_text() == "prod/conf/file"
        restore = ("snapshot", "restore", top, "good", "--replace")
        assert "move it back first" in cairn(*restore).stderr
        (top / "renamed").rename(top / "team")

        c.cairn("quota", "set", top, "--bytes", "5M")
        fill(top / "new", 1)
        run("dd", "if=/dev/zero", f"of={c.mount}/all", "bs=1M", "conv=fsync", check=False)
        wait_until(lambda: shutil.disk_usage(c.mount).free < MIB, 30, "the disk's report")
        assert "too full" in cairn(*restore).stderr and (top / "new").exists()


def a_nearly_full_metaserver_does_not_get_replaced_files_to_purge():
    with cluster(**SMALL) as c:
        c.give_disks(1000, "meta1")
        disk = c.directory / "meta1"
        top = make(c.mount / "top", "file")
        fill(top / "data", 3)
        snapshot("create", top, "good")
        c.cairn("quota", "set", top, "--bytes", "5M")
        fill(top / "new", 1)
        usage = shutil.disk_usage(disk)
        run("fallocate", "-l", usage.free - usage.total * 9 // 100, disk / "other")
        wait_until(lambda: "TRASH_PURGED_EARLY" in c.health_codes(), 20, "health to say so")
        refused = cairn("snapshot", "restore", top, "good", "--replace")
        assert "metaserver's disk is too full" in refused.stderr and (top / "new").exists(), refused


def a_recreated_directory_gets_its_layout_and_trash_time_back():
    def policies():
        (top / "probe").mkdir()
        kept = json.loads(trash("set", top / "probe", "--keep", "inherit", "--json").stdout)
        (top / "probe").rmdir()
        return run(CAIRN, "layout", "show", top).stdout, kept["keep_seconds"]

    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "urgent")
        inherited = policies()
        c.cairn("layout", "set", top, "--chunk-size", "1M")
        trash("set", top, "--keep", "7d")
        own = policies()
        snapshot("create", c.mount, "good")
        run("rm", "-r", top)
        top.mkdir()
        snapshot("restore", top, "good", "--replace")
        assert policies() == own != inherited, policies()


def restored_files_are_guarded_as_before():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        top = make(c.mount / "top", "private/key")
        private = top / "private"
        run("setfacl", "-m", f"u:{USER}:-", private)
        c.cairn("quota", "set", private, "--bytes", "1M")
        (private / "key").unlink()
        trash("restore", top, "--to", c.mount / "copy")
        assert "denied" in as_user(USER, f"cat {c.mount}/copy/private/key").stderr

        run("rm", "-r", make(private, "key"))
        private.mkdir()
        assert "ACL" in cairn("trash", "restore", private).stderr and not os.listdir(private)
        run("setfacl", "-m", f"u:{USER}:-", private)
        trash("restore", private)
        assert not fits(private, 2)

        snapshot("create", private, "good")
        run("setfacl", "-b", private)
        replace(private)
        assert "denied" in as_user(USER, f"cat {private}/key").stderr

        private.chmod(0o700)
        snapshot("create", make(private / "newer", "secret"), "own")
        assert "would expose" in cairn("snapshot", "restore", private, "good", "--replace").stderr
        c.cairn("fsck")


def what_was_created_again_hides_nothing():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        top = make(c.mount / "top", "private/key", "notes/a", "notes/b")
        top.chmod(0o777)
        run("sh", "-ec", f"chown -R {USER} private; chmod 700 private", cwd=top)
        run(CAIRN, "queue", "create", top / "jobs")
        run(CAIRN, "queue", "put", top / "jobs", "payload")
        c.cairn("quota", "set", top / "jobs", "--bytes", "1M")
        snapshot("create", top, "good")
        run("sh", "-ec", "rm -r private jobs; mkdir -m 777 private jobs", cwd=top)
        assert as_user(USER, f"cairn snapshot restore {top}/private good --replace").returncode == 0
        assert "denied" in as_user(USER + 1, f"cat {top}/private/key").stderr
        replace(top / "jobs")
        worked = run(CAIRN, "queue", "work", top / "jobs", "--once", "cat", timeout=20)
        assert "payload" in worked.stdout
        assert not fits(top / "jobs", 2)

        run("sh", "-ec", "rm a b; echo >a; for i in $(seq 11); do sed -i s/$/x/ a; done",
            cwd=top / "notes")
        trash("restore", top / "notes", "--program", "rm", "--to", top / "out")
        assert (top / "out/a").read_text() == "notes/a"
        run("sh", "-ec", """ln out/a link; touch -d @1 link; rm -r out
                            mkdir out; printf differs >out/a; touch -d @1 out/a""", cwd=top)
        partial = cairn("trash", "restore", top / "out", "--merge")
        assert partial.returncode == 7 and "the path already exists" in partial.stderr, partial
        c.cairn("fsck")


def a_mounted_directory_stays_in_a_large_tree():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "deep/er/file", *(f"{number}/file" for number in range(300)))
        snapshot("create", top, "good")
        (top / "deep/er/file").write_text("bad")
        place = c.root / "place"
        place.mkdir()
        c.cairn("mount", ":/top/deep/er", place)
        try:
            replace(top)
            assert (place / "file").read_text() == "deep/er/file"
        finally:
            run("umount", place)


def a_path_is_found_after_renames_and_a_refusal_leaves_nothing():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "a/file", "b/file", "c/file", "d/e/file")
        fill(top / "d/e/large", 3)
        os.link(top / "c/file", top / "link")
        snapshot("create", top, "good")
        run("sh", "-ec", "mv a moved; ln -s b a; rm -r c/file d", cwd=top)
        assert "moved/.snapshots/good/file" in snapshot("versions", top / "moved/file")
        refused = cairn("snapshot", "restore", top / "a/file", "good", "--replace")
        assert "now a symbolic link" in refused.stderr and names(top / "b") == ["file"], refused
        snapshot("create", top / "c", "good")
        snapshot("restore", top / "c/file", "good")
        assert (top / "c/file").samefile(top / "link")
        c.cairn("quota", "set", top, "--bytes", "1M")
        assert "quota" in cairn("snapshot", "restore", top / "d/e/large", "good").stderr
        assert not (top / "d").exists()
        c.cairn("fsck")


def restored_jobs_keep_their_order():
    with cluster(**SMALL) as c:
        jobs = c.mount / "jobs"
        run(CAIRN, "queue", "create", jobs)
        first = run(CAIRN, "queue", "put", jobs, "1").stdout.strip()
        shell(f"seq 2 5 | {CAIRN} queue put jobs --lines", c.mount)
        snapshot("create", c.mount, "good")
        assert os.path.basename(replace(first)["kept"]).startswith(".")
        for _ in ("into the live queue", "as a new one"):
            snapshot("restore", jobs, "good", "--replace")
            run(CAIRN, "queue", "put", jobs, "6")
            assert [run(CAIRN, "queue", "work", jobs, "--once", "cat", timeout=20).stdout[0]
                    for _ in range(6)] == list("123456")
            c.cairn("fsck")
            run("rm", "-r", jobs)


def the_clone_of_a_tree_keeps_access_times():
    with cluster(**SMALL) as c:
        os.utime(make(c.mount / "top", "file") / "file", (2000, 1000))
        run(CAIRN, "clone", c.mount / "top", c.mount / "clone")
        assert (c.mount / "clone/file").stat().st_atime == 2000


def a_directory_of_many_entries_is_replaced_in_parts():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", *map(str, range(5000)))
        for number in range(50):
            os.link(top / str(number), top / f"link{number}")
        c.cairn("quota", "set", top, "--inodes", "6000")
        snapshot("create", top, "good")
        before = names(top)
        make(top, "extra")
        assert replace(top)["kept_in_trash"] and names(top) == before
        assert all((top / f"link{number}").samefile(top / str(number)) for number in range(50))
        c.cairn("fsck")


def snapshots_from_above_show_only_to_those_who_could_reach_the_directory():
    with hand_made_cluster(metaservers=1) as c:
        c.root.chmod(0o755)
        top = make(c.mount / "srv", "web/page", "private/project/secret")
        (top / "private").chmod(0o700)
        snapshot("create", top, "before-export")
        c.cairn("export", "set", "tenant", "--path", "/srv/web")
        tenant = export_test.mount(c, "tenant", "/srv/web")
        assert not (tenant / ".snapshots").exists()
        snapshot("create", top, "monday")
        (top / "web/page").write_text("second")
        project = (top / "private/project").rename(top / "web/project")
        (project / "secret").unlink()
        snapshot("create", top, "tuesday")

        assert sorted(os.listdir(tenant / ".snapshots")) == ["monday", "tuesday"]
        assert os.listdir(tenant / "project/.snapshots") == ["tuesday"]
        assert not (tenant / "project/.snapshots/monday").exists()
        assert (project / ".snapshots/monday/secret").exists()  # This must not be cached.
        assert as_user(USER, f"ls {project}/.snapshots").stdout == "tuesday\n"
        assert as_user(USER, f"cat {project}/.snapshots/monday/secret").returncode != 0

        versions = json.loads(snapshot("versions", top / "web/page", "--json"))["versions"]
        assert [(each["snapshots"], each["current"]) for each in versions] == [
            (["before-export", "monday"], False), (["tuesday"], True)], versions
        replace(tenant / "page", "monday")
        assert (top / "web/page").read_text() == "web/page"
        snapshot("rm", top, "monday")
        assert os.listdir(tenant / ".snapshots") == ["tuesday"]
        assert (tenant / ".snapshots").stat().st_ino < 2 ** 53


def a_reader_is_no_writer_and_lost_writes_are_reported():
    with cluster(**SMALL) as c:
        top = make(c.mount / "top", "log")
        with open(top / "log", "rb"):
            fill(top / "log", 16)  # Its fsync leaves nothing to commit at the close.
            run(CAIRN, "freeze", top)
        project = make(c.mount / "project", "kept", "cache/dropped")
        trash("set", project / "cache", "--keep", "off")
        run("rm", "-r", project)
        assert_fails(cairn("trash", "restore", project), 7, "the trash was off")
        c.kill("chunk", 1)
        with open(c.mount / "late", "wb", buffering=0) as file:
            file.write(bytes(MIB))
            (c.mount / "late").unlink()
        dry_run = ("trash", "restore", file.name, "--dry-run")
        wait_until(lambda: "last writes" in cairn(*dry_run).stderr,
                   60, "the mount to give the writes up")
        c.start("chunk", 1)
        assert_fails(cairn("trash", "restore", file.name), 7, "incomplete")


def an_export_comes_back_with_its_directory_and_with_no_other():
    with hand_made_cluster(metaservers=1) as c:
        top = make(c.mount / "srv", "web/page")
        c.cairn("export", "set", "tenant", "--path", "/srv/web")
        snapshot("create", c.mount, "good")
        run("rm", "-r", top)
        snapshot("restore", top, "good")
        assert "removed" not in c.cairn("export", "ls").stdout
        shell("echo old >srv/web/old; rm srv/web/old; rm -r srv", c.mount)
        trash("restore", top)
        wait_until(lambda: "srv/web/old" in listed(c.mount) and listed(c.mount).count("srv") == 1,
                   20, "the restored entries to leave the trash")
        tenant = export_test.mount(c, "tenant", "/srv/web")
        assert names(tenant) == ["page"] and listed(tenant) == ["old"]
        assert (tenant / ".snapshots/good/page").read_text() == "web/page"
        trash("restore", tenant / "old")
        shell("rm -r web; mkdir web; touch web/secret; rm -r web", top)
        trash("restore", top / "web")
        assert "removed" in c.cairn("export", "ls").stdout


def removed_files_come_back_at_a_full_inode_quota():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        top = make(c.mount / "top", "a", "b")
        run("chown", "-R", USER, top)
        c.cairn("quota", "set", "--user", USER, "--inodes", 3)
        shell("rm a b; chmod 555 .", top)
        assert as_user(USER, f"cairn trash restore {top} --dry-run").returncode == 4
        done = as_user(USER, f"chmod 755 {top}; cairn trash restore {top}")
        assert done.returncode == 0 and names(top) == ["a", "b"], done
        assert {path.stat().st_uid for path in (top, top / "a")} == {USER}
        c.cairn("fsck")


if __name__ == "__main__":
    main(removed_files_come_back_at_a_full_inode_quota,
         an_export_comes_back_with_its_directory_and_with_no_other,
         settings_and_open_directories_stay, only_the_result_counts_for_quotas,
         hard_links_quotas_and_queues_come_back, a_directory_of_many_entries_is_replaced_in_parts,
         what_cannot_be_removed_frees_no_quota, an_open_database_never_meets_a_restored_journal,
         renames_and_full_disks_cause_no_false_success,
         a_nearly_full_metaserver_does_not_get_replaced_files_to_purge,
         restored_files_are_guarded_as_before,
         a_recreated_directory_gets_its_layout_and_trash_time_back,
         what_was_created_again_hides_nothing, a_mounted_directory_stays_in_a_large_tree,
         a_path_is_found_after_renames_and_a_refusal_leaves_nothing,
         the_clone_of_a_tree_keeps_access_times, restored_jobs_keep_their_order,
         subdirectories_keep_their_identity_settings_and_history,
         a_file_comes_back_with_its_own_journal_and_through_no_link,
         snapshots_from_above_show_only_to_those_who_could_reach_the_directory,
         a_reader_is_no_writer_and_lost_writes_are_reported)
