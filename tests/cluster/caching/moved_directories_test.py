"""A directory that another mount has moved is usable under its new path (decision 0055)."""

import concurrent.futures
import contextlib
import functools
import os
import threading

from harness import cluster, main, run


@contextlib.contextmanager
def descriptor_of(path):
    descriptor = os.open(path, os.O_RDONLY)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextlib.contextmanager
def unrelated_renames(here):
    """Keeps the kernel's rename lock of the mount taken nearly all the time."""
    stop = threading.Event()

    def rename(name):
        (here / "x" / name).touch()
        while not stop.is_set():
            (here / "x" / name).rename(here / "y" / name).rename(here / "x" / name)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        renamers = [pool.submit(rename, name) for name in "ab"]
        try:
            yield
        finally:
            stop.set()
        for renamer in renamers:
            renamer.result()


def move(there, name="job"):
    (there / "in" / name).rename(there / "work" / name)


def it_can_be_renamed(here, there):
    move(there)
    (here / "work/job").rename(here / "done/job")
    assert os.listdir(there / "done/job") == ["sub"]
    (there / "done/job").rename(there / "work/job")
    (here / "work/job").rename(here / "in/job")
    assert os.listdir(here / "in/job") == ["sub"]


def it_can_replace_another_moved_directory(here, there):
    (there / "in/job/sub").rename(there / "done/sub")
    move(there)
    (here / "work/job").rename(here / "done/sub")


def it_can_be_renamed_from_inside(here, there):
    with contextlib.chdir(here / "in/job"):
        move(there)
        os.rename("../../work/job", "../../done/job")
        assert os.listdir() == ["sub"]


def it_can_be_listed_beside_other_renames(here, there):
    with unrelated_renames(here):
        for name in map(str, range(10)):
            (here / "in" / name / "a/b").mkdir(parents=True)
            move(there, name)
            assert os.listdir(here / "work" / name / "a") == ["b"]


def it_can_be_found_below_its_former_child(here, there):
    with contextlib.chdir(here / "in/job/sub"):
        (there / "in/job/sub").rename(there / "work/sub")
        (there / "in/job").rename(there / "work/sub/job")
        assert os.listdir("job") == []


def a_working_directory_follows_it(here, there):
    with contextlib.chdir(here / "in/job/sub"):
        move(there)
        for _ in range(3):
            os.path.realpath(here / "work/job")
            assert os.getcwd() == str(here / "work/job/sub")


def a_working_directory_follows_it_after_a_retried_call(here, there):
    move(there)
    (here / "work/job").rename(here / "in/job")
    a_working_directory_follows_it(here, there)


def a_working_directory_follows_a_lookup_that_does_not_use_it(here, there):
    with contextlib.chdir(here / "in/job/sub"):
        move(there)
        for _ in range(3):
            os.close(os.open(here / "work/job", os.O_PATH))
            (there / "work").touch()  # The recall makes the kernel's name expire.
            assert os.getcwd() == str(here / "work/job/sub")


def a_mount_below_follows_it(here, there):
    run("mount", "-t", "tmpfs", "none", here / "in/job/sub")
    try:
        move(there)
        for _ in range(3):
            assert os.path.ismount(here / "work/job/sub")
            (there / "work").touch()
        (here / "work/job").rename(here / "done/job")
        assert os.path.ismount(here / "done/job/sub")
    finally:
        for parent in ("done", "work", "in"):
            run("umount", here / parent / "job/sub", check=False)


def its_old_and_new_nodes_agree(here, there):
    with descriptor_of(here / "in/job") as old:
        move(there)
        (here / "work/job").rename(here / "done/job")
        with descriptor_of(here / "done/job") as new:
            for mode, changed in enumerate((there / "done/job", old, new), 0o700):
                assert os.stat(old) == os.stat(new)
                os.chmod(changed, mode)
                assert {os.stat(node).st_mode & 0o777 for node in (old, new)} == {mode}
            for one, other in ((old, new), (new, old)):
                links = os.stat(other).st_nlink
                os.mkdir("child", dir_fd=one)
                assert os.stat(other).st_nlink == links + 1
                os.stat("child", dir_fd=other)
                os.rename("child", "renamed", src_dir_fd=one, dst_dir_fd=one)
                assert not os.access("child", os.F_OK, dir_fd=other)
                os.stat("renamed", dir_fd=other)
                os.rmdir("renamed", dir_fd=one)
                assert not os.access("renamed", os.F_OK, dir_fd=other)


def on(c, check):
    @functools.wraps(check)
    def case():
        here, there = (mount / check.__name__ for mount in c.mounts)
        for name in ("in/job/sub", "work", "done", "x", "y"):
            (there / name).mkdir(parents=True)
        (here / "in/job/sub").stat()
        # The mount tracks retries by thread, so each case gets a new one.
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(check, here, there).result()
    return case


if __name__ == "__main__":
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as shared:
        try:
            main(*(on(shared, check) for check in (
                it_can_be_renamed, it_can_replace_another_moved_directory,
                it_can_be_renamed_from_inside, it_can_be_listed_beside_other_renames,
                it_can_be_found_below_its_former_child, a_working_directory_follows_it,
                a_working_directory_follows_a_lookup_that_does_not_use_it,
                a_working_directory_follows_it_after_a_retried_call,
                a_mount_below_follows_it, its_old_and_new_nodes_agree)))
        except SystemExit as end:  # The cluster prints its logs after any exception.
            if end.code != 0:
                raise
