"""A mirror loses nothing that others keep in its target (docs/operations/mirrors.md)."""

import contextlib
import os
import signal
import time

from harness import binaries, cluster, kill_outright, main, mount_image, run, wait_until
from mirrors.copy_test import SMALL, copying, mounted
from mirrors.mirror_test import Mirror, kept_before, snapshots_of, two_sites
from mirrors.trees import (ADA, MIB, assert_described, assert_equal, cairn, describe, fails,
                           keeping_times, overwrite, overwrite_unnoticed, result_of)
from mounts.accepted_writes_test import extra_mount
from users.incomplete_files_test import host_beside_servers


def interrupt_a_pass(mirror):
    (mirror.source / "slow").write_bytes(os.urandom(3 * MIB))
    with mirror.running("--limit", "1k", "-j1"):
        wait_until((mirror.target / "slow").exists, 60, "half a pass")


def other_snapshots_of(target):
    return [name for name in snapshots_of(target) if not name.startswith("mirror-")]


def work_right_after_a_killed_pass_is_kept():
    with cluster(**SMALL) as c:
        for is_first_pass in (True, False):
            for path in (None, "new", "below/edited", "slow"):
                name = f"{is_first_pass}-{os.path.basename(str(path))}"
                mirror = Mirror(c.mount / name, c.mount / f"{name}-copy")
                (mirror.source / "below").mkdir()
                (mirror.source / "below/edited").write_text("source")
                if not is_first_pass:
                    mirror.run()
                interrupt_a_pass(mirror)
                if path:
                    (mirror.target / path).write_text("work")
                output = cairn("mirror", "run", *mirror.words).stderr
                assert_equal(mirror.source, mirror.target)
                if path:
                    assert f"somebody else may have written {path} " in output, output
                    assert (kept_before("pass", mirror.target) / path).read_text() == "work"
                assert len(other_snapshots_of(mirror.target)) == bool(path)


def a_write_to_a_half_patched_file_is_kept():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        (mirror.source / "db").write_bytes(os.urandom(8 * MIB))
        mirror.run()
        for text in (b"one", b"two"):
            overwrite(mirror.source / "db", 0, text * MIB)
            with mirror.running("--limit", "1k"):
                wait_until(lambda start=2 * text: (mirror.target / "db").read_bytes()[:6] == start,
                           60, "half a patch")
            if text == b"two":
                assert other_snapshots_of(mirror.target) == []
                overwrite(mirror.target / "db", 2 * MIB, b"work")
            mirror.run()
            assert_equal(mirror.source, mirror.target)
        assert (kept_before("pass", mirror.target) / "db").read_bytes()[2 * MIB:][:4] == b"work"


def new_permissions_of_a_directory_stop_the_pass():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        (mirror.source / "team").mkdir()
        mirror.run()
        (mirror.target / "team/lock").touch()
        (mirror.target / "team/lock").unlink()
        mirror.run()
        run("setfacl", "-m", f"u:{ADA}:r", mirror.target / "team")
        mirror.refuses(6, "changed in the target: team")
        mirror.run("--rollback")
        assert_equal(mirror.source, mirror.target)


def a_pass_after_an_unfinished_promotion_needs_a_rollback():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        for name in "ab":
            (mirror.source / name).mkdir()
            (mirror.source / name / "file").write_text(name)
            os.utime(mirror.source / name / "file", (1, 1))
        mirror.run()
        for old, new in ("ac", "ba", "cb"):
            (mirror.source / old).rename(mirror.source / new)
        (mirror.source / "new").mkdir()
        interrupt_a_pass(mirror)
        cairn("snapshot", "create", mirror.target / "new", "obstacle")
        fails(1, "could not be rolled back", "mirror", "promote", mirror.target)
        assert (mirror.target / "a/file").read_text() == "a"
        mirror.refuses(6, "partly promoted")
        mirror.run("--rollback")
        assert_equal(mirror.source, mirror.target)


