"""Ranges of files on a mount are as on the local file system: room, zeros, holes, copies.

Needs root for the disks of the second case; the first one compares with a file in /tmp.
"""

import ctypes
import errno
import json
import os
import pathlib
import random
import shutil

from harness import cluster, main, scaled, wait_until

MIB = 1 << 20
KEEP_SIZE, PUNCH_HOLE, COLLAPSE_RANGE, ZERO_RANGE, INSERT_RANGE = 1, 2, 8, 16, 32
SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
STEPS = int(os.environ.get("CAIRN_STEPS", 400))
libc = ctypes.CDLL(None, use_errno=True)
libc.fallocate.argtypes = [ctypes.c_int, ctypes.c_int, ctypes.c_int64, ctypes.c_int64]


def fallocate(file, mode, offset, length):
    if libc.fallocate(file.fileno(), mode, offset, length) != 0:
        problem = ctypes.get_errno()
        raise OSError(problem, os.strerror(problem))


def answer(call, *arguments):
    """What the call says: its value, or the name of its error."""
    try:
        return call(*arguments)
    except OSError as problem:
        return errno.errorcode[problem.errno]


def room_taken(path):
    return os.stat(path).st_blocks * 512


def settled_room(path, expected):
    wait_until(lambda: room_taken(path) == expected, 5, f"{path.name} to take {expected} bytes")


