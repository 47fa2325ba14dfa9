"""Disks that fill up: ENOSPC is told by the write that found no room, and files can be
removed."""

import contextlib
import errno
import itertools
import mmap
import os
import pathlib
import signal
import tempfile
import unittest.mock

from harness import binaries, cluster, freeze, main, run, wait_until

PIECE = bytes(1 << 20)


@contextlib.contextmanager
def small_disk(size):
    root = tempfile.mkdtemp(prefix="cairn-disk-")
    run("mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", root)
    try:
        with unittest.mock.patch.dict(os.environ, CAIRN_TEST_ROOT=root):
            yield
    finally:
        run("umount", "-l", root, check=False)
        os.rmdir(root)


def write_until_full(file):
    """The pieces that were written before write(2) itself failed."""
    pieces = 0
    while True:
        try:
            assert os.write(file, PIECE) == len(PIECE)
        except OSError as error:
            assert error.errno == errno.ENOSPC, error
            return pieces
        pieces += 1
        # A mount may buffer 64 MiB of a file, which is most of the last 5 % of this small disk.
        if pieces % 16 == 0:
            os.fsync(file)


def the_write_that_finds_no_room_says_so():
    # The last 5 % must also outlast the 100 ms between two looks at the free space.
    with small_disk("2400m"), cluster(meta=1, chunkservers=1, copies=1) as c:
        file = os.open(c.mount / "big", os.O_CREAT | os.O_WRONLY)
        pieces = write_until_full(file)
        assert pieces > 300, pieces
        wait_until(lambda: c.health_codes() & {"FULL", "NEAR_FULL"}, 10, "health to say so")
        os.fsync(file)  # what was acknowledged is there, and nobody is told twice
        os.close(file)
        assert (c.mount / "big").stat().st_size == pieces << 20, "accepted writes were lost"
        (c.mount / "big").unlink()
        wait_until(lambda: not c.health_codes() & {"FULL", "NEAR_FULL"}, 60, "the room to be back")
        (c.mount / "small").write_bytes(b"x" * 100_000)
        assert (c.mount / "small").read_bytes() == b"x" * 100_000


def refused_bytes_are_not_read_back_from_the_page_cache():
    size = 200_000

    def write(file):
        os.pwrite(file, b"n" * size, 0)
        os.fsync(file)

    def store(file):
        with mmap.mmap(file, size) as pages:
            pages[:] = b"n" * size
            pages.flush()

    with small_disk("600m"), cluster(meta=1, chunkservers=1, copies=1) as c:
        changes = {c.mount / f"{change.__name__}{number}": change
                   for change in (write, store) for number in range(3)}
        for path in changes:
            path.touch()
            os.truncate(path, size)
        with open(c.mount / "big", "wb") as big:
            assert_no_room(lambda: [(big.write(PIECE), os.fsync(big)) for _ in itertools.count()])
        wait_until(lambda: "FULL" in c.health_codes(), 10, "health to say so")
        for path, change in changes.items():
            with open(path, "r+b", buffering=0) as file:
                assert file.read() == bytes(size)
                assert_no_room(change, file.fileno())
                assert os.pread(file.fileno(), size, 0) == bytes(size), path
            assert path.read_bytes() == bytes(size), path
        with open(path, "r+b", buffering=0) as file, mmap.mmap(file.fileno(), size) as mapping:
            assert mapping[:] == bytes(size)
            assert_no_room(write, file.fileno())
            wait_until(lambda: mapping[:] == bytes(size), 10, "the mapping to show the file")


@contextlib.contextmanager
def filled_up(directory, metaserver):
    """Somebody else takes all the room that is left there."""
    filler = pathlib.Path(directory) / "filler"
    # A running metaserver may give up its ballast meanwhile, and the filler would take that too.
    freeze(metaserver)
    try:
        with open(filler, "wb", buffering=0) as file:
            assert_no_room(file.writelines, itertools.repeat(PIECE))
    finally:
        os.kill(metaserver, signal.SIGCONT)
    try:
        yield
    finally:
        filler.unlink()