def a_history_of_hard_links_keeps_its_contents():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        names = ("single", "linked", "linked outside", "gains a name")
        for name in names:
            (mirror.source / name).write_bytes(os.urandom(5 * MIB))
        os.link(mirror.source / "linked", mirror.source / "second name")
        os.link(mirror.source / "linked outside", c.mount / "outside")
        mirror.run()
        overwrite_unnoticed(mirror.source / "linked")
        assert mirror.run()["copied_bytes"] < MIB
        run("cp", "-al", mirror.target, c.root / "history")
        history = describe(c.root / "history")
        os.link(mirror.source / "gains a name", mirror.source / "new name")
        for name in names:
            overwrite_unnoticed(mirror.source / name)
        mirror.run()
        assert_equal(mirror.source, mirror.target)
        assert_described(history, c.root / "history")


def a_whole_copy_outlasts_repeated_failures_to_replace_it():
    with cluster(**SMALL) as c, mounted("tmpfs", c.root / "disk", "-o", "size=8m") as disk:
        mirror = Mirror(c.mount / "data", disk)
        (mirror.source / "db").write_bytes(os.urandom(5 * MIB))
        name = mirror.run()["snapshot"]
        arrived = (disk / "db").read_bytes()
        cairn("snapshot", "rm", mirror.source, name, "--force")
        (mirror.source / "db").write_bytes(os.urandom(9 * MIB))
        for _ in range(2):
            mirror.refuses(7, "No space left")
            assert (disk / "db").read_bytes() == arrived


def the_owner_continues_after_passes_by_root():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        (c.mount / "ada").mkdir()
        os.chown(c.mount / "ada", ADA, ADA)
        for name, target in (("plain", c.root / "plain"), ("cairn", c.mount / "copy")):
            mirror = Mirror(c.mount / "ada", target, name=name, user=ADA)
            cairn("mirror", "run", *mirror.words)
            mirror.run()
            (mirror.source / name).write_bytes(os.urandom(5 * MIB))
            os.chown(mirror.source / name, ADA, ADA)
            with mirror.running("--limit", "1k"):  # As root.
                wait_until(lambda at=target: any(at.glob(".cairn-copy.*")), 60, "half a pass")
            mirror.run()


def a_target_is_mirrored_onward_only_between_passes():
    with cluster(**SMALL) as c:
        first = Mirror(c.mount / "data", c.mount / "copy")
        (first.source / "file").write_text("text")
        first.run()
        second = Mirror(first.target, c.root / "disk", name="disk")
        cairn("mirror", "add", first.target, "tape")
        second.run()
        (first.source / "file").rename(first.source / "zz")
        interrupt_a_pass(first)
        second.refuses(6, "in the middle of a mirror's pass")
        fails(6, "in the middle", "mirror", "run", first.target, "tape", "--", "true")
        assert (second.target / "file").exists()
        first.run("--then", f"{binaries()}/cairn mirror run {first.target} disk {second.target}")
        assert_equal(first.source, second.target)


def nothing_is_copied_into_a_target():
    with cluster(**SMALL) as c:
        outer = Mirror(c.mount / "a", c.root / "disk")
        inner = Mirror(c.mount / "b", outer.target / "b")
        outer.run()
        inner.refuses(6, "is the target of a mirror")
        for target in (outer.target, inner.target):
            fails(6, "is the target of a mirror", "copy", inner.source, target)
        assert os.listdir(outer.target) == [".cairn-mirror"]
        cairn("mirror", "promote", outer.target)
        inner.run()


def a_file_system_below_the_directory_is_named_and_left_out():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        with mounted("tmpfs", mirror.source / "volume") as volume:
            (volume / "file").write_text("text")
            for options in (["-n"], []):
                result = cairn("mirror", "run", *mirror.words, *options)
                assert "volume is not mirrored" in result.stderr, result
                assert "volume/file" not in result.stdout, result


