"""The calls of a sequence, each a short method, made below one directory: of a mount, or
of the local disk.

Arguments are names and numbers only, so that a step can be written as a line of text. The bytes
that are written follow from a number, the `tag`.
"""

import contextlib
import errno
import fcntl
import os
import stat

import kernel_calls
from model_listings import ANYTHING, Listings
from model_mappings import Mappings
from patterns import pattern

# uid, gid, further groups. A step that does not say otherwise is root's.
PEOPLE = {"root": (0, 0, []), "ann": (2001, 2001, [3000]), "ben": (2002, 2002, [3000, 3001])}
EXPLICIT_TIMES_END = 1_500_000_000 * 10**9  # whatever is earlier was set by a step


@contextlib.contextmanager
def acting_as(name):
    if name == "root":
        yield
        return
    uid, gid, groups = PEOPLE[name]
    os.setgroups(groups)
    os.setegid(gid)
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)
        os.setgroups([])


def flags_of(words):
    value = 0
    for word in words.split("|"):
        value |= getattr(os, word)
    return value


class Times:
    """Whether an inode's times moved since they were last looked at. One for all mounts."""

    def __init__(self):
        self._seen = {}
        self._ignored = set()

    def ignore(self, inode):
        self._ignored.add(inode)

    def look(self, found):
        if found.st_ino in self._ignored:
            return ANYTHING, ANYTHING
        before = self._seen.get(found.st_ino, (None, None))
        self._seen[found.st_ino] = now = (found.st_mtime_ns, found.st_ctime_ns)
        modified = "modified" if before[0] != now[0] else "unmodified"
        if found.st_mtime_ns < EXPLICIT_TIMES_END:
            modified = found.st_mtime_ns
        return modified, "changed" if before[1] != now[1] else "unchanged"