def assert_no_room(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        assert error.errno == errno.ENOSPC, error
    else:
        raise AssertionError(f"there was room for {arguments}")


def files_can_be_removed_while_the_metaservers_disk_is_full():
    with small_disk("600m"), cluster(meta=1, chunkservers=1, copies=1) as c:
        files = [c.mount / f"old-{number}" for number in range(100)]
        for file in files:
            file.write_bytes(b"x")
            os.setxattr(file, "user.x", b"x")
        with filled_up(os.environ["CAIRN_TEST_ROOT"], c.pid("meta1")):
            wait_until(lambda: "META_FULL" in c.health_codes(), 10, "health to say so")
            # A mount goes on creating until it has returned its delegation, which du waits for.
            c.cairn("du", c.mount)
            assert_no_room((c.mount / "new").touch)
            assert_no_room(os.setxattr, files[0], "user.y", bytes(60_000))
            os.removexattr(files[0], "user.x")
            for file in files:
                file.unlink()
            assert not os.listdir(c.mount)
        wait_until(lambda: "META_FULL" not in c.health_codes(), 10, "the room to be back")
        (c.mount / "new").write_bytes(b"x")


def a_full_metaserver_disk_drops_no_accepted_write():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, contextlib.ExitStack() as files:
        c.give_disks(600, "meta1")
        expected = {"inline": b"x", "promoted": b"x" * 4096, "chunks": b"x" * 90000}
        for name, data in {**expected, "mapped": b"x" * 8192}.items():
            (c.mount / name).write_bytes(data)
        c.cairn("du", c.mount)  # Ends the delegation.
        logs = {name: files.enter_context(open(c.mount / name, "r+b", 0)) for name in expected}
        mapped = files.enter_context(open(c.mount / "mapped", "r+b"))
        pages = files.enter_context(mmap.mmap(mapped.fileno(), 0))
        for log in logs.values():
            log.write(b"x")  # Takes the write lease.
            os.fsync(log.fileno())

        def is_refused(name):
            try:
                os.pwrite(logs[name].fileno(), b"y", len(expected[name]))
            except OSError as error:
                assert error.errno == errno.ENOSPC, error
                return True
            expected[name] += b"y"
            os.fsync(logs[name].fileno())
            return False

        with filled_up(c.directory / "meta1", c.pid("meta1")):
            wait_until(lambda: "META_FULL" in c.health_codes(), 10, "health to say so")
            wait_until(lambda: all([is_refused(name) for name in logs]), 20, "write(2) to fail")
            pages[:3] = b"new"
            pages.flush()
            for name, data in expected.items():
                assert data.endswith(b"y") and (c.mounts[1] / name).read_bytes() == data, name
            assert (c.mounts[1] / "mapped").read_bytes().startswith(b"newx")
        wait_until(lambda: not any(map(is_refused, logs)), 20, "write(2) to work again")
        run(binaries() / "cairn", "sync", c.mount)


@contextlib.contextmanager
def large_disk(left_mebibytes):
    """A metaserver has its largest write buffers only on a disk of more than 5 GiB."""
    with small_disk("6g"), cluster(meta=1, chunkservers=1, copies=1) as c:
        disk = pathlib.Path(os.environ["CAIRN_TEST_ROOT"])
        room = os.statvfs(disk)
        run("fallocate", "-l", room.f_bavail * room.f_frsize - (left_mebibytes << 20),
            disk / "other")
        yield c, disk


def make_large_rows(directory, numbers):
    """Each file gets 600 kB of random values, which do not shrink in the tables of the store."""
    for number in numbers:
        (directory / str(number)).touch()
        for key in range(10):
            os.setxattr(directory / str(number), f"user.{key}", os.urandom(60_000))


def a_metaserver_that_fills_a_large_disk_itself_goes_on_removing():
    with large_disk(1100) as (c, _):
        assert_no_room(make_large_rows, c.mount, itertools.count())
        files = list(c.mount.iterdir())
        assert len(files) * 600_000 > 256 << 20, "the store has not merged four full buffers"
        for file in files:
            file.unlink()
        run(binaries() / "cairn", "sync", c.mount)
        assert not os.listdir(c.mount)


def the_ballast_has_room_for_the_store_to_merge_its_buffers():
    """Each start writes the buffer as a table, and the fourth table makes LevelDB merge them."""
    with large_disk(2000) as (c, disk):
        for first in range(0, 400, 100):
            if first > 0:
                c.kill("meta", 1)
                c.start("meta", 1)
            make_large_rows(c.mount, range(first, first + 100))
            run(binaries() / "cairn", "sync", c.mount)
        with filled_up(disk, c.pid("meta1")):
            c.kill("meta", 1)
            c.start("meta", 1)
            for file in list(c.mount.iterdir()):
                file.unlink()
                run(binaries() / "cairn", "sync", c.mount)
            assert not os.listdir(c.mount)


if __name__ == "__main__":
    main(the_write_that_finds_no_room_says_so,
         refused_bytes_are_not_read_back_from_the_page_cache,
         files_can_be_removed_while_the_metaservers_disk_is_full,
         a_full_metaserver_disk_drops_no_accepted_write,
         a_metaserver_that_fills_a_large_disk_itself_goes_on_removing,
         the_ballast_has_room_for_the_store_to_merge_its_buffers)
