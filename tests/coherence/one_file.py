"""One file, twice: as the mounts have it, and as bytes in memory."""

import errno
import mmap
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import kernel_calls
from patterns import pattern

PAGE = mmap.PAGESIZE
RACE_RECORDS = 16


class Memory:
    """What the file must contain."""

    def __init__(self):
        self.content = bytearray()

    def call(self, _, name, arguments):
        return getattr(self, "call_" + name)(*arguments)

    def _extend(self, length):
        self.content += bytes(max(0, length - len(self.content)))

    def _put(self, offset, data):
        if data:
            self._extend(offset)
            self.content[offset:offset + len(data)] = data
        return len(data)

    def call_read(self, offset, length):
        return bytes(self.content[offset:offset + length])

    call_map_read = call_read

    def call_write(self, offset, length, tag):
        return self._put(offset, pattern(tag, length))

    def call_race(self, offset: int, length: int, tag: int) -> int:
        return sum(self.call_write(offset + number * length, length, tag + number)
                   for number in range(RACE_RECORDS))

    def call_append(self, length, tag):
        return self._put(len(self.content), pattern(tag, length))

    def call_map_write(self, offset, length, tag):
        return self._put(offset, pattern(tag, length)[:max(0, len(self.content) - offset)])

    def call_truncate(self, length):
        del self.content[length:]
        self._extend(length)

    def call_allocate(self, offset, length):
        self._extend(offset + length)

    def call_reserve(self, offset, length):
        return None

    def call_punch(self, offset, length):
        self._put(offset, bytes(max(0, min(length, len(self.content) - offset))))

    def call_zero(self, offset, length):
        self._put(offset, bytes(length))

    def call_copy(self, source, target, length):
        return self._put(target, self.content[source:source + length])

    def call_size(self):
        return len(self.content)

    def call_reopen(self):
        return None

    call_fsync = call_forget = call_reopen


class OneFile:
    """The file through one mount."""

    def __init__(self, path):
        self._path = path
        self._open = os.open(path, os.O_RDWR | os.O_CREAT, 0o644)
        self.all_mounts = [self]

    def call(self, _, name, arguments):
        try:
            return getattr(self, "call_" + name)(*arguments)
        except OSError as error:
            return errno.errorcode.get(error.errno, str(error))

    def call_read(self, offset, length):
        return os.pread(self._open, length, offset)

    def call_write(self, offset, length, tag):
        return os.pwrite(self._open, pattern(tag, length), offset)

    def call_race(self, offset: int, length: int, tag: int) -> int:
        """All mounts write alternate records at the same time, which gets them leases on ranges."""
        mounts = len(self.all_mounts)
        start = threading.Barrier(mounts)

        def write_records(rank: int) -> int:
            start.wait(60)
            return sum(self.all_mounts[rank].call_write(offset + n * length, length, tag + n)
                       for n in range(rank, RACE_RECORDS, mounts))

        with ThreadPoolExecutor(mounts) as threads:
            return sum(threads.map(write_records, range(mounts)))

    def call_append(self, length, tag):
        appending = os.open(self._path, os.O_WRONLY | os.O_APPEND)
        try:
            return os.write(appending, pattern(tag, length))
        finally:
            os.close(appending)

    def _map(self, offset, length):
        """(mapping from the page's start, places of first and last byte in it); None past the
        end."""
        start = offset // PAGE * PAGE
        end = min(offset + length, os.fstat(self._open).st_size)
        if end <= offset:
            return None, 0, 0
        return mmap.mmap(self._open, end - start, offset=start), offset - start, end - start

    def call_map_read(self, offset, length):
        mapping, first, last = self._map(offset, length)
        if mapping is None:
            return b""
        with mapping:
            return mapping[first:last]

    def call_map_write(self, offset, length, tag):
        mapping, first, last = self._map(offset, length)
        if mapping is None:
            return 0
        with mapping:
            mapping[first:last] = pattern(tag, length)[:last - first]
            if tag % 4 == 0:  # the others must be seen as well
                mapping.flush()
        return last - first

    def call_truncate(self, length):
        os.ftruncate(self._open, length)

    def call_allocate(self, offset, length):
        kernel_calls.fallocate(self._open, 0, offset, length)

    def call_reserve(self, offset, length):
        """Room, also past the end."""
        kernel_calls.fallocate(self._open, kernel_calls.FALLOC_FL_KEEP_SIZE, offset, length)

    def call_punch(self, offset, length):
        kernel_calls.punch(self._open, offset, length)

    def call_zero(self, offset, length):
        kernel_calls.zero(self._open, offset, length)

    def call_copy(self, source, target, length):
        return kernel_calls.copy_range(self._open, source, self._open, target, length)

    def call_size(self):
        return os.fstat(self._open).st_size

    def call_fsync(self):
        os.fsync(self._open)

    def call_forget(self):
        os.posix_fadvise(self._open, 0, 0, os.POSIX_FADV_DONTNEED)

    def call_reopen(self):
        self.close()
        self._open = os.open(self._path, os.O_RDWR)

    def close(self):
        os.close(self._open)