class Files(Mappings, Listings):
    def __init__(self, root, times, stores):
        self.root = root
        self.times = times
        self.stores = stores
        self.open = {}    # slot: descriptor
        self.inodes = {}  # slot: of what was opened last
        self.maps = {}    # slot: mapping
        self.listing = None

    def call(self, person, name, arguments):
        """What the call answers, or the name of its error."""
        try:
            with acting_as(person):
                return getattr(self, "call_" + name)(*arguments)
        except OSError as error:
            return errno.errorcode.get(error.errno, str(error))
        except KeyError:
            return "slot is empty"

    def close_all(self):
        self.end_listing()
        self.unmap_all()
        for descriptor in self.open.values():
            os.close(descriptor)
        self.open = {}

    def _path(self, name):
        return f"{self.root}/{name}"

    def _put(self, slot, descriptor, inode):
        if slot in self.open:
            os.close(self.open[slot])
        self.open[slot], self.inodes[slot] = descriptor, inode

    # Open files.
    def call_open(self, slot, name, flags, mode):
        """A FIFO joins only processes of one machine and one mount: it is not kept open."""
        try:
            opened = os.open(self._path(name), flags_of(flags) | os.O_NONBLOCK, int(mode, 8))
        except OSError as error:
            if error.errno == errno.ENXIO:
                return "a FIFO"
            raise
        found = os.fstat(opened)
        if stat.S_ISFIFO(found.st_mode):
            os.close(opened)
            return "a FIFO"
        self._put(slot, opened, found.st_ino)
        return None

    def call_close(self, slot):
        os.close(self.open.pop(slot))

    def call_dup(self, source, target):
        self._put(target, os.dup(self.open[source]), self.inodes[source])

    def call_read(self, slot, length):
        offset = os.lseek(self.open[slot], 0, os.SEEK_CUR)
        return self._shown(slot, offset, os.read(self.open[slot], length))

    def call_pread(self, slot, offset, length):
        return self._shown(slot, offset, os.pread(self.open[slot], length, offset))

    def _shown(self, slot, offset, data):
        return self.stores.hide(self.inodes[slot], self, offset, data)

    def call_write(self, slot, length, tag):
        """The kernel moves the position of O_APPEND from the end it knows (docs/posix.md)."""
        if fcntl.fcntl(self.open[slot], fcntl.F_GETFL) & os.O_APPEND:
            os.fstat(self.open[slot])
        return self._written(slot, os.write(self.open[slot], pattern(tag, length)))

    def call_pwrite(self, slot, offset, length, tag):
        return self._written(slot, os.pwrite(self.open[slot], pattern(tag, length), offset))

    def _written(self, slot, count):
        if count > 0:
            self.settle_elsewhere(self.inodes[slot])
        return count

    def call_seek(self, slot, offset, whence):
        """Places in a directory are each file system's own."""
        if stat.S_ISDIR(os.fstat(self.open[slot]).st_mode):
            return "a directory"
        return os.lseek(self.open[slot], offset, getattr(os, whence))

    def call_fsync(self, slot):
        os.fsync(self.open[slot])
        self.settle_own(self.inodes[slot])

    def call_fdatasync(self, slot):
        os.fdatasync(self.open[slot])
        self.settle_own(self.inodes[slot])

    def call_forget(self, slot):
        """The kernel's clean pages go; what is read next comes from behind them."""
        os.posix_fadvise(self.open[slot], 0, 0, os.POSIX_FADV_DONTNEED)

    def call_fstat(self, slot):
        return self._attributes(os.fstat(self.open[slot]))

    def call_ftruncate(self, slot, length):
        os.ftruncate(self.open[slot], length)

    def call_fchmod(self, slot, mode):
        found = os.fstat(self.open[slot])
        if stat.S_ISDIR(found.st_mode) and found.st_nlink == 0:
            return "removed"  # nobody changes those (docs/posix.md)
        os.fchmod(self.open[slot], int(mode, 8))

    # Parts of a file.
    def call_allocate(self, slot, offset, length):
        kernel_calls.fallocate(self.open[slot], 0, offset, length)

    def call_allocate_keep_size(self, slot, offset, length):
        kernel_calls.fallocate(self.open[slot], kernel_calls.FALLOC_FL_KEEP_SIZE, offset, length)

    def call_punch(self, slot, offset, length):
        kernel_calls.punch(self.open[slot], offset, length)

    def call_zero(self, slot, offset, length):
        kernel_calls.zero(self.open[slot], offset, length)

    def call_copy(self, source, source_offset, target, target_offset, length):
        self.sync_elsewhere(self.inodes[source])
        return kernel_calls.copy_range(self.open[source], source_offset, self.open[target],
                                       target_offset, length)

    def call_read_sparse(self, slot):
        """The content as a program that skips holes sees it: where they lie is not compared."""
        descriptor, found, offset = self.open[slot], bytearray(), 0
        os.pread(descriptor, 0, 0)  # fails unless it is a file open for reading
        size = os.fstat(descriptor).st_size
        while offset < size:
            try:
                data = os.lseek(descriptor, offset, os.SEEK_DATA)
            except OSError as error:
                if error.errno != errno.ENXIO:
                    raise
                break
            offset = os.lseek(descriptor, data, os.SEEK_HOLE)
            found += bytes(data - len(found)) + os.pread(descriptor, offset - data, data)
        os.lseek(descriptor, 0, os.SEEK_SET)
        return self._shown(slot, 0, bytes(found) + bytes(size - len(found)))

    # Names.
    def call_truncate(self, name, length):
        os.truncate(self._path(name), length)

    def call_mkdir(self, name, mode):
        os.mkdir(self._path(name), int(mode, 8))

    def call_mkfifo(self, name, mode):
        os.mkfifo(self._path(name), int(mode, 8))

    def call_rmdir(self, name):
        os.rmdir(self._path(name))

    def call_unlink(self, name):
        os.unlink(self._path(name))

    def call_rename(self, source, target, flags=0):
        kernel_calls.rename(self._path(source), self._path(target), flags)

    def call_rename_noreplace(self, source, target):
        self.call_rename(source, target, kernel_calls.RENAME_NOREPLACE)

    def call_exchange(self, source, target):
        self.call_rename(source, target, kernel_calls.RENAME_EXCHANGE)

    def call_link(self, source, target):
        os.link(self._path(source), self._path(target), follow_symlinks=False)

    def call_symlink(self, text, name):
        os.symlink(text, self._path(name))

    def call_readlink(self, name):
        return os.readlink(self._path(name))

    def call_list(self, name):
        return sorted(os.listdir(self._path(name)))

    def call_fsync_directory(self, name):
        descriptor = os.open(self._path(name), os.O_RDONLY | os.O_DIRECTORY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)

    # Attributes.
    def _attributes(self, found):
        size = "-" if stat.S_ISDIR(found.st_mode) else found.st_size
        return (stat.filemode(found.st_mode), found.st_nlink, found.st_uid, found.st_gid, size,
                *self.times.look(found))

    def call_stat(self, name):
        return self._attributes(os.stat(self._path(name)))

    def call_lstat(self, name):
        return self._attributes(os.lstat(self._path(name)))

    def call_access(self, name, mode):
        return os.access(self._path(name), mode, effective_ids=True)

    def call_chmod(self, name, mode):
        os.chmod(self._path(name), int(mode, 8))

    def call_chown(self, name, uid, gid):
        if uid == gid == -1:
            return "nobody"  # no mount is asked to change nothing (docs/posix.md)
        os.chown(self._path(name), uid, gid, follow_symlinks=False)

    def call_utimens(self, name, seconds, nanoseconds):
        time = seconds * 10**9 + nanoseconds
        os.utime(self._path(name), ns=(time, time))

    def call_touch(self, name):
        os.utime(self._path(name))

    # Extended attributes.
    def call_setxattr(self, name, key, length, tag, flags):
        os.setxattr(self._path(name), key, pattern(tag, length), flags, follow_symlinks=False)

    def call_getxattr(self, name, key):
        return os.getxattr(self._path(name), key, follow_symlinks=False)

    def call_listxattr(self, name):
        return sorted(os.listxattr(self._path(name), follow_symlinks=False))

    def call_removexattr(self, name, key):
        os.removexattr(self._path(name), key, follow_symlinks=False)


class LocalFiles(Files):
    """What others are compared with. Its syncs only look whether there is a file: they take long on
    a busy disk, and nobody cuts the power."""

    def call_open(self, slot, name, flags, mode):
        return super().call_open(slot, name, flags.replace("|O_SYNC", ""), mode)

    def call_fsync(self, slot):
        os.fstat(self.open[slot])
        self.settle_own(self.inodes[slot])

    call_fdatasync = call_fsync

    def call_punch(self, slot, offset, length):
        super().call_punch(slot, offset, length)
        if offset >= os.fstat(self.open[slot]).st_size:
            # Such a punch moves the times, but not on the ext4 of Linux 6.1. This call does there.
            self.call_allocate_keep_size(slot, offset, 1)


def tree(files):
    """All that can be seen below the directory: {path: (attributes, content)}."""
    found = {}
    for folder, folders, names in os.walk(files.root):
        for name in folders + names:
            path = os.path.relpath(f"{folder}/{name}", files.root)
            found[path] = (files.call("root", "lstat", [path])[:5], _content(files, path))
    return found


def _content(files, path):
    mode = os.lstat(f"{files.root}/{path}").st_mode
    if stat.S_ISREG(mode):
        with open(f"{files.root}/{path}", "rb") as file:
            return file.read()
    return os.readlink(f"{files.root}/{path}") if stat.S_ISLNK(mode) else None