def a_full_target_keeps_what_was_only_renamed():
    with cluster(**SMALL) as c, mounted("tmpfs", c.root / "disk", "-o", "nr_inodes=40") as disk:
        mirror = Mirror(c.mount / "data", disk)
        (mirror.source / "photos").mkdir()
        (mirror.source / "photos/one").write_text("photo")
        mirror.run()
        (mirror.source / "z/2026").mkdir(parents=True)
        (mirror.source / "photos").rename(mirror.source / "z/2026/photos")
        for number in range(50):
            (mirror.source / str(number)).touch()
        assert cairn("mirror", "run", *mirror.words, "-j1", check=False).returncode != 0
        assert (disk / "z/2026/photos/one").exists()

        for number in range(50):
            (mirror.source / str(number)).unlink()
        run("mount", "-o", "remount,nr_inodes=100", disk)
        mirror.run()
        run("mount", "-o", "remount,nr_inodes=20", disk)
        deep = mirror.source.joinpath(*"abcdefghijklmnopqrst")
        deep.mkdir(parents=True)
        (mirror.source / "z").rename(deep / "z")
        for _ in range(2):
            assert cairn("mirror", "run", *mirror.words, check=False).returncode != 0
            assert [path.read_text() for path in disk.rglob("one")] == ["photo"]
        (deep / "z").rename(mirror.source / "y")
        run("rm", "-r", mirror.source / "a")
        run("mount", "-o", "remount,nr_inodes=100", disk)
        assert mirror.run()["copied_files"] == 0
        assert_equal(mirror.source, disk)


def a_plain_target_keeps_the_old_version_until_the_new_one_is_whole():
    with cluster(**SMALL) as c:
        for name in ("replaced", "in a new directory", "linked"):
            mirror = Mirror(c.mount / name, c.root / name)
            file, old = mirror.source / "below/file", os.urandom(3 * MIB)
            file.parent.mkdir()
            file.write_bytes(old)
            if name == "linked":
                os.link(file, file.with_name("link"))
            mirror.run()
            with keeping_times(file):
                if name != "linked":
                    run("rm", "-r", file if name == "replaced" else file.parent)
                file.parent.mkdir(exist_ok=True)
                file.write_bytes(os.urandom(3 * MIB))
            below = mirror.target / "below"
            with mirror.running("--limit", "1k"):
                wait_until(lambda at=below: any(at.glob(".cairn-copy.*")), 60, "half a pass")
            assert (below / "file").read_bytes() == old
            fails(7, "in the middle", "copy", below, c.root / f"{name}-restored")
            assert not any((c.root / f"{name}-restored").glob(".cairn-copy.*"))
            mirror.run()
            assert_equal(mirror.source, mirror.target)


def a_history_that_then_has_made_can_be_promoted():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        mirror.run("--then", f'cp -a "$CAIRN_MIRROR_TARGET" {c.root}/history')
        assert result_of("mirror", "promote", c.root / "history")["consistent"]


def a_disk_that_is_full_to_the_last_block_takes_the_next_pass():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "disk")
        run("mkfs.ext4", "-q", "-m0", "-N2000", c.root / "image", "4M")
        mirror.target.mkdir()
        mount_image(c.root / "image", mirror.target)
        try:
            (mirror.target / "lost+found").rmdir()
            (mirror.source / "junk").mkdir()
            (mirror.source / "thesis").write_text("text")
            mirror.run()
            for number in range(1000):
                (mirror.source / f"junk/{number}").write_bytes(os.urandom(4000))
            for _ in range(3):
                assert cairn("mirror", "run", *mirror.words, check=False).returncode != 0
                run("dd", "if=/dev/zero", f"of={mirror.target}/junk/rest", "bs=1k", check=False)
            run("rm", "-r", mirror.source / "junk")
            mirror.run()
            assert_equal(mirror.source, mirror.target)
        finally:
            run("umount", mirror.target)


def a_target_at_its_quota_takes_the_next_pass():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        (mirror.source / "junk").mkdir()
        (mirror.source / "thesis").write_text("text")
        mirror.run()
        c.cairn("quota", "set", "--path", "/copy", "--bytes", "2M")
        for number in range(600):
            (mirror.source / f"junk/{number}").write_bytes(os.urandom(4000))
        for _ in range(3):
            assert cairn("mirror", "run", *mirror.words, check=False).returncode != 0
        run("rm", "-r", mirror.source / "junk")
        mirror.run()
        assert_equal(mirror.source, mirror.target)
        assert other_snapshots_of(mirror.target) == []


