"""Bytes written through one mount are read through the other. One function per kind of handover."""

import contextlib
import mmap
import os
import signal
import time

from patterns import pattern


def _length(number):
    """Within a page, over several; now and then over the edge of a chunk."""
    return [100, 4096, 20000, 5000][number % 4] if number % 50 else (1 << 20) + 100


def closed_bytes_are_read(handovers):
    for number, here, there in handovers.turns():
        data = pattern(number, _length(number))
        file = open(here / "file", "wb", 0)
        file.write(data)
        began = time.perf_counter()
        file.close()
        handovers.check(number, began, (there / "file").read_bytes, data)


def written_bytes_are_read_before_the_close(handovers):
    """Both have the file open all the time."""
    files = {place: os.open(place / "file", os.O_RDWR | os.O_CREAT)
             for place in handovers.directories}
    try:
        for number, here, there in handovers.turns():
            offset, data = number * 1000 % 50000, pattern(number, 3000)
            began = time.perf_counter()
            os.pwrite(files[here], data, offset)
            handovers.check(number, began, lambda: os.pread(files[there], 3000, offset), data)
    finally:
        for descriptor in files.values():
            os.close(descriptor)


def a_new_end_is_read_while_others_stat(handovers):
    """The kernel applies replies late and discards others for them. With a wrong size it ends a
    read early, or zeroes a page into which a write has just put its bytes."""
    _make(handovers, 0)
    paths = [place / "file" for place in handovers.directories]
    with open(paths[0], "r+b", 0) as first, open(paths[1], "r+b", 0) as second, \
            _stat_all_the_time(paths * 3):
        files = dict(zip(handovers.directories, (first.fileno(), second.fileno())))
        end = 0
        for number, here, there in handovers.turns():
            began = time.perf_counter()
            if number % 3 == 2:
                end -= 5000
                os.ftruncate(files[here], end)
                offset, data = end, b""
            else:
                offset, data = end, pattern(number, 3000)
                end += os.pwrite(files[here], data, offset)
            handovers.check(number, began, lambda: os.pread(files[there], 3000, offset), data)


@contextlib.contextmanager
def _stat_all_the_time(paths):
    """Each path has a process of its own. It has a low priority, so that it is often late."""
    parent, children = os.getpid(), []
    for path in paths:
        child = os.fork()
        if child == 0:
            try:
                os.nice(10)
                while os.getppid() == parent:
                    os.stat(path)
            finally:
                os._exit(0)
        children.append(child)
    try:
        yield
    finally:
        for child in children:
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)


def a_mapping_that_was_synced_is_read(handovers):
    _make(handovers, 65536)
    for number, here, there in handovers.turns():
        offset, data = number * 1000 % 60000, pattern(number, 3000)
        with open(here / "file", "r+b", 0) as file, mmap.mmap(file.fileno(), 65536) as mapping:
            mapping[offset:offset + 3000] = data
            began = time.perf_counter()
            mapping.flush()
            handovers.check(number, began, lambda: _read(there / "file", offset, 3000), data)


def a_mapping_shows_what_was_written(handovers):
    """Pages that were looked at before the other mount wrote."""
    _make(handovers, 65536)
    mappings = {}
    for place in handovers.directories:
        with open(place / "file", "r+b", 0) as file:
            mappings[place] = mmap.mmap(file.fileno(), 65536)
    for number, here, there in handovers.turns():
        offset, data = number * 1000 % 60000, pattern(number, 3000)
        mappings[there][offset:offset + 3000]  # it has these pages
        with open(here / "file", "r+b", 0) as file:
            file.seek(offset)
            file.write(data)
            began = time.perf_counter()
        handovers.check(number, began, lambda: mappings[there][offset:offset + 3000], data)
    for mapping in mappings.values():
        mapping.close()


def what_was_stored_in_a_mapping_stays_beside_what_others_write(handovers):
    """In one page, and nobody syncs it. The small file lives in its inode."""
    sizes = {"file": 65536, "small": 4096}
    here = handovers.directories[0]  # which has both open until the end
    files = {name: open(here / name, "wb", 0) for name in sizes}
    for name, size in sizes.items():
        files[name].write(bytes(size))
    mappings = {}
    for place in handovers.directories:
        for name, size in sizes.items():
            with open(place / name, "r+b", 0) as file:
                mappings[place, name] = mmap.mmap(file.fileno(), size)
    for number, here, there in handovers.turns():
        name = "small" if number % 4 < 2 else "file"
        page = number * 4096 % sizes[name]
        stored, written = pattern(number, 100), pattern(number + 1, 100)
        mappings[here, name][page:page + 100] = stored
        with open(there / name, "r+b", 0) as file:
            os.pwrite(file.fileno(), written, page + 2000)
            began = time.perf_counter()
        for place in (there, here):
            handovers.check(number, began, lambda: _read(place / name, page, 2100),
                            stored + bytes(1900) + written)
    for opened in (*mappings.values(), *files.values()):
        opened.close()


def a_truncated_file_is_short(handovers):
    for number, here, there in handovers.turns():
        data = pattern(number, 10000)
        (here / "file").write_bytes(data)
        assert len((there / "file").read_bytes()) == 10000
        began = time.perf_counter()
        os.truncate(here / "file", number % 9999)
        handovers.check(number, began, (there / "file").read_bytes, data[:number % 9999])


def a_longer_file_has_no_old_bytes(handovers):
    """What was cut off on one mount does not come back when the other makes the file longer."""
    for number, here, there in handovers.turns():
        data = pattern(number, 10000)
        (here / "file").write_bytes(data)
        os.truncate(there / "file", 100)
        began = time.perf_counter()
        os.truncate(here / "file", 9000)
        handovers.check(number, began, (there / "file").read_bytes, data[:100] + bytes(8900))


def _make(handovers, length):
    (handovers.directories[0] / "file").write_bytes(bytes(length))


def _read(path, offset, length):
    with open(path, "rb", 0) as file:
        return os.pread(file.fileno(), length, offset)
