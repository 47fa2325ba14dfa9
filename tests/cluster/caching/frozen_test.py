"""Frozen trees on a real cluster (rules F1, F2 and F4)."""

import contextlib
import errno
import fcntl
import json
import mmap
import os
import re
import select
import signal
import subprocess
import sys

from accounting.books_test import CAIRN, SMALL, USER
from accounting.quota_test import refused
from hand_made import mount_processes
from harness import SOURCE, cluster, freeze, main, run, scaled, wait_until

LARGE = 3 << 20


def make_data_set(top, files=6):
    """Returns the contents by path: small, large and sparse files, in two levels."""
    (top / "part").mkdir(parents=True)
    contents = {f"part/{number}": os.urandom(LARGE if number % 2 else 100)
                for number in range(files)} | {"empty": b""}
    for name, data in contents.items():
        (top / name).write_bytes(data)
    with open(top / "sparse", "wb") as file:
        file.seek(40 << 20)
        file.write(b"end")
    (top / "link").symlink_to("part/1")
    os.setxattr(top / "part/0", "user.label", b"cat")
    return contents | {"sparse": bytes(40 << 20) + b"end", "link": contents["part/1"]}


def read_at(directory, name):
    with open(os.open(name, os.O_RDONLY, dir_fd=directory), "rb") as file:
        return file.read()


def is_writable(directory):
    try:
        os.utime(directory)
        return True
    except PermissionError:
        return False


def nothing_changes_it_and_it_reads_as_before():
    with cluster(mounts=2, **SMALL) as c:
        os.chmod(c.root, 0o755)
        top, other = (mount / "set" for mount in c.mounts)
        contents = make_data_set(top)
        (top / "secret").write_bytes(b"mine")
        (top / "secret").chmod(0o600)
        before = (top / "part/1").stat()
        run(CAIRN, "freeze", top, "--notice", "1s")
        for place in (top, other):
            for change in (lambda: (place / "new").touch(), (place / "empty").unlink,
                           lambda: open(place / "part/1", "r+b"),
                           lambda: os.truncate(place / "part/0", 0),
                           lambda: (place / "part").rename(place.parent / "out"),
                           lambda: os.link(place / "empty", place.parent / "out"),
                           lambda: (place / "part/0").chmod(0o777),
                           lambda: os.setxattr(place / "part/0", "user.label", b"dog")):
                with refused(errno.EPERM):
                    change()
        assert sorted(os.listdir(other)) == ["empty", "link", "part", "secret", "sparse"]
        assert {name: (other / name).read_bytes() for name in contents} == contents
        shown = (other / "part/1").stat()
        assert (shown.st_size, shown.st_mtime_ns) == (before.st_size, before.st_mtime_ns)
        assert os.getxattr(other / "part/0", "user.label") == b"cat"
        assert os.listxattr(other / "part/0") == ["user.label"]
        assert not (other / "absent").exists()
        denied = run("cat", other / "secret", user=USER, check=False)
        assert "Permission denied" in denied.stderr, denied

        with open(other / "sparse", "rb") as sparse, open(other / "part/1", "rb") as held, \
                open(top / "part/1", "rb") as rival:
            assert os.lseek(sparse.fileno(), 0, os.SEEK_DATA) == 40 << 20
            fcntl.flock(held, fcntl.LOCK_EX)
            with refused(errno.EAGAIN):
                fcntl.flock(rival, fcntl.LOCK_EX | fcntl.LOCK_NB)
        run("cp", other / "part/3", other.parent / "copy")
        assert (c.mount / "copy").read_bytes() == contents["part/3"]

        with open(other / "part/5", "rb") as file, \
                mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapped:
            assert mapped[:] == contents["part/5"]
            run(CAIRN, "thaw", top)
            with open(top / "part/5", "r+b") as writer:
                writer.write(b"new")
            assert mapped[:3] == os.pread(file.fileno(), 3, 0) == b"new"
        (top / "part/0").unlink()
        assert not (other / "part/0").exists()

        # The kernel answers a second stat by itself.
        run(CAIRN, "freeze", top)
        directory = os.open(other, os.O_RDONLY)
        first = os.stat("part/1", dir_fd=directory)
        os.stat("part/1", dir_fd=directory)
        with paused(c.mounts[1]):
            assert os.stat("part/1", dir_fd=directory) == first
        os.close(directory)


def a_tree_that_is_being_written_is_not_frozen_and_the_manual_is_true():
    with cluster(mounts=2, **SMALL) as c:
        top = c.mount / "datasets/imagenet"
        top.mkdir(parents=True)
        with open(c.mounts[1] / "datasets/imagenet/growing", "wb", buffering=0) as file:
            file.write(bytes(LARGE))
            answer = run(CAIRN, "freeze", top, check=False)
            assert answer.returncode != 0 and "growing" in answer.stderr, answer
            file.write(b"more")
        assert is_writable(top)
        for number in range(20):
            finished = c.mount / f"finished{number}"
            finished.mkdir()
            (c.mounts[number % 2] / finished.name / "result").write_bytes(bytes(LARGE))
            run(CAIRN, "freeze", finished)
        manual = (SOURCE / "docs/operations/frozen.md").read_text()
        for block in re.findall(r"```sh\n(.*?)```", manual, re.S):
            script = block.replace("/mnt/cairn", str(c.mount)).replace("30s", "1s")
            run("sh", "-ec", 'cairn() { "$0" "$@"; }\n' + script, CAIRN)
        assert is_writable(top)


