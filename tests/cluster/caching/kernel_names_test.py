"""A name that the kernel keeps is gone before another mount's change of it returns (rule L3).

Each round has a new parent, because a mount pauses its grants in a directory after a recall."""

import os
import subprocess
import sys

from harness import cluster, main, run

ROUNDS = 25
LOOK_THEN_COMPUTE = """import os, sys
os.stat(sys.argv[1])
print(flush=True)
while True:
    pass
"""
CREATE_THEN_WAIT = """import os, select, sys
file = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
print(flush=True)
while not select.select([sys.stdin], [], [], int(sys.argv[2]))[0]:
    pass
print(oct(os.fstat(file).st_mode), os.read(file, 9))
"""


def rounds(c, label):
    """Yields a new directory with the subdirectory "old", as each of the two mounts sees it."""
    for number in range(ROUNDS):
        here, there = (mount / f"{label}{number}" for mount in c.mounts)
        (there / "old").mkdir(parents=True)
        (there / "target").mkdir()
        yield here, there


def assert_rename_is_seen(here, there):
    (there / "old").rename(there / "new")
    assert not (here / "old").exists(), f"{here}/old is still there"
    assert (here / "new").is_dir()


def a_rename_by_another_mount_is_seen_at_once():
    with cluster(mounts=2) as c:
        for here, there in rounds(c, "own"):
            (here / "old").stat()
            assert_rename_is_seen(here, there)
        for here, there in rounds(c, "ended"):
            run("stat", here / "old")
            assert_rename_is_seen(here, there)
        for here, there in rounds(c, "busy"):
            with subprocess.Popen([sys.executable, "-c", LOOK_THEN_COMPUTE, here / "old"],
                                  stdout=subprocess.PIPE) as busy:
                try:
                    assert busy.stdout.readline()
                    assert_rename_is_seen(here, there)
                finally:
                    busy.kill()
        for here, there in rounds(c, "moved"):
            (here / "old").rename(here / "target/old")
            assert_rename_is_seen(here / "target", there / "target")


def the_creator_of_a_file_sees_the_change_of_another_mount_at_once():
    with cluster(mounts=2) as c:
        for number, (here, there) in enumerate(rounds(c, "created")):
            with subprocess.Popen([sys.executable, "-c", CREATE_THEN_WAIT, here / "file",
                                   str(number % 2)], text=True, stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE) as creator:
                assert creator.stdout.readline()
                (there / "file").write_text("theirs")
                (there / "file").chmod(0o604)
                assert creator.communicate(timeout=60)[0] == "0o100604 b'theirs'\n"


def a_recall_leaves_a_working_directory_and_a_mount_below_it_alone():
    with cluster(mounts=2) as c:
        here, there = next(rounds(c, "kept"))
        run("mount", "-t", "tmpfs", "none", here / "target")
        home = os.getcwd()
        try:
            os.chdir(here / "old")
            (here / "target").stat()
            (there / "another").mkdir()
            assert os.getcwd() == str(here / "old")
            assert os.path.ismount(here / "target")
        finally:
            os.chdir(home)
            run("umount", here / "target", check=False)


if __name__ == "__main__":
    main(a_rename_by_another_mount_is_seen_at_once,
         the_creator_of_a_file_sees_the_change_of_another_mount_at_once,
         a_recall_leaves_a_working_directory_and_a_mount_below_it_alone)
