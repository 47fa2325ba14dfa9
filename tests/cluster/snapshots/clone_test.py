"""cp and copy_file_range make clones of large files (docs/operations/snapshots.md).

CAIRN_CLONE_MIB and CAIRN_ROUNDS set the sizes.
"""

import os
import time

from accounting.books_test import SMALL
from accounting.quota_test import limited
from harness import cluster, main, run, scaled, sha256
from snapshots.snapshot_test import BLOCK, read_anew, seeded, take

MIB = 1 << 20
LARGE = 17 * MIB + 5


def stored(c):
    """Returns the room that the chunks of the first chunkserver take."""
    total = 0
    for path in c.chunk_files(1):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            pass
    return total


def a_copy_takes_no_room_and_goes_its_own_way():
    with cluster(mounts=2, **SMALL) as c:
        data = os.urandom(LARGE)
        with open(c.mount / "source", "w+b", buffering=0) as source:
            source.write(data)
            run("cp", c.mount / "source", c.mount / "copy")
            assert stored(c) < LARGE + MIB
            os.pwrite(source.fileno(), b"source", 1)
            with open(c.mounts[1] / "copy", "r+b") as copy:
                copy.seek(LARGE - 2)
                copy.write(b"copy")
            assert read_anew(source.fileno(), LARGE, 0) == data[:1] + b"source" + data[7:]
        assert (c.mount / "copy").read_bytes() == data[:-2] + b"copy"
        assert stored(c) < LARGE + MIB


def copy_extents(source, target):
    """It seeks over holes, as cp does."""
    size, at = os.fstat(source).st_size, 0
    while at < size:
        at = os.lseek(source, at, os.SEEK_DATA)
        at += os.copy_file_range(source, target, os.lseek(source, at, os.SEEK_HOLE) - at, at, at)


def the_count_of_every_copy_fits_an_int():
    size = (5 << 30) + 4
    marks = [0, (2 << 30) - BLOCK - 2, (4 << 30) - 2 * BLOCK - 2, size - 4]
    with cluster(**SMALL) as c, open(c.mount / "source", "w+b", buffering=0) as source:
        for at in marks:
            os.pwrite(source.fileno(), b"mark", at)
        for shift in (0, BLOCK):  # The first copy is a clone, and the chunkservers make the second.
            with open(c.mount / str(shift), "w+b", buffering=0) as target:
                at = 0
                while at < size:
                    count = os.copy_file_range(source.fileno(), target.fileno(), 1 << 40,
                                               at, at + shift)
                    assert 0 < count < 1 << 31, count
                    at += count
                assert os.fstat(target.fileno()).st_size == size + shift
                assert all(os.pread(target.fileno(), 4, at + shift) == b"mark" for at in marks)


def only_what_was_asked_for_is_cloned():
    with cluster(**SMALL) as c:
        data = os.urandom(LARGE)
        (c.mount / "source").write_bytes(data)
        with open(c.mount / "source", "r+b", buffering=0) as source:
            for number, calls in enumerate(([(0, 0, 100)], [(MIB, MIB, LARGE)], [(MIB, 0, LARGE)],
                                            [(0, 0, 16 * MIB + 1), (17 * MIB, 17 * MIB, 5)])):
                expected = bytearray()
                with open(c.mount / str(number), "w+b", buffering=0) as target:
                    for origin, at, length in calls:
                        count = os.copy_file_range(source.fileno(), target.fileno(), length,
                                                   origin, at)
                        expected = expected.ljust(at, b"\0") + data[origin:origin + count]
                    assert target.read() == expected, calls

            # The source changes between two calls, and then the target does.
            with open(c.mount / "target", "w+b", buffering=0) as target:
                os.copy_file_range(source.fileno(), target.fileno(), 16 * MIB, 0, 0)
                os.pwrite(source.fileno(), b"later", 0)
                os.copy_file_range(source.fileno(), target.fileno(), MIB, 16 * MIB, 16 * MIB)
                os.pwrite(target.fileno(), b"own", MIB)
                os.copy_file_range(source.fileno(), target.fileno(), MIB, 17 * MIB, 17 * MIB)
                assert read_anew(target.fileno(), LARGE, 0) == data[:MIB] + b"own" + data[MIB + 3:]

        with open(c.mount / "sparse", "w+b", buffering=0) as source, \
                open(c.mount / "image", "wb") as target:
            for at in (MIB, 20 * MIB, 40 * MIB):
                os.pwrite(source.fileno(), data[:2 * MIB], at)
            take(c.mount, "settled")  # Otherwise the leader may find the file too fresh to clone.
            before = stored(c)
            copy_extents(source.fileno(), target.fileno())
        assert sha256(c.mount / "image") == sha256(c.mount / "sparse") and stored(c) < before + MIB


