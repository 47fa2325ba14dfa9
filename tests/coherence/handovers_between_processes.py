"""A process on each mount at the same time; they meet only in files."""

import fcntl
import mmap
import os
import struct
import time

from isolated import side_by_side

SECONDS = 200.0
# Writer, number and filling. Most long records cross the edge of a page, where the kernel splits a
# write. A file of short ones begins in its inode and moves to a chunk.
RECORDS = {"short": struct.Struct("<II56s"), "long": struct.Struct("<II2992s")}
LEAST_RECORDS = 40  # So many short ones of each writer outgrow the inode.
COUNTER = struct.Struct("<II")    # value, who wrote it


def appends_of_both_are_all_there(handovers):
    """No record is lost or torn, and those of one writer are in order."""
    for name, record in RECORDS.items():
        _append_on_both(handovers, name, record, max(handovers.count // 4, LEAST_RECORDS))


def _append_on_both(handovers, name, record, count):
    def append(writer, directory):
        seconds, fill = [], _filling(record, writer)
        file = os.open(directory / name, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
        for number in range(count):
            began = time.perf_counter()
            assert os.write(file, record.pack(writer, number, fill)) == record.size
            seconds.append(time.perf_counter() - began)
        os.close(file)
        return seconds

    for seconds in _on_both(append, handovers.directories):
        handovers.seconds += seconds
    for directory in handovers.directories:
        _check_records((directory / name).read_bytes(), record, count)


def _filling(record, writer):
    return bytes([writer]) * (record.size - 8)


def _check_records(data, record, count):
    assert len(data) == 2 * count * record.size, \
        f"{len(data)} bytes, {2 * count * record.size} were written"
    following = [0, 0]
    for place, (writer, number, fill) in enumerate(record.iter_unpack(data)):
        assert writer < 2 and fill == _filling(record, writer), f"record {place} is torn"
        assert number == following[writer], \
            f"record {place}: {number} of writer {writer}, expected {following[writer]}"
        following[writer] += 1


def a_ball_goes_to_and_fro(handovers):
    """Each waits until it reads the other's number, and writes the next: nothing but the file tells
    them. Half of a wait is one handover."""
    count = handovers.count
    (handovers.directories[0] / "ball").write_text(_ball(0))

    def play(player, directory):
        seconds = []
        for number in range(player, count, 2):
            began = time.perf_counter()
            _wait_for(directory / "ball", _ball(number))
            seconds.append((time.perf_counter() - began) / 2)
            with open(directory / "ball", "r+") as file:
                file.write(_ball(number + 1))
        return seconds

    for seconds in _on_both(play, handovers.directories):
        handovers.seconds += seconds


def _ball(number):
    return f"{number:08}"


def _wait_for(path, text):
    deadline = time.monotonic() + 30
    while (found := path.read_text()) != text:
        assert time.monotonic() < deadline, f"waited for {text}, still {found}"


def a_counter_under_flock(handovers):
    _count_under(handovers, fcntl.flock)


def a_counter_under_fcntl_locks(handovers):
    _count_under(handovers, fcntl.lockf)


def _count_under(handovers, lock):
    """Both add one under the lock; none is lost. The times are of waiting for it when the other had
    it last."""
    count = handovers.count // 2
    (handovers.directories[0] / "counter").write_bytes(COUNTER.pack(0, 0))

    def add(player, directory):
        seconds = []
        with open(directory / "counter", "r+b", 0) as file:
            for _ in range(count):
                began = time.perf_counter()
                lock(file, fcntl.LOCK_EX)
                waited = time.perf_counter() - began
                value, last = COUNTER.unpack(os.pread(file.fileno(), COUNTER.size, 0))
                os.pwrite(file.fileno(), COUNTER.pack(value + 1, player), 0)
                lock(file, fcntl.LOCK_UN)
                seconds += [waited] if last != player else []
        return seconds

    for seconds in _on_both(add, handovers.directories):
        handovers.seconds += seconds
    for directory in handovers.directories:
        found, _ = COUNTER.unpack((directory / "counter").read_bytes())
        assert found == 2 * count, f"counted to {found}, not {2 * count}"


def _on_both(function, directories):
    """The answers of function(0, first mount's) and function(1, second mount's), begun together."""
    here = mmap.mmap(-1, len(directories))

    def meet(number, directory):
        here[number] = 1
        deadline = time.monotonic() + 30
        while 0 in here[:]:
            assert time.monotonic() < deadline, "the other process did not begin"
        return function(number, directory)

    return side_by_side([lambda number=number, place=place: meet(number, place)
                         for number, place in enumerate(directories)], SECONDS)