def a_cluster_that_its_history_or_a_patch_has_filled_recovers():
    def rewrite_and_run(*options, size=100 * MIB):
        overwrite(mirror.source / "image", 0, os.urandom(size))
        return cairn("mirror", "run", *mirror.words, *options, check=False, timeout=300).returncode

    with two_sites() as (first, second):
        second.give_disks(400)
        mirror = Mirror(first.mount / "data", second.mount / "copy")
        (mirror.source / "image").touch()
        while rewrite_and_run("--keep", "500s") == 0:
            pass
        wait_until(lambda: rewrite_and_run("--keep", "1s") == 0, 200, "the history to be pruned")
        with open(mirror.source / "image", "ab") as image:  # No second copy fits any more.
            image.write(os.urandom(50 * MIB))
        wait_until(lambda: rewrite_and_run("--keep", "1s", size=0) == 0, 200, "a larger image")
        arrived = describe(mirror.source)
        assert rewrite_and_run(size=150 * MIB) != 0
        assert "with clones" in cairn("mirror", "promote", mirror.target, timeout=300).stderr
        assert_described(arrived, mirror.target)


def no_pass_removes_what_is_still_to_be_restored():
    with cluster(**SMALL) as c:
        for name in ("seen-empty", "restored-at-once"):
            mirror = Mirror(c.mount / name, c.root / name)
            for file in "abc":
                (mirror.source / file).write_bytes(os.urandom(MIB))
            mirror.run()
            wanted = describe(mirror.source)
            run("find", mirror.source, "-type", "f", "-delete")
            if name == "seen-empty":
                mirror.refuses(6, "the source is empty")
                run("cp", "-a", mirror.target / "c", mirror.source)
                mirror.refuses(6, "was empty")
            with copying(mirror.target, mirror.source, "--limit", "1k", "-j1"):
                wait_until((mirror.source / "a").exists, 60, "the restore to begin")
                mirror.refuses(6, "out of this directory")
            mirror.refuses(6, "unfinished 'cairn copy'")
            cairn("copy", mirror.target, mirror.source)
            mirror.run()
            assert_described(wanted, mirror.target)


def an_abandoned_copy_stops_passes_only_until_one_has_accepted_it():
    def abandon_a_copy():
        (mirror.source / "slow").unlink(missing_ok=True)
        with copying(c.root / "import", mirror.source, "--limit", "1k"):
            wait_until((mirror.source / "slow").exists, 60, "half a copy")

    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        (c.root / "import").mkdir()
        (c.root / "import/slow").write_bytes(os.urandom(MIB))
        for name in "abcd":
            (mirror.source / name).write_text(name)
        mirror.run()
        abandon_a_copy()
        (mirror.source / "a").unlink()
        mirror.refuses(6, "remove .cairn-copy")
        mirror.run("--allow-empty")
        (mirror.source / "b").unlink()
        mirror.run()
        assert_equal(mirror.source, mirror.target)
        (mirror.source / "c").unlink()
        abandon_a_copy()
        mirror.refuses(6, "unfinished 'cairn copy'")


def a_promotion_names_the_work_that_it_undoes():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        mirror.run()
        (mirror.target / "early").write_text("work")
        output = cairn("mirror", "promote", mirror.target).stderr
        assert "created in the target: early" in output and "undoing 1 change" in output, output


def a_patch_that_cannot_fit_leaves_the_old_version_until_it_can():
    with cluster(**SMALL) as c, mounted("tmpfs", c.root / "disk", "-o", "size=8m") as disk:
        mirror = Mirror(c.mount / "data", disk)
        (mirror.source / "image").write_bytes(old := os.urandom(6 * MIB))
        mirror.run()
        overwrite(mirror.source / "image", 5 * MIB, os.urandom(4 * MIB))
        for _ in range(2):
            mirror.refuses(7, "No space left")
            assert (disk / "image").read_bytes() == old
        fails(7, "last pass has failed", "copy", disk, c.root / "restored")
        run("mount", "-o", "remount,size=10m", disk)
        mirror.run()
        assert_equal(mirror.source, disk)