def snapshots_are_cloned_quotas_hold_and_noclone_copies():
    with cluster(**SMALL) as c:
        data, plain, quota = os.urandom(LARGE), c.root / "plain", limited(c, "q", "--bytes", "30M")
        (quota / "file").write_bytes(data)
        kept = take(quota, "one")
        (quota / "file").unlink()
        run("cp", kept / "file", quota / "file")
        assert (quota / "file").read_bytes() == data and stored(c) < LARGE + MIB
        assert "quota exceeded" in run("cp", kept / "file", quota / "more", check=False).stderr
        plain.mkdir()
        c.mounts.append(plain)
        c.cairn("mount", plain, "-o", "noclone")
        before = stored(c)
        run("cp", plain / "q/file", plain / "copy")
        assert (plain / "copy").read_bytes() == data and stored(c) > before + LARGE - MIB


def a_huge_file_is_copied_within_a_second():
    mebibytes, data = int(os.environ.get("CAIRN_CLONE_MIB", 10 << 10)), os.urandom(MIB)
    with cluster(**SMALL) as c:
        with open(c.mount / "source", "wb", buffering=0) as file:
            for number in range(mebibytes):
                file.write(number.to_bytes(8, "big") + data[8:])
            os.fsync(file)
        before, began = stored(c), time.monotonic()
        run("cp", c.mount / "source", c.mount / "copy")
        took = time.monotonic() - began
        print(f"     cp of {mebibytes} MiB took {took:.3f} s")
        assert stored(c) < before + MIB
        run("cmp", c.mount / "source", c.mount / "copy")
        assert took < 1


def a_file_that_was_just_written_is_copied_with_all_its_bytes():
    """The leader may have a smaller file copied, so most rounds use one with a hole of 1 GiB."""
    generator = seeded()
    with cluster(mounts=2, **SMALL) as c:
        models = {"dense": bytearray(generator.randbytes(16 * MIB)), "sparse": bytearray(MIB)}
        for number in range(scaled(200, 10_000, "CAIRN_ROUNDS")):
            writer, copier, reader = (generator.choice(c.mounts) for _ in range(3))
            if number % 50 == 0:
                for name, model in models.items():
                    (writer / name).write_bytes(model)
                os.truncate(writer / "sparse", 1 << 30)
            name = "dense" if number % 10 == 0 else "sparse"
            model = models[name]
            with open(writer / name, "r+b", buffering=0) as source:
                for _ in range(3):
                    at = generator.randrange(len(model) + 1)
                    model[at:at + BLOCK] = generator.randbytes(BLOCK)
                    os.pwrite(source.fileno(), model[at:at + BLOCK], at)
                if name == "dense":
                    run("cp", copier / name, copier / "copy")
                else:
                    with open(copier / name, "rb") as origin, open(copier / "copy", "wb") as copy:
                        os.copy_file_range(origin.fileno(), copy.fileno(), 1 << 30)
            with open(reader / "copy", "rb") as copy:
                assert copy.read(len(model)) == model, number
            if generator.random() < 0.9:
                (copier / "copy").unlink()


if __name__ == "__main__":
    main(a_copy_takes_no_room_and_goes_its_own_way, only_what_was_asked_for_is_cloned,
         snapshots_are_cloned_quotas_hold_and_noclone_copies, a_huge_file_is_copied_within_a_second,
         a_file_that_was_just_written_is_copied_with_all_its_bytes,
         the_count_of_every_copy_fits_an_int)
