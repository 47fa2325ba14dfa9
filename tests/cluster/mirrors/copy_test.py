"""`cairn copy` (docs/operations/copy.md)."""

import contextlib
import json
import mmap
import os
import pathlib
import random
import signal
import subprocess
import tempfile
import time

from harness import binaries, cluster, kill_outright, main, mount_image, run, scaled, wait_until
from mirrors.trees import (ADA, BEN, MIB, assert_equal, cairn, change_randomly, fails,
                           make_awkward_tree, overwrite_unnoticed, result_of)

SMALL = {"meta": 1, "chunkservers": 1, "copies": 1}


@contextlib.contextmanager
def local_trees():
    with tempfile.TemporaryDirectory() as top:
        os.chmod(top, 0o777)
        source = pathlib.Path(top, "source")
        source.mkdir()
        yield source, pathlib.Path(top, "target")


@contextlib.contextmanager
def mounted(kind, place, *options):
    place.mkdir(exist_ok=True)
    run("mount", "-t", kind, *options, kind, place)
    try:
        yield place
    finally:
        run("umount", place)


@contextlib.contextmanager
def copying(*words):
    process = subprocess.Popen([binaries() / "cairn", "copy", *words], text=True,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        yield process
    finally:
        process.kill()
        process.communicate()


def saved_bytes(target):
    with contextlib.suppress(FileNotFoundError):
        files = json.loads((target / ".cairn-copy/progress").read_text())["partial_files"]
        return sum(end - begin for file in files.values() for begin, end in file["copied"])
    return 0


def everything_arrives_and_a_second_run_copies_only_changes():
    with cluster(**SMALL) as c, local_trees() as (source, restored):
        make_awkward_tree(source)
        target = c.mount / "imported"
        assert "missing plain\n" in cairn("copy", "-n", source, target).stdout
        assert not target.exists()
        assert "no differences" in cairn("copy", source, target, "--verify").stdout
        assert_equal(source, target)
        assert not (target / ".cairn-copy").exists()
        assert (target / "sparse").stat().st_blocks < 100
        again = result_of("copy", source, target)
        assert again["copied_files"] == again["compared_bytes"] == 0, again

        overwrite_unnoticed(source / "linked")
        os.setxattr(source / "plain", "user.long", b"other")
        assert "different" in cairn("copy", "-n", source, target).stdout
        assert result_of("copy", source, target)["copied_files"] == 1
        cairn("copy", target, restored)
        assert_equal(source, restored)

        overwrite_unnoticed(target / "plain")
        fails(7, "different plain", "copy", source, target, "--verify", "--dry-run")
        assert result_of("copy", source, target, "--compare-all")["copied_files"] == 1
        assert_equal(source, target)


def repeated_copies_follow_random_changes():
    seed = int(os.environ.get("CAIRN_SEED", 1))
    print(f"     CAIRN_SEED={seed}")
    chance = random.Random(seed)
    with local_trees() as (source, target):
        for _ in range(scaled(25, 500)):
            change_randomly(source, chance, 15)
            cairn("copy", source, target, "--delete", "--allow-empty")
            assert_equal(source, target)


def the_removal_of_a_link_hides_no_change():
    with local_trees() as (source, target):
        (source / "file").write_text("contents")
        os.link(source / "file", source / "link")
        cairn("copy", source, target)
        overwrite_unnoticed(source / "file")
        (source / "link").unlink()
        cairn("copy", source, target, "--delete")
        assert_equal(source, target)


def a_renamed_directory_hides_no_change():
    with local_trees() as (source, target):
        for name in ("v1", "v2"):
            (source / name).mkdir()
            (source / name / "VERSION").write_text(name)
            os.utime(source / name / "VERSION", (1, 1))
        cairn("copy", source, target)
        (source / "v1").rename(source / "old")
        (source / "v2").rename(source / "v1")
        cairn("copy", source, target, "--delete")
        assert_equal(source, target)
        assert result_of("copy", source, target)["compared_bytes"] == 0


def a_swapped_directory_is_compared_even_if_it_changes_afterwards():
    with local_trees() as (source, target):
        for name in ("current", "next"):
            (source / name / "lib").mkdir(parents=True)
            (source / name / "lib/version").write_text(name[:4])
            os.utime(source / name / "lib/version", (1, 1))
        cairn("copy", source, target)
        (source / "current").rename(source / "old")
        (source / "next").rename(source / "current")
        (source / "current/a log").write_bytes(os.urandom(MIB))
        assert "different current/lib/version" in cairn("copy", "-n", source, target).stdout
        with copying(source, target, "--limit", "1k", "-j1"):
            wait_until((target / "current/a log").exists, 60, "half a copy")
        cairn("copy", source, target, "--delete")
        assert_equal(source, target)
        (source / "current/pid").touch()
        (source / "other").touch()
        assert result_of("copy", source, target)["compared_bytes"] == 0

        for name in ("old", "current"):  # Now the source itself is another directory.
            cairn("copy", source / name, target, "--delete")
            assert_equal(source / name, target)


def a_directory_that_was_always_empty_is_emptied_in_the_target():
    with local_trees() as (source, target):
        (source / "logs").mkdir()
        cairn("copy", source, target)
        (target / "logs/run.log").write_text("text")
        cairn("copy", source, target, "--delete")
        assert_equal(source, target)


def snapshots_are_copied_in_any_order():
    with cluster(**SMALL) as c, local_trees() as (_, target):
        live = c.mount / "data"
        live.mkdir()
        for name in ("v1", "v2"):
            (live / "file").write_text(name)
            os.utime(live / "file", (1, 1))
            cairn("snapshot", "create", live, name)
        for source, to in (("v1", target), ("v2", target), ("v1", target), ("..", target),
                           ("v1", live)):
            cairn("copy", live / ".snapshots" / source, to)
            assert_equal(live / ".snapshots" / source, to)
        (live / "below").mkdir()
        (live / "below/file").touch()
        cairn("snapshot", "create", live / "below", "v3")
        fails(2, "lies inside the target", "copy", live / "below/.snapshots/v3", live, "--delete")
        cairn("snapshot", "rm", live / "below", "v3")
        cairn("copy", live / ".snapshots/v2", live, "--delete")
        assert_equal(live / ".snapshots/v2", live)


def users_copy_into_a_shared_directory():
    with local_trees() as (source, target):
        (source / "project").mkdir()
        (source / "project/notes").write_text("text")
        target.mkdir()
        target.chmod(0o777)
        (source / "project").chmod(0o777)
        fails(7, "it belongs to user 0 (--without owners", "copy", source, target, user=ADA)
        for user in (ADA, BEN):
            (source / f"project/{user}").write_text("text")
            cairn("copy", source, target, "--without", "owners", "--verify", user=user)
            (source / "project/notes").chmod(0o644)
        assert target.stat().st_mode & 0o777 == 0o777


def a_file_system_without_extended_attributes_is_copied():
    with local_trees() as (source, target):
        (source / "file").write_text("text")
        run("strace", "-f", "-o", "/dev/null", "-e", "inject=listxattr:error=EOPNOTSUPP",
            binaries() / "cairn", "copy", source, target)
        assert_equal(source, target)


def a_later_run_adds_what_an_earlier_copy_lacks():
    with local_trees() as (source, target):
        make_awkward_tree(source)
        run("rsync", "-aH", f"{source}/", target)
        assert "attributes plain" in cairn("copy", "-n", source, target).stdout
        assert result_of("copy", source, target)["copied_files"] == 0
        assert_equal(source, target)


def a_copy_into_the_parent_leaves_the_source_alone():
    with local_trees() as (source, _):
        (source / "source").mkdir()
        for directory in (source, source / "source"):
            (directory / "zz").write_text(str(directory))
        fails(7, "would overwrite the source", "copy", source, source.parent)
        assert (source / "zz").read_text() == (source.parent / "zz").read_text() == str(source)


def a_copy_works_within_limits_on_threads_and_memory():
    for limit in ("--nproc=20", f"--as={500 * MIB}"):
        with local_trees() as (source, target), open(binaries() / "cairn", "rb") as program:
            for number in range(200):
                (source / str(number)).write_text("text")
            run("setpriv", "--reuid=2077", "prlimit", limit, f"/proc/self/fd/{program.fileno()}",
                "copy", source, target, "--without", "owners", pass_fds=[program.fileno()])
            assert len(os.listdir(target)) == 200


def large_files_are_replaced_in_turn_on_a_nearly_full_disk():
    with local_trees() as (source, target), mounted("tmpfs", target, "-o", "size=48m"):
        for _ in range(2):
            for number in range(8):
                (source / str(number)).write_bytes(os.urandom(5 * MIB))
            cairn("copy", source, target, "--limit", "40M")
            assert_equal(source, target)


def a_time_that_the_target_clamps_is_no_difference():
    with local_trees() as (source, target), mounted("tmpfs", source):
        for name, seconds in (("1601", -11_644_473_600), ("2500", 16_725_225_600)):
            (source / name).touch()
            os.utime(source / name, (0, seconds))
        cairn("copy", source, target, "--verify")


def a_directory_that_moves_meanwhile_is_not_removed():
    with local_trees() as (source, target):
        (source / "a").mkdir()
        (source / "z/project").mkdir(parents=True)
        cairn("copy", source, target)
        (source / "m").write_bytes(os.urandom(2 * MIB))
        with copying(source, target, "--delete", "--limit", "1M", "-j1") as process:
            wait_until((target / "m").exists, 60, "the copy to begin", backs_off=False)
            process.send_signal(signal.SIGSTOP)
            began = time.time()
            wait_until(lambda: time.time() > began + 0.02, 5, "a tick of the clock for files")
            (source / "z/project").rename(source / "a/project")
            process.send_signal(signal.SIGCONT)
            assert process.wait(60) == 7 and (target / "z/project").exists()
        cairn("copy", source, target, "--delete")
        assert_equal(source, target)


def a_killed_copy_continues_inside_a_large_file():
    with local_trees() as (source, target):
        (source / "large").write_bytes(os.urandom(48 * MIB))
        with copying(source, target, "--limit", "4M") as first:
            saved = wait_until(lambda: saved_bytes(target), 60, "a checkpoint")
            fails(6, "another process", "copy", source, target)
            assert first.poll() is None
        assert not (target / "large").exists()
        assert result_of("copy", source, target)["copied_bytes"] <= 48 * MIB - saved
        assert_equal(source, target)


def files_that_an_interrupted_copy_has_not_synced_are_compared():
    with local_trees() as (source, target):
        (source / "a").write_text("contents")
        (source / "b").write_bytes(os.urandom(MIB))
        with copying(source, target, "--limit", "1k", "-j1"):
            wait_until((target / "b").exists, 60, "the second file", backs_off=False)
        overwrite_unnoticed(target / "a")  # As after a power cut.
        cairn("copy", source, target)
        assert_equal(source, target)


def nothing_is_deleted_for_an_empty_unmounted_or_unreadable_source():
    with local_trees() as (source, target):
        with mounted("tmpfs", source / "disk") as disk:
            (disk / "file").write_text("kept")
            (source / "other").write_text("kept")
            cairn("copy", source, target)
        for _ in range(2):
            fails(7, "a file system may be missing", "copy", source, target, "--delete")
            cairn("copy", source, target)
            (source / "disk").chmod(0o755)
        with mounted("tmpfs", source):
            fails(6, "the source is empty", "copy", source, target, "--delete")
        (source / "disk/stray").touch()
        fails(7, "a file system may be missing", "copy", source, target, "--delete")
        run("chown", "-R", ADA, target)
        (source / "disk").chmod(0o700)
        fails(7, "disk: cannot open: Permission denied", "copy", source, target, "--delete",
              "--without", "owners", user=ADA)
        assert (target / "disk/file").read_text() == (target / "other").read_text() == "kept"
        cairn("copy", source, target, "--delete", "--allow-empty")
        assert_equal(source, target)
        fails(2, "lies inside it", "copy", source, source / "disk/below")
        fails(2, "would remove it", "copy", source / "disk", source, "--delete")


def what_cannot_be_copied_is_listed_and_the_rest_arrives():
    with local_trees() as (source, target):
        for name in ("labelled", "shared", "theirs"):
            (source / name).write_text(name)
        os.setxattr(source / "labelled", "user.label", b"x")
        run("setfacl", "-m", f"u:{ADA}:r", source / "shared")
        with mounted("ramfs", target):
            for _ in range(2):
                result = fails(7, "2 paths could not be copied", "copy", source, target)
                assert "shared: cannot store the ACL" in result.stderr, result
                assert "(--without acls accepts this)" in result.stderr, result
            cairn("copy", source, target, "--without", "acls,xattrs", "--verify")
        (source / "huge").write_bytes(os.urandom(6 * MIB))
        with mounted("tmpfs", target, "-o", "size=5m"):
            fails(7, "huge: cannot write: No space left", "copy", source, target, "-j1",
                  "--without", "xattrs")
            assert sorted(os.listdir(target)) == ["labelled", "shared", "theirs"]


def an_ordinary_user_copies_read_only_trees():
    with local_trees() as (source, target):
        (source / "objects").mkdir()
        (source / "objects/pack").write_text("one")
        os.setxattr(source / "objects/pack", "user.a", b"1")
        run("chown", "-R", f"{ADA}:{ADA}", source)
        run("chmod", "-R", "a-w", source)
        cairn("copy", source, target, user=ADA)
        (source / "objects/pack").rename(source / "objects/other")
        cairn("copy", source, target, "--delete", user=ADA)
        assert_equal(source, target)

        (source / "objects/other").chmod(0o4755)
        fails(7, "--without owners", "copy", source, f"{target}2", user=BEN)
        cairn("copy", source, f"{target}2", "--without", "owners", user=BEN)
        assert os.stat(f"{target}2/objects/other").st_mode & 0o7777 == 0o755


def no_link_in_the_target_leads_out_of_it():
    with local_trees() as (source, target), local_trees() as (outside, _):
        (source / "directory").mkdir()
        for path in (source / "directory/file", source / "file", source / "shared"):
            path.write_text("new")
        (outside / "file").write_text("old text")
        target.mkdir()
        (target / "directory").symlink_to(outside)
        (target / "file").symlink_to(outside / "file")
        (target / "extra").symlink_to(outside)
        os.link(outside / "file", target / "shared")
        cairn("copy", source, target, "--delete")
        assert_equal(source, target)
        assert (outside / "file").read_text() == "old text"


def a_file_that_changes_meanwhile_is_named():
    with local_trees() as (source, target):
        (source / "log").write_bytes(os.urandom(3 * MIB))
        with copying(source, target, "--limit", "1M") as process:
            wait_until((target / "log").exists, 60, "the copy to begin", backs_off=False)
            process.send_signal(signal.SIGSTOP)
            overwrite_unnoticed(source / "log")
            process.send_signal(signal.SIGCONT)
            assert process.wait(60) == 7
            assert "log: it changed while it was being copied" in process.stderr.read()
        cairn("copy", source, target)
        assert_equal(source, target)


def a_copy_ends_when_its_mount_dies_and_then_resumes():
    with cluster(mounts=2, **SMALL) as c, local_trees() as (source, _):
        for number in range(300):
            (source / str(number)).write_bytes(os.urandom(50_000))
        with copying(source, c.mount / "copy", "--limit", "2M") as process:
            wait_until((c.mount / "copy/150").exists, 60, "some files")
            kill_outright(c.pid("client1"))
            assert process.wait(60) != 0
            assert len(process.stderr.read().splitlines()) < 40
        wait_until(lambda: cairn("copy", source, c.mounts[1] / "copy", check=False).returncode != 6,
                   90, "the dead mount's lock to end")
        assert_equal(source, c.mounts[1] / "copy")


def a_million_files_need_little_memory():
    files = scaled(50_000, 1_000_000)
    with local_trees() as (source, target):
        image = source.parent / "image"
        run("mkfs.ext4", "-q", "-N", 2 * files + 9000, image, "4G")
        mount_image(image, source)
        try:
            (source / "flat").mkdir()
            for number in range(files):
                os.mknod(source / f"flat/sample-of-a-data-set-{number:08}.jpg")
            for _ in range(2):
                with copying(source / "flat", source / "copy") as process:
                    _, status, usage = os.wait4(process.pid, 0)
                print(f"     {usage.ru_maxrss >> 10} MiB for {files} files")
                assert status == 0 and usage.ru_maxrss < 256 << 10
            assert len(os.listdir(source / "copy")) == files
        finally:
            run("umount", source)


def nothing_is_removed_from_a_bind_mount():
    with tempfile.TemporaryDirectory() as top:
        source, target, precious = (pathlib.Path(top, name) for name in ("a", "b", "precious"))
        for directory in (source, target, precious):
            directory.mkdir()
            (directory / "file").touch()
        (target / "bound").mkdir()
        run("mount", "--bind", precious, target / "bound")
        try:
            fails(7, "another file system is mounted there", "copy", source, target, "--delete")
        finally:
            run("umount", target / "bound")
        assert os.listdir(precious) == ["file"]


def a_second_store_to_a_mapped_page_is_copied():
    with tempfile.TemporaryDirectory() as top:
        disk, target = pathlib.Path(top, "disk"), pathlib.Path(top, "copy")
        run("mkfs.ext4", "-q", f"{top}/image", "16M")
        disk.mkdir()
        mount_image(f"{top}/image", disk)
        try:
            (disk / "db").write_bytes(bytes(1000))
            with open(disk / "db", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
                for text in (b"first", b"final"):
                    mapping[:5] = text
                    wait_until(lambda end=time.time() + 0.1: time.time() > end, 5, "a clock tick")
                    cairn("copy", disk, target)
                    assert (target / "db").read_bytes()[:5] == text
        finally:
            run("umount", disk)


if __name__ == "__main__":
    main(everything_arrives_and_a_second_run_copies_only_changes,
         repeated_copies_follow_random_changes, the_removal_of_a_link_hides_no_change,
         a_swapped_directory_is_compared_even_if_it_changes_afterwards,
         a_directory_that_was_always_empty_is_emptied_in_the_target,
         snapshots_are_copied_in_any_order, users_copy_into_a_shared_directory,
         a_file_system_without_extended_attributes_is_copied,
         a_later_run_adds_what_an_earlier_copy_lacks,
         a_directory_that_moves_meanwhile_is_not_removed,
         large_files_are_replaced_in_turn_on_a_nearly_full_disk,
         a_time_that_the_target_clamps_is_no_difference,
         a_copy_works_within_limits_on_threads_and_memory,
         a_copy_into_the_parent_leaves_the_source_alone,
         a_renamed_directory_hides_no_change, a_killed_copy_continues_inside_a_large_file,
         files_that_an_interrupted_copy_has_not_synced_are_compared,
         nothing_is_deleted_for_an_empty_unmounted_or_unreadable_source,
         what_cannot_be_copied_is_listed_and_the_rest_arrives,
         an_ordinary_user_copies_read_only_trees, no_link_in_the_target_leads_out_of_it,
         a_file_that_changes_meanwhile_is_named, a_copy_ends_when_its_mount_dies_and_then_resumes,
         nothing_is_removed_from_a_bind_mount, a_second_store_to_a_mapped_page_is_copied,
         a_million_files_need_little_memory)