def a_pass_without_keep_leaves_the_retention_as_it_is():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        names = []
        for options in (["--keep", "100s"], [], []):
            names.append(mirror.run(*options)["snapshot"])
            wait_for_next_second()
        assert snapshots_of(mirror.target) == names


def wait_for_next_second():
    began = int(time.time())
    wait_until(lambda: time.time() > began + 1.01, 5, "the next second")


def neither_an_old_copy_nor_a_directory_of_targets_is_taken_for_the_target():
    with cluster(**SMALL) as c:
        (c.root / "backups").mkdir()
        mirror = Mirror(c.mount / "data", c.root / "backups/disk")
        mirror.run()  # The disk is not mounted yet.
        wait_for_next_second()
        with mounted("tmpfs", mirror.target):
            mirror.run("--rollback")
        mirror.refuses(6, "check that it is mounted")
        Mirror(c.mount / "other", c.root / "backups").refuses(6, "would remove disk/", "--rollback")


def another_users_unfinished_copy_fails_no_pass():
    with cluster(**SMALL) as c:
        c.root.chmod(0o777)
        (c.mount / "team/import").mkdir(parents=True)
        (c.root / "source").mkdir()
        (c.root / "source/large").write_bytes(os.urandom(5 * MIB))
        os.chown(c.mount / "team", ADA, ADA)
        mirror = Mirror(c.mount / "team", c.root / "plain", user=ADA)
        with copying(c.root / "source", c.mount / "team/import", "--limit", "1k"):
            wait_until(lambda: any(c.mount.glob("team/import/.cairn-copy.*")), 60, "half a copy")
            mirror.run("--without", "owners")
        assert os.listdir(mirror.target / "import") == []
        cairn("copy", c.root / "source", c.mount / "team/import")
        mirror.run("--without", "owners")
        run("diff", "-r", c.root / "source", mirror.target / "import")


def a_restore_notices_a_pass_that_runs_meanwhile():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        (mirror.source / "file").write_bytes(os.urandom(2 * MIB))
        mirror.run()
        with copying(mirror.target, c.root / "restored", "--limit", "1M") as restore:
            wait_until((c.root / "restored/file").exists, 60, "the restore", backs_off=False)
            restore.send_signal(signal.SIGSTOP)
            mirror.run()
            restore.send_signal(signal.SIGCONT)
            assert restore.wait(60) == 7 and "has changed the source" in restore.stderr.read()


def a_read_only_disk_can_be_verified():
    with cluster(**SMALL) as c, mounted("tmpfs", c.root / "disk") as disk:
        mirror = Mirror(c.mount / "data", disk)
        (mirror.source / "file").write_text("text")
        mirror.run()
        run("mount", "-o", "remount,ro", disk)
        assert "0 differences" in cairn("mirror", "verify", *mirror.words).stdout


def a_patch_is_undone_if_its_source_is_unreadable():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        (mirror.source / "image").write_bytes(os.urandom(6 * MIB))
        mirror.run()
        arrived = describe(mirror.target / "image")
        overwrite(mirror.source / "image", MIB, os.urandom(3 * MIB))
        os.truncate(mirror.source / "image", 5 * MIB)
        trace = ["strace", "-e", "trace=pread64"]
        of_loader = run(*trace, binaries() / "cairn", "--version").stderr.count("pread64(")
        result = run(*trace, "-e", f"inject=pread64:error=EIO:when={of_loader + 3}",
                     binaries() / "cairn", "mirror", "run", *mirror.words, "-j1", check=False)
        assert result.returncode == 7 and "Copied 0 files (2.0 MiB)" in result.stdout, result
        assert_described(arrived, mirror.target / "image")
        mirror.run()
        assert_equal(mirror.source, mirror.target)


