"""Mounts with `consistency=bounded` and `eventual` (rule F3)."""

import concurrent.futures
import contextlib
import errno
import fcntl
import multiprocessing
import os
import random
import time

from accounting.books_test import CAIRN, SMALL
from accounting.quota_test import refused
from caching.frozen_test import LARGE, make_data_set, paused
from hand_made import hand_made_cluster
from harness import cluster, main, run, scaled, wait_until
from linearizability_network import Network

BOUND = 2  # seconds


@contextlib.contextmanager
def lagging(c, name, options):
    place = c.root / name
    place.mkdir()
    c.cairn("mount", place, "-o", f"consistency={options}")
    try:
        yield place
    finally:
        run("umount", "-l", place)


def age(path):
    return float(os.getxattr(path, "system.cairn.age"))


def it_only_reads_follows_within_its_bound_and_holds_up_no_writer():
    with cluster(**SMALL) as c:
        contents = make_data_set(c.mount / "set")
        run(CAIRN, "sync", c.mount)
        (c.root / "unused").mkdir()
        bad = c.cairn("mount", c.root / "unused", "-o", "consistency=bounded", check=False)
        assert bad.returncode != 0 and "bounded:5s" in bad.stderr, bad
        with lagging(c, "bounded", "bounded:1s,rw") as place:
            shown = place / "set"
            assert {name: (shown / name).read_bytes() for name in contents} == contents
            assert 0 <= age(shown) < 1 and age(c.mount) == 0
            with refused(errno.EROFS):
                (shown / "new").touch()
            assert run(CAIRN, "put", shown / "new", "text", check=False).returncode != 0
            with open(shown / "empty", "rb") as file, refused(errno.ENOLCK):
                fcntl.flock(file, fcntl.LOCK_SH)

            # A lease would hold these up for the recall timeout.
            with paused(place):
                (c.mount / "set/part/0").write_bytes(b"new")
                (c.mount / "set/empty").unlink()
            assert not c.health_codes()
            wait_until(lambda: (shown / "part/0").read_bytes() == b"new", 10, "the new bytes")
            wait_until(lambda: not (shown / "empty").exists(), 10, "the removal")

            with open(shown / "part/1", "rb", buffering=0) as file:
                assert os.pread(file.fileno(), 3, 0) == contents["part/1"][:3]
                times = (c.mount / "set/part/1").stat()
                with open(c.mount / "set/part/1", "r+b") as writer:
                    writer.write(b"new")
                os.utime(c.mount / "set/part/1", ns=(times.st_atime_ns, times.st_mtime_ns))
                wait_until(lambda: os.pread(file.fileno(), 3, 0) == b"new", 10, "the overwrite")

            with open(shown / "part/2", "rb", buffering=0) as small:
                (c.mount / "set/part/2").unlink()
                wait_until(lambda: os.fstat(small.fileno()).st_nlink == 0, 10, "the removal")
                assert small.read() == contents["part/2"]

            # The name may still stand for the old file, whose bytes are gone.
            for _ in range(5):
                old, new = (shown / "part/3").read_bytes(), os.urandom(LARGE)
                with open(shown / "part/3", "rb") as held:
                    (c.mount / "set/next").write_bytes(new)
                    (c.mount / "set/next").rename(c.mount / "set/part/3")
                    os.posix_fadvise(held.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                    assert held.read() == old
                wait_until(lambda: (shown / "part/3").read_bytes() == new, 10, "the new file")


def an_eventual_mount_reads_the_whole_tree_without_a_quorum():
    with cluster() as c:
        contents = make_data_set(c.mount / "set", files=12)
        run(CAIRN, "sync", c.mount)
        with lagging(c, "eventual", "eventual") as eventual, \
                lagging(c, "bounded", "bounded:1s,timeout=2") as bounded:
            leader = c.leader()
            dead = [leader, leader % 3 + 1]
            for number in dead:
                c.kill("meta", number)
            wait_until(lambda: age(eventual) > 8, 30, "all leases to have ended")
            listed = run("find", eventual / "set", "!", "-type", "d", "-printf", "%P\n").stdout
            assert sorted(listed.split()) == sorted(contents)
            assert {name: (eventual / "set" / name).read_bytes() for name in contents} == contents
            with refused(errno.ETIMEDOUT):
                (bounded / "set").stat()
            for number in dead:
                c.start("meta", number)
            (c.mount / "later").write_text("back")
            for place in (eventual, bounded):
                wait_until((place / "later").exists, 30, "the mount to catch up")


def count_up(directory, seconds):
    """Returns when each number was committed: in a small file, in a large one, and as a size."""
    committed, end = [], time.monotonic() + seconds
    with open(directory / "small", "r+b", buffering=0) as small, \
            open(directory / "large", "r+b", buffering=0) as large:
        while time.monotonic() < end:
            number = len(committed) + 1
            for file in (small, large):
                os.pwrite(file.fileno(), b"%08d" % number, 0)
            (directory / "next").write_bytes(bytes(number))
            (directory / "next").rename(directory / "named")
            os.fsync(small.fileno())
            os.fsync(large.fileno())
            committed.append(time.monotonic())
    return committed


def look(directory, seconds):
    """Returns when each call began, and the number that it has seen."""
    seen, end = set(), time.monotonic() + seconds
    with open(directory / "large", "rb", buffering=0) as large:
        calls = (lambda: int((directory / "small").read_bytes()),
                 lambda: int(os.pread(large.fileno(), 8, 0)),
                 lambda: (directory / "named").stat().st_size)
        while time.monotonic() < end:
            for call in calls:
                began = int(time.monotonic() * 100) / 100
                with contextlib.suppress(TimeoutError):
                    seen.add((began, call()))
    return seen


def no_answer_is_older_than_the_bound_under_partitions():
    seed = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 32)))
    print(f"CAIRN_SEED={seed}")
    chance, seconds = random.Random(seed), scaled(21, 90, "CAIRN_SECONDS")
    with Network(3) as network, hand_made_cluster(network=network) as c, \
            contextlib.ExitStack() as stack:
        for name, size in (("small", 8), ("large", 1 << 16), ("named", 0)):
            (c.mount / name).write_bytes(b"0" * size)
        run(CAIRN, "sync", c.mount)
        places = [stack.enter_context(lagging(c, f"reader{number}", f"bounded:{BOUND}s"))
                  for number in range(3)]
        context = multiprocessing.get_context("spawn")
        with concurrent.futures.ProcessPoolExecutor(4, context) as pool:
            writer = pool.submit(count_up, c.mount, seconds)
            readers = [pool.submit(look, place, seconds) for place in places]
            cuts, end = 0, time.monotonic() + seconds
            while time.monotonic() < end:
                cuts += 1
                chance.choice((network.isolate, network.deafen, network.mute))(cuts % 3 + 1)
                concurrent.futures.wait([writer], 3 * BOUND)
                network.heal()
                concurrent.futures.wait([writer], 1)
            committed = writer.result()
            seen = [answer for reader in readers for answer in reader.result()]
        # An answer is as old as the first commit that it lacks.
        oldest = max(began - committed[number] for began, number in seen
                     if number < len(committed))
        print(f"{cuts} partitions, {len(committed)} commits, {len(seen)} answers; the oldest "
              f"was {oldest:.2f} s old, with a bound of {BOUND} s")
        assert len(committed) > 10 * cuts and 0 < oldest <= BOUND


if __name__ == "__main__":
    main(it_only_reads_follows_within_its_bound_and_holds_up_no_writer,
         an_eventual_mount_reads_the_whole_tree_without_a_quorum,
         no_answer_is_older_than_the_bound_under_partitions)
