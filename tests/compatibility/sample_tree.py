"""A small tree with every kind of file and attribute, and a description to compare it by."""

import fcntl
import hashlib
import os
import stat
import struct

MIB = 1 << 20
# user::rwx, user:1000:r-x, group::r--, mask::r-x, other::---
ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 7, -1, 2, 5, 1000, 4, 4, -1, 16, 5, -1, 32, 0, -1)


def pattern(name, size):
    """Bytes that compress well, although no two blocks of 4 KiB are equal."""
    blocks = (f"{name} {block} ".encode().ljust(4096, b".") for block in range(size // 4096 + 1))
    return b"".join(blocks)[:size]


def write(path, size, offset=0):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o644), "wb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(offset)
        file.write(pattern(f"{path.name} {offset}", size))
        file.flush()
        os.fsync(file.fileno())


def make_tree(top):
    (top / "a/b").mkdir(parents=True)
    for name, size in [("empty", 0), ("inline", 4096), ("chunk", 4097), ("large", MIB + 5),
                       ("sparse", 10), ("cut", 90000), ("removed", 9000), ("grüße", 3)]:
        write(top / name, size)
    write(top / "large", 5000, offset=70001)
    write(top / "sparse", 9000, offset=32 * MIB - 100)
    os.truncate(top / "cut", 10001)
    os.truncate(top / "cut", 50000)
    os.unlink(top / "removed")
    os.link(top / "chunk", top / "a/link")
    os.rename(top / "inline", top / os.fsdecode(b"a/b/not-utf8-\xff"))
    os.symlink("a/link", top / "symlink")
    os.mkfifo(top / "pipe")
    os.mknod(top / "device", stat.S_IFCHR | 0o600, os.makedev(1, 3))
    os.chown(top / "large", 1000, 100)
    os.chmod(top / "large", 0o4750)
    os.utime(top / "empty", ns=(1, 1234567890123456789))
    os.setxattr(top / "chunk", "user.note", b"\0binary\xff")
    os.setxattr(top / "cut", "system.posix_acl_access", ACL)
    os.setxattr(top / "a", "system.posix_acl_default", ACL)
    (top / "a/inherits").mkdir()
    (top / "gone").mkdir()
    (top / "gone").rmdir()


def describe(top):
    """One line for each name. Access times are left out, because reading changes them."""
    lines = []
    for path in sorted(top.rglob("*")):
        about = path.lstat()
        words = [ascii(os.fsencode(path.relative_to(top))), stat.filemode(about.st_mode),
                 about.st_ino, about.st_nlink, about.st_uid, about.st_gid, about.st_size,
                 about.st_rdev, about.st_mtime_ns, about.st_ctime_ns]
        if stat.S_ISLNK(about.st_mode):
            words.append(os.readlink(path))
        else:
            words += [f"{name}={os.getxattr(path, name).hex()}"
                      for name in sorted(os.listxattr(path))]
        if stat.S_ISREG(about.st_mode):
            words.append(hashlib.sha256(path.read_bytes()).hexdigest())
        lines.append(" ".join(map(str, words)))
    return lines


def assert_tree(top, expected):
    found = describe(top)
    assert found and found == expected, "\n".join(sorted(set(found) ^ set(expected)))