def readers_go_on_without_a_quorum_until_the_notice_ends():
    with cluster() as c:
        contents = make_data_set(c.mount / "set", files=12)
        run(CAIRN, "freeze", c.mount / "set", "--notice", "20s")
        place = c.root / "reader"
        place.mkdir()
        c.mounts.append(place)
        c.cairn("mount", place, "-o", "timeout=5")
        top = os.open(place / "set", os.O_RDONLY)
        leader = c.leader()
        dead = [leader, leader % 3 + 1]
        try:
            for number in dead:
                c.kill("meta", number)
            names = list(contents)
            assert all(read_at(top, name) == contents[name] for name in names[:4])
            with refused(errno.ETIMEDOUT):  # The chunkservers' leases end meanwhile.
                (place / "absent").stat()
            assert all(read_at(top, name) == contents[name] for name in names[4:])
            assert len(list(os.fwalk(dir_fd=top))) == 2 and os.fstatvfs(top)

            def is_refused():
                try:
                    read_at(top, names[0])
                except OSError as error:
                    return error.errno == errno.ETIMEDOUT
            wait_until(is_refused, 40, "the promise to end")
            for number in dead:
                c.start("meta", number)
            c.leader()
            assert read_at(top, names[1]) == contents[names[1]]
        finally:
            os.close(top)
            run("umount", "-l", place)


# It holds the files open, so the test's own children never close a file of a paused mount.
READER = """
import json, os, sys
top, held = sys.argv[1], {}
for line in sys.stdin:
    seen = set()
    for tree in json.loads(line):
        if tree in held:
            seen.add(os.pread(held[tree], 8, 8000))
            os.close(held[tree])
        held[tree] = os.open(f"{top}/{tree}/in_place", os.O_RDONLY)
        seen.add(os.pread(held[tree], 8, 8000))
        for name in ("in_place", "small", "replaced"):
            with open(f"{top}/{tree}/{name}", "rb") as file:
                data = file.read()
            seen |= {data[:8], data[-8:]}
        seen |= {name[6:].encode() for name in os.listdir(f"{top}/{tree}") if name[:6] == "round-"}
    print(json.dumps(sorted(text.decode() for text in seen)), flush=True)
"""


def rewrite(tree, mark):
    """Sizes and modify times stay, so the kernel cannot notice the change by itself."""
    for name, count in (("in_place", 2000), ("small", 10)):
        with open(os.open(tree / name, os.O_RDWR | os.O_CREAT), "r+b") as file:
            file.write(mark.encode() * count)
        os.utime(tree / name, (1, 1))
    (tree / "next").write_text(mark * 2000)
    (tree / "next").rename(tree / "replaced")
    for old in tree.glob("round-*"):
        old.unlink()
    (tree / f"round-{mark}").touch()


@contextlib.contextmanager
def paused(place):
    process = next(mount_processes(place))
    freeze(process)
    try:
        yield
    finally:
        os.kill(process, signal.SIGCONT)


def a_paused_mount_shows_no_old_byte_after_a_thaw():
    rounds = scaled(2, 20, "CAIRN_ROUNDS")
    with cluster(mounts=2) as c:
        trees = [c.mount / "sets" / str(number) for number in range(50)]
        for tree in trees:
            tree.mkdir(parents=True)
            rewrite(tree, f"{0:08}")
        names = json.dumps([tree.name for tree in trees])
        with subprocess.Popen([sys.executable, "-c", READER, c.mounts[1] / "sets"], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as reader:
            for turn in range(1, rounds + 1):
                for tree in trees:
                    run(CAIRN, "freeze", tree, "--notice", "2s")
                for _ in range(2):
                    print(names, file=reader.stdin, flush=True)
                    assert json.loads(reader.stdout.readline()) == [f"{turn - 1:08}"]
                with paused(c.mounts[1]):
                    for tree in trees:
                        run(CAIRN, "thaw", tree, "--no-wait")
                    for tree in trees:
                        wait_until(lambda: is_writable(tree), 60, "the thaw")
                        rewrite(tree, f"{turn:08}")
                    print(names, file=reader.stdin, flush=True)
                    select.select([reader.stdout], [], [], 0.2)  # The kernel alone may answer.
                assert json.loads(reader.stdout.readline()) == [f"{turn:08}"]
        print(f"{rounds} rounds on {len(trees)} trees, and no old byte")


if __name__ == "__main__":
    main(nothing_changes_it_and_it_reads_as_before,
         a_tree_that_is_being_written_is_not_frozen_and_the_manual_is_true,
         readers_go_on_without_a_quorum_until_the_notice_ends,
         a_paused_mount_shows_no_old_byte_after_a_thaw)