def hard_links_below_a_quota_of_the_target_are_mirrored_and_rolled_back():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        team = mirror.source / "team"
        team.mkdir()
        (team / "file").write_text("text")
        mirror.run()
        c.cairn("quota", "set", mirror.target / "team", "--bytes", "1G")
        for change in (lambda: os.link(team / "file", team / "link"),
                       lambda: os.rename(team / "link", team / "renamed")):
            change()
            mirror.run()
            assert_equal(mirror.source, mirror.target)
        (mirror.source / "outside").write_text("text")
        mirror.run()
        os.link(mirror.source / "outside", team / "inside")
        mirror.refuses(7, "a directory quota or a mount point")
        (team / "inside").unlink()
        mirror.run()
        published = describe(mirror.source)
        (team / "renamed").unlink()
        interrupt_a_pass(mirror)
        cairn("mirror", "promote", mirror.target)
        assert_described(published, mirror.target)


def a_user_learns_that_roots_target_is_incomplete():
    with cluster(**SMALL) as c, mounted("tmpfs", c.root / "disk", "-o", "size=4M") as disk:
        mirror = Mirror(c.mount / "data", disk / "copy")
        for directory in (mirror.source / "ada", c.mount / "home"):
            directory.mkdir()
            os.chown(directory, ADA, ADA)
        (mirror.source / "ada/large").write_bytes(os.urandom(6 * MIB))
        run("sh", "-c", 'umask 077; "$@"; [ $? = 7 ]', "-", binaries() / "cairn", "mirror", "run",
            *mirror.words)
        c.root.chmod(0o755)
        fails(7, "whose last pass has failed", "copy", mirror.target / "ada", c.mount / "home/back",
              user=ADA)
        fails(6, "is the target of a mirror", "copy", c.mount / "home", mirror.target / "ada/new",
              user=ADA)


def a_copy_above_a_target_leaves_it_alone():
    with cluster(**SMALL) as c:
        (c.root / "disk/below").mkdir(parents=True)
        mirror = Mirror(c.mount / "data", c.root / "disk/below/copy")
        (mirror.source / "file").write_text("text")
        mirror.run()
        for directory in ("other", "below/copy"):
            (c.root / "new" / directory).mkdir(parents=True)
            (c.root / "new" / directory / "file").write_text("new")
            fails(7, "is the target of a mirror", "copy", c.root / "new", c.root / "disk",
                  "--delete")
            assert_equal(mirror.source, mirror.target)
        (c.root / "flat").mkdir()
        (c.root / "flat/below").write_text("a file in place of the directory")
        fails(7, "is the target of a mirror", "copy", c.root / "flat", c.root / "disk", "--delete")
        mirror.run()


def a_second_promotion_protects_the_copy_after_an_abandoned_failback():
    with cluster(**SMALL) as c:
        there = Mirror(c.mount / "old", c.mount / "new")
        (there.source / "file").write_text("old")
        there.run()
        cairn("mirror", "promote", there.target)
        back = Mirror(there.target, there.source)
        back.run("--rollback")
        failed_back = result_of("mirror", "promote", there.source)["promoted_time"]
        wait_until(lambda: time.time() > failed_back + 1, 5, "the next second")
        assert "promoted before" in cairn("mirror", "promote", there.target).stdout
        (there.target / "file").write_text("new work")
        there.refuses(6, "it was promoted", "--rollback")
        back.run("--rollback")
        assert (there.source / "file").read_text() == "new work"


def a_file_that_has_lost_writes_does_not_block_the_failover():
    with host_beside_servers() as (c, point, cut_power):
        mirror = Mirror(point / "data", point / "copy")
        for name in ("db", "old"):
            (mirror.source / name).write_bytes(os.urandom(MIB))
        mirror.run()
        published = describe(mirror.source)
        (mirror.source / "old").rename(mirror.source / "new")
        interrupt_a_pass(mirror)
        cairn("sync", point)
        overwrite(mirror.target / "db", 0, bytes(MIB))
        cut_power()
        assert "db" in cairn("sync", "--list-incomplete", mirror.target, check=False).stdout
        cairn("mirror", "promote", mirror.target)
        assert_described(published, mirror.target)
        cairn("sync", mirror.target)