def a_random_step(chance):
    """A function of an open file, and its words."""
    offset = chance.randrange(40 * MIB)
    length = chance.choice([1, 100, 4096, 70000, 5 * MIB])
    if chance.random() < 0.5:
        offset, length = offset // 4096 * 4096, max(length // 4096, 1) * 4096
    kind = chance.choice(["write", "allocate", "keep", "punch", "zero", "zero keep", "truncate",
                          "data", "hole", "read"])
    modes = {"allocate": 0, "keep": KEEP_SIZE, "punch": PUNCH_HOLE | KEEP_SIZE,
             "zero": ZERO_RANGE, "zero keep": ZERO_RANGE | KEEP_SIZE}
    words = f"{kind} {offset} {length}"
    if kind in modes:
        return words, lambda f: fallocate(f, modes[kind], offset, length)
    if kind == "write":
        data = (chance.randbytes(64) * (length // 64 + 1))[:length]
        return words, lambda f: os.pwrite(f.fileno(), data, offset)
    if kind == "truncate":
        return words, lambda f: os.ftruncate(f.fileno(), offset)
    if kind == "read":
        return words, lambda f: os.pread(f.fileno(), length, offset)
    whence = os.SEEK_DATA if kind == "data" else os.SEEK_HOLE
    return words, lambda f: next_stretch(f, offset, whence)


def next_stretch(file, offset, whence):
    """True if lseek finds what the bytes say. What a local file system takes for data depends on
    what it has in its cache: here blocks of zeros are holes, and all others are none."""
    if os.fstat(file.fileno()).st_dev == os.stat("/tmp").st_dev:
        return True
    found = answer(os.lseek, file.fileno(), offset, whence)
    size = os.fstat(file.fileno()).st_size
    begin = offset // 4096 * 4096
    bytes_left, at = os.pread(file.fileno(), size, begin), 0
    while at < len(bytes_left):
        if any(bytes_left[at:at + 4096]) == (whence == os.SEEK_DATA):
            break
        at += 4096
    wanted = max(begin + at, offset)
    if wanted >= size:
        wanted = size if whence == os.SEEK_HOLE and offset < size else "ENXIO"
    assert found == wanted, f"lseek {offset} {whence}: {wanted}, not {found}"
    return True


def each_step_gives_what_the_local_file_system_gives():
    print(f"seed {SEED}, {STEPS} steps")
    chance = random.Random(SEED)
    with cluster(chunkservers=3, copies=3) as c:
        local_path, path = c.root / "local", c.mount / "file"
        with open(local_path, "w+b", buffering=0) as local, open(path, "w+b", buffering=0) as file:
            history = []
            for _ in range(STEPS):
                words, step = a_random_step(chance)
                history.append(words)
                wanted, found = answer(step, local), answer(step, file)
                assert wanted == found, f"{history[-8:]}: {str(wanted)[:80]}, not {str(found)[:80]}"
                wanted, found = os.fstat(local.fileno()).st_size, os.fstat(file.fileno()).st_size
                assert wanted == found, f"size after {history[-8:]}: {wanted}, not {found}"
        assert local_path.read_bytes() == path.read_bytes()


def errors_and_limits_are_the_local_ones():
    with cluster(chunkservers=1, copies=1) as c:
        local_path, path = c.root / "local", c.mount / "file"
        local_path.write_bytes(b"x" * 10000)
        path.write_bytes(b"x" * 10000)
        with open(local_path, "r+b") as local, open(path, "r+b") as file:
            for mode, offset, length in [(COLLAPSE_RANGE, 0, 4096), (INSERT_RANGE, 0, 4096),
                                         (PUNCH_HOLE, 0, 4096), (0, -1, 5), (0, 0, 0), (0, 0, -5)]:
                found = answer(fallocate, file, mode, offset, length)
                if mode in (COLLAPSE_RANGE, INSERT_RANGE):
                    assert found in ("EOPNOTSUPP", "ENOTSUP"), found  # one number
                else:
                    assert found == answer(fallocate, local, mode, offset, length), (mode, offset)
            assert answer(os.lseek, file.fileno(), 10000, os.SEEK_DATA) == "ENXIO"
            assert answer(os.lseek, file.fileno(), 10000, os.SEEK_HOLE) == "ENXIO"
            os.ftruncate(file.fileno(), (1 << 63) - 1)
            assert os.fstat(file.fileno()).st_size == (1 << 63) - 1
            assert os.pread(file.fileno(), 100, 1 << 62) == bytes(100)
            assert answer(os.pwrite, file.fileno(), b"x", 1 << 62) == "EFBIG"
            assert os.lseek(file.fileno(), 20000, os.SEEK_HOLE) == 20000
            assert answer(os.lseek, file.fileno(), 20000, os.SEEK_DATA) == "ENXIO"
            os.ftruncate(file.fileno(), 5)
        assert path.read_bytes() == b"xxxxx"


def du_tells_the_room_a_file_takes():
    with cluster(chunkservers=3, copies=3) as c:
        path = c.mount / "file"
        path.write_bytes(os.urandom(20 * MIB))
        settled_room(path, 20 * MIB)
        with open(path, "r+b", buffering=0) as file:
            fallocate(file, PUNCH_HOLE | KEEP_SIZE, MIB, 18 * MIB)
            settled_room(path, 2 * MIB)
            os.ftruncate(file.fileno(), 1 << 40)
            settled_room(path, 2 * MIB)
            os.pwrite(file.fileno(), b"x", 1 << 39)
            os.fsync(file.fileno())
            settled_room(path, 2 * MIB + 4096)
            os.ftruncate(file.fileno(), MIB)
            fallocate(file, KEEP_SIZE, 0, 50 * MIB)
            settled_room(path, 50 * MIB)
            assert os.fstat(file.fileno()).st_size == MIB


def available(c):
    stat = os.statvfs(c.mount)
    return stat.f_bavail * stat.f_frsize


def fill_up(directory):
    directory.mkdir()
    for number in range(10000):
        try:
            with open(directory / str(number), "wb", buffering=0) as file:
                file.write(b"x" * MIB)
                os.fsync(file.fileno())
        except OSError as problem:
            assert problem.errno == errno.ENOSPC, problem
            return
    raise AssertionError("it never runs full")


def reserved_room_can_be_written_when_the_cluster_is_full_and_holes_give_it_back():
    with cluster(chunkservers=3, copies=3) as c:
        c.give_disks(512)
        # A server's first report may still count room that its start has taken for a moment.
        kept = 64 * MIB + 512 * MIB // 20
        wait_until(lambda: available(c) >= shutil.disk_usage(c.loops[0]).free - kept, 10,
                   "df to show the empty disks")
        path = c.mount / "reserved"
        with open(path, "w+b", buffering=0) as file:
            before = available(c)
            os.posix_fallocate(file.fileno(), 0, 64 * MIB)
            wait_until(lambda: available(c) <= before - 60 * MIB, 10, "df to show the room taken")
            fill_up(c.mount / "filling")
            data = os.urandom(64 * MIB)
            for offset in range(0, len(data), MIB):
                assert os.pwrite(file.fileno(), data[offset:offset + MIB], offset) == MIB
            os.fsync(file.fileno())
            assert path.read_bytes() == data
            before = available(c)
            fallocate(file, PUNCH_HOLE | KEEP_SIZE, 0, 64 * MIB)
            wait_until(lambda: available(c) >= before + 50 * MIB, 10, "df to show the room again")
        assert path.read_bytes() == bytes(64 * MIB)


def bytes_moved(pid):
    """Between the kernel and the mount."""
    lines = pathlib.Path(f"/proc/{pid}/io").read_text().splitlines()
    counts = dict(line.split(": ") for line in lines)
    return int(counts["rchar"]) + int(counts["wchar"])


def a_copy_moves_no_bytes_through_the_mount():
    size = scaled(128, 1024, "CAIRN_COPY_MIB") * MIB
    with cluster(chunkservers=2, copies=1) as c:
        source, target = c.mount / "source", c.mount / "target"
        block = os.urandom(MIB)
        with open(source, "wb", buffering=0) as file:
            for number in range(size // MIB):
                file.write(number.to_bytes(8, "little") + block[8:])
            os.fsync(file.fileno())
        pid = c.pid("client1")
        before = bytes_moved(pid)
        with open(source, "rb") as file, open(target, "wb") as copy:
            copied = 0
            while part := os.copy_file_range(file.fileno(), copy.fileno(), size):
                copied += part
        assert copied == size, copied
        moved = bytes_moved(pid) - before
        assert moved < MIB, f"{moved} bytes went through the mount"
        settled_room(target, size)
        with open(target, "rb", buffering=0) as copy:
            for number in range(size // MIB):
                assert copy.read(MIB) == number.to_bytes(8, "little") + block[8:], number
        found = json.loads(c.cairn("fsck", "--json", timeout=300).stdout)
        assert not found["findings"], found


if __name__ == "__main__":
    main(each_step_gives_what_the_local_file_system_gives, errors_and_limits_are_the_local_ones,
         du_tells_the_room_a_file_takes,
         reserved_room_can_be_written_when_the_cluster_is_full_and_holes_give_it_back,
         a_copy_moves_no_bytes_through_the_mount)