def a_copy_with_lost_writes_is_kept_only_for_the_work_of_others():
    with host_beside_servers() as (c, point, cut_power):
        plain, edited = mirrors = [Mirror(point / name, point / f"{name}-copy")
                                   for name in ("plain", "edited")]
        for mirror in mirrors:
            (mirror.source / "old").write_text("text")
            mirror.run()
            interrupt_a_pass(mirror)
        overwrite(edited.target / "slow", 2 * MIB, b"work")
        cairn("sync", point)
        for mirror in mirrors:
            overwrite(mirror.target / "slow", MIB, (mirror.source / "slow").read_bytes()[MIB:-MIB])
        cut_power()
        for mirror in mirrors:
            assert "slow" in cairn("sync", "--list-incomplete", mirror.target, check=False).stdout
            mirror.run()
            assert_equal(mirror.source, mirror.target)
        assert not other_snapshots_of(plain.target)
        assert (kept_before("pass", edited.target) / "slow").read_bytes()[2 * MIB:][:4] == b"work"


def a_rollback_repairs_a_plain_target():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        run("sh", "-ec", f"cd {mirror.source}; mkdir d; echo 1 >d/changed; echo 2 >d/removed")
        mirror.run()
        run("sh", "-ec", f"cd {mirror.target}/d; echo damaged >changed; mv removed extra")
        mirror.run("--rollback")
        assert_equal(mirror.source, mirror.target)


def a_lagging_mount_runs_no_backup_command():
    with cluster(**SMALL) as c, extra_mount(c, "ro,consistency=bounded:60s") as (lagging, _):
        cairn("mirror", "add", c.mount, "m")
        fails(2, "consistency=strong", "mirror", "run", lagging, "m", "--", "true")


def a_quota_that_stops_a_promotion_costs_no_snapshot():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        (mirror.source / "team").mkdir()
        (mirror.source / "team/file").write_bytes(os.urandom(3 * MIB))
        mirror.run()
        (mirror.target / "team/file").unlink()
        (mirror.target / "work").write_text("work")
        c.cairn("quota", "set", mirror.target / "team", "--bytes", "1M")
        fails(1, "the target's quota", "mirror", "promote", mirror.target, "--force")
        assert (kept_before("promote", mirror.target) / "work").read_text() == "work"


def the_way_back_needs_a_promoted_source_and_a_mounted_site():
    with cluster(**SMALL) as c:
        there = Mirror(c.mount / "old", c.mount / "new")
        (there.source / "file").write_text("text")
        there.run()
        Mirror(there.target, there.source).refuses(6, "on the source first", "--rollback")
        cairn("mirror", "promote", there.target)
        unmounted = Mirror(there.target, c.root / "mount-point")
        unmounted.refuses(6, "check that it is mounted", "--rollback")
        assert not unmounted.target.exists()
        unmounted.run()


def a_copy_as_a_backup_command_compares_all_files_after_a_problem():
    with cluster(**SMALL) as c:
        top, copy = c.mount / "data", c.root / "copy"
        (top / "below").mkdir(parents=True)
        (top / "large").write_bytes(os.urandom(MIB))
        (top / "below/file").write_text("text")
        cairn("mirror", "add", top, "m")
        words = ("mirror", "run", top, "m", "--", "sh", "-c")
        hidden_change = f"echo -n next >{top}/below/file; touch -r below/file {top}/below/file"
        limited = f"trap '' XFSZ; ulimit -f 100; {binaries()}/cairn copy . {copy}"
        # A copy that is not newer than the change would be compared for that reason.
        next_second = f"until [ $(date +%s) -gt $(stat -c %Z {top}/below/file) ]; do :; done"
        fails(7, "large", *words, f"{hidden_change}; {next_second}; {limited}", timeout=60)
        cairn(*words, f"{binaries()}/cairn copy . {copy} --delete")
        assert (copy / "below/file").read_text() == "next"


def a_crash_after_fdatasync_hides_no_change_from_a_backup_program():
    with cluster(**SMALL) as c, extra_mount(c, "rw") as (point, pid):
        (c.mount / "db").write_bytes(os.urandom(MIB))
        cairn("mirror", "add", c.mount, "m")
        database = os.open(point / "db", os.O_RDWR)
        times = []
        for _ in range(2):
            times.append(cairn("mirror", "run", c.mount, "m", "--", "stat", "-c%y", "db").stdout)
            os.pwrite(database, os.urandom(4096), 0)
            os.fdatasync(database)
        kill_outright(pid)
        with contextlib.suppress(OSError):
            os.close(database)
        for session in c.status()["sessions"]:
            if session["mount_point"] == str(point):
                c.cairn("session", "evict", session["session"])
        assert run("stat", "-c%y", c.mount / "db").stdout > times[1] > times[0]


def the_default_lag_follows_the_interval():
    def lag_after(*settings):
        return result_of("mirror", "add", c.mount, "m", *settings)["max_lag_seconds"] / 3600

    with cluster(**SMALL) as c:
        assert [lag_after(), lag_after("--every", "1h"), lag_after("--max-lag", "5h"),
                lag_after("--every", "2h"), lag_after("--every", "6h")] == [48, 2, 5, 5, 12]


if __name__ == "__main__":
    main(work_right_after_a_killed_pass_is_kept, a_write_to_a_half_patched_file_is_kept,
         new_permissions_of_a_directory_stop_the_pass,
         a_pass_after_an_unfinished_promotion_needs_a_rollback,
         a_history_of_hard_links_keeps_its_contents,
         a_whole_copy_outlasts_repeated_failures_to_replace_it,
         a_target_is_mirrored_onward_only_between_passes, nothing_is_copied_into_a_target,
         a_file_system_below_the_directory_is_named_and_left_out,
         a_full_target_keeps_what_was_only_renamed, a_history_that_then_has_made_can_be_promoted,
         a_plain_target_keeps_the_old_version_until_the_new_one_is_whole,
         a_disk_that_is_full_to_the_last_block_takes_the_next_pass,
         no_pass_removes_what_is_still_to_be_restored, a_promotion_names_the_work_that_it_undoes,
         a_patch_that_cannot_fit_leaves_the_old_version_until_it_can,
         an_abandoned_copy_stops_passes_only_until_one_has_accepted_it,
         a_pass_without_keep_leaves_the_retention_as_it_is,
         neither_an_old_copy_nor_a_directory_of_targets_is_taken_for_the_target,
         another_users_unfinished_copy_fails_no_pass,
         a_restore_notices_a_pass_that_runs_meanwhile, a_read_only_disk_can_be_verified,
         a_patch_is_undone_if_its_source_is_unreadable,
         a_target_at_its_quota_takes_the_next_pass,
         a_cluster_that_its_history_or_a_patch_has_filled_recovers,
         hard_links_below_a_quota_of_the_target_are_mirrored_and_rolled_back,
         a_user_learns_that_roots_target_is_incomplete, a_copy_above_a_target_leaves_it_alone,
         a_second_promotion_protects_the_copy_after_an_abandoned_failback,
         a_file_that_has_lost_writes_does_not_block_the_failover,
         a_copy_with_lost_writes_is_kept_only_for_the_work_of_others,
         a_rollback_repairs_a_plain_target, a_lagging_mount_runs_no_backup_command,
         a_quota_that_stops_a_promotion_costs_no_snapshot,
         the_way_back_needs_a_promoted_source_and_a_mounted_site,
         a_crash_after_fdatasync_hides_no_change_from_a_backup_program,
         a_copy_as_a_backup_command_compares_all_files_after_a_problem,
         the_owner_continues_after_passes_by_root, the_default_lag_follows_the_interval)
