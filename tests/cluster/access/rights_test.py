"""Who may do what, ACLs, extended attributes, times: each case makes the same system calls on the
mount and on a local ext4, and their answers must be the same. Needs root: users, loop devices.
"""

import contextlib
import errno
import json
import os
import pathlib
import struct
import sys
import tempfile
import time

from harness import cluster, main, mount_image, run

ACCESS = "system.posix_acl_access"
DEFAULT = "system.posix_acl_default"
OWNER, USER, GROUP, NAMED_GROUP, MASK, OTHER = 1, 2, 4, 8, 16, 32
NOBODY = 0xffffffff
LONG_AGO = 10**18


def acl(*entries):
    """Entries are (tag, rights) or (tag, rights, id)."""
    return struct.pack("<I", 2) + b"".join(
        struct.pack("<HHI", entry[0], entry[1], (*entry, NOBODY)[2]) for entry in entries)


FOR_USER_8 = acl((OWNER, 6), (USER, 7, 8), (GROUP, 4), (MASK, 7), (OTHER, 0))


def answer(call, *arguments, **options):
    """What a system call says: its error's name, or something that can be compared."""
    try:
        value = call(*arguments, **options)
    except OSError as error:
        return errno.errorcode[error.errno]
    return value.hex() if isinstance(value, bytes) else value


class Place:
    """An empty directory, and what was seen in it."""

    def __init__(self, directory):
        self.directory = directory
        self.seen = []

    def see(self, what, value):
        self.seen.append((what, json.loads(json.dumps(value))))

    def by(self, uid, call, *arguments, groups=(), **options):
        """The answer to `uid`, whose own group has the same number."""
        read, write = os.pipe()
        child = os.fork()
        if child == 0:
            os.setgroups(groups)
            os.setresgid(uid, uid, uid)
            os.setresuid(uid, uid, uid)
            with os.fdopen(write, "w") as told:
                json.dump(answer(call, *arguments, **options), told)
            os._exit(0)
        os.close(write)
        with os.fdopen(read) as heard:
            value = json.load(heard)
        os.waitpid(child, 0)
        return value

    def file(self, name, mode=0o644, uid=0, gid=None, data=b"x"):
        pathlib.Path(name).write_bytes(data)
        os.chown(name, uid, uid if gid is None else gid)
        os.chmod(name, mode)
        return name


def mode(path):
    return oct(os.lstat(path).st_mode)


def overwrite(path):
    with open(path, "r+b", buffering=0) as file:
        file.write(b"new")


def read(path, flags=0):
    descriptor = os.open(path, os.O_RDONLY | flags)
    os.read(descriptor, 10)
    os.close(descriptor)


def changes(path, call, *arguments, afterwards=None):
    """Which of its times the call moves on: [mtime, ctime]."""
    before = os.lstat(path)
    time.sleep(0.01)
    call(*arguments)
    after = os.lstat(afterwards or path)
    return [after.st_mtime_ns > before.st_mtime_ns, after.st_ctime_ns > before.st_ctime_ns]


def acls_are_checked_and_show_in_the_mode(p):
    name = p.file("file", 0o640, 7)
    for entries in (acl((OWNER, 6), (GROUP, 4), (OTHER, 4)), FOR_USER_8, FOR_USER_8 + b"x", b"\2",
                    acl((OWNER, 6), (GROUP, 4), (MASK, 6), (OTHER, 1)), b"\1" + FOR_USER_8[1:],
                    acl((OWNER, 6), (USER, 6, 9), (USER, 0, 9), (GROUP, 4), (MASK, 6), (OTHER, 1)),
                    acl((OWNER, 6), (USER, 6, 9), (GROUP, 4), (OTHER, 1)), acl((OWNER, 8)),
                    acl((OWNER, 6), (GROUP, 4), (USER, 6, 9), (MASK, 4), (OTHER, 1)), acl(), b""):
        p.see(entries.hex(), [answer(os.setxattr, name, ACCESS, entries), mode(name),
                              answer(os.getxattr, name, ACCESS), os.listxattr(name)])
    os.setxattr(name, ACCESS, FOR_USER_8)
    p.see("by another", p.by(9, os.setxattr, name, ACCESS, FOR_USER_8))
    os.chmod(name, 0o600)
    p.see("chmod", [mode(name), answer(os.getxattr, name, ACCESS)])
    p.see("default of a file", answer(os.setxattr, name, DEFAULT, FOR_USER_8))
    p.see("remove", [answer(os.removexattr, name, kind) for kind in (ACCESS, ACCESS, DEFAULT)])
    os.symlink(name, "link")
    p.see("link", answer(os.setxattr, "link", ACCESS, FOR_USER_8, follow_symlinks=False))
    for groups in ((), (55,)):
        name = p.file(f"set-group-id{groups}", 0o2755, 7, 55)
        p.see(f"set-group-id {groups}",
              [p.by(7, os.setxattr, name, ACCESS, FOR_USER_8, groups=groups), mode(name)])


def acls_decide(p):
    for number, rights in enumerate((
            [(USER, 4, 8), (GROUP, 0), (NAMED_GROUP, 6, 55), (MASK, 4), (OTHER, 6)],
            [(USER, 7, 8), (GROUP, 4), (MASK, 0), (OTHER, 7)],
            [(USER, 0, 8), (GROUP, 2), (NAMED_GROUP, 4, 55), (MASK, 7), (OTHER, 7)])):
        name = p.file(f"file{number}", 0o600, 7)
        os.setxattr(name, ACCESS, acl((OWNER, 6), *rights))
        for uid, groups in ((7, ()), (8, ()), (9, ()), (9, (7,)), (9, (55,)), (9, (7, 55))):
            p.see(f"{number} by {uid} {groups}",
                  p.by(uid, lambda: [os.access(name, right) for right in range(8)] +
                       [answer(read, name), answer(overwrite, name)], groups=groups))
    os.mkdir("directory", 0o700)
    os.setxattr("directory", ACCESS,
                acl((OWNER, 7), (USER, 3, 8), (GROUP, 0), (MASK, 3), (OTHER, 0)))
    for uid in (8, 9):
        p.see(f"directory by {uid}",
              [p.by(uid, os.mkdir, f"directory/{uid}"), p.by(uid, os.listdir, "directory")])


def new_names_inherit(p):
    for number, default in enumerate((None, FOR_USER_8, acl((OWNER, 7), (GROUP, 5), (OTHER, 4)))):
        top = f"directory{number}"
        os.mkdir(top, 0o2777)
        os.chmod(top, 0o2777)
        if default:
            os.setxattr(top, DEFAULT, default)
        for umask in (0, 0o027, 0o077):
            os.umask(umask)
            os.close(os.open(f"{top}/file{umask}", os.O_CREAT | os.O_WRONLY, 0o666))
            os.mkfifo(f"{top}/pipe{umask}", 0o640)
            os.mkdir(f"{top}/below{umask}", 0o777)
            os.symlink("x", f"{top}/link{umask}")
        os.umask(0o022)
        for name in sorted(os.listdir(top)):
            path = f"{top}/{name}"
            p.see(path, [mode(path)] + [answer(os.getxattr, path, kind, follow_symlinks=False)
                                        for kind in (ACCESS, DEFAULT)])


def extended_attributes_have_their_rules(p):
    name = p.file("file", 0o644, 7)
    for attribute in ("user.a", "user.", "user", "other.a", "system.a", "security.a", "trusted.a",
                      "user." + "n" * 250, "user." + "n" * 251, ""):
        p.see(attribute, [answer(os.setxattr, name, attribute, b"root's")] +
              [p.by(uid, lambda: [answer(os.setxattr, name, attribute, b"1"),
                                  answer(os.getxattr, name, attribute),
                                  answer(os.removexattr, name, attribute)]) for uid in (7, 8)])
    for attribute in ("user.b", "security.b", "trusted.b"):
        os.setxattr(name, attribute, b"")
    p.see("list", [p.by(uid, lambda: sorted(os.listxattr(name))) for uid in (0, 7, 8)])
    p.see("create", answer(os.setxattr, name, "user.b", b"1", os.XATTR_CREATE))
    p.see("replace", answer(os.setxattr, name, "user.c", b"1", os.XATTR_REPLACE))
    os.chmod(name, 0o600)
    p.see("unreadable",
          [p.by(8, os.getxattr, name, each) for each in ("user.b", "user.none", ACCESS)])
    p.see("times", [changes(name, os.setxattr, name, "user.b", b"2"),
                    changes(name, os.removexattr, name, "user.b")])
    os.mkfifo("pipe")
    os.mkdir("sticky")
    os.chmod("sticky", 0o1777)
    for path in ("pipe", "sticky"):
        p.see(path, [answer(os.setxattr, path, "user.a", b"1"), answer(os.getxattr, path, "user.a"),
                     p.by(8, os.setxattr, path, "user.a", b"2")])


def changes_take_lent_rights(p):
    # A chown of nothing by somebody else is not among them: the kernel asks for the same before a
    # write, so it is not refused. It takes the bits of a file that its caller may write.
    for uid, bits in ((8, 0o6777), (0, 0o6777), (7, 0o6777), (8, 0o2666), (7, 0o2666), (8, 0o6755)):
        for call, *arguments in ((overwrite,), (os.truncate, 0), (os.truncate, 1),
                                 (os.chown, -1, -1), (os.chown, -1, 7), (os.chown, uid, -1)):
            if arguments == [-1, -1] and uid == 8:
                continue
            name = p.file("file", bits, 7)
            p.see(f"{call.__name__}{arguments} by {uid} of {bits:o}",
                  [p.by(uid, call, name, *arguments), mode(name)])
    for bits in (0o2775, 0o6755):  # opened before the rights were given up
        descriptor = os.open(p.file("file", bits, 7), os.O_WRONLY)
        p.see(f"through a descriptor, of {bits:o}",
              [p.by(8, os.write, descriptor, b"new"), mode("file")])
        os.close(descriptor)
    capability = struct.pack("<IIIII", 0x02000001, 1 << 13, 0, 0, 0)
    for uid, call, *arguments in ((0, overwrite), (8, overwrite), (0, os.truncate, 0),
                                  (0, os.chown, 5, 5), (0, os.chmod, 0o755)):
        name = p.file("file", 0o777)
        os.setxattr(name, "security.capability", capability)
        p.see(f"capability {call.__name__} by {uid}",
              [p.by(uid, call, name, *arguments), os.listxattr(name)])


def ownership_and_links_have_their_rules(p):
    for uid, groups, new_uid, new_gid in ((7, (), -1, 7), (7, (), 8, -1), (7, (), -1, 55),
                                          (7, (55,), -1, 55), (7, (55,), 8, 55), (8, (), -1, 8)):
        name = p.file("file", 0o644, 7)
        p.see(f"chown {uid} {groups} {new_uid} {new_gid}",
              [p.by(uid, os.chown, name, new_uid, new_gid, groups=groups),
               os.stat(name).st_uid, os.stat(name).st_gid])
    for number, bits in enumerate((0o600, 0o666, 0o4666)):
        name = p.file(f"target{number}", bits, 7)
        p.see(f"link {bits:o}", [p.by(uid, os.link, name, f"{name}.{uid}") for uid in (7, 8)])
    os.mkdir("sticky")
    os.chmod("sticky", 0o1777)
    p.file("sticky/file", 0o666, 7)
    p.file("sticky/own", 0o666, 8)
    p.see("sticky", [p.by(8, os.unlink, "sticky/file"),
                     p.by(8, os.rename, "sticky/file", "sticky/x"),
                     p.by(8, os.rename, "sticky/own", "sticky/file"),
                     p.by(7, os.unlink, "sticky/file")])
    p.see("utime", [[p.by(uid, os.utime, name), p.by(uid, os.utime, name, ns=(1, 1))]
                    for name in (p.file("a", 0o666, 7), p.file("b", 0o644, 7)) for uid in (7, 8)])


def every_call_sets_its_times(p):
    os.mkdir("top")
    p.see("create", changes("top", p.file, "top/a"))
    for call, *arguments in ((os.chmod, "top/a", 0o600), (os.chown, "top/a", 1, 1),
                             (os.link, "top/a", "top/b"), (os.unlink, "top/b"),
                             (os.truncate, "top/a", 1), (os.truncate, "top/a", 5),
                             (overwrite, "top/a"), (p.file, "top/a"), (os.mkdir, "top/c"),
                             (os.symlink, "a", "top/d"), (os.rmdir, "top/c")):
        before = {path: os.lstat(path) for path in ("top", "top/a")}
        time.sleep(0.01)
        call(*arguments)
        after = {path: os.lstat(path) for path in before}
        p.see(f"{call.__name__} {arguments}",
              [[after[path].st_mtime_ns > before[path].st_mtime_ns,
                after[path].st_ctime_ns > before[path].st_ctime_ns] for path in before])
    os.mkdir("other")
    p.see("rename", [changes("other", os.rename, "top/a", "other/a"),
                     changes("top", os.rename, "other/a", "top/a"),
                     changes("top/a", os.rename, "top/a", "top/z", afterwards="top/z")])


def reading_sets_the_access_time(p):
    def is_read(path, call, *arguments):
        os.utime(path, ns=(LONG_AGO, LONG_AGO))
        call(*arguments)
        return os.stat(path).st_atime_ns > LONG_AGO
    os.mkdir("directory")
    p.see("read", [is_read(p.file("file"), read, "file"),
                   is_read("directory", os.listdir, "directory"),
                   is_read(p.file("quiet"), read, "quiet", os.O_NOATIME),
                   is_read(p.file("looked-at"), os.stat, "looked-at")])
    read("file")
    p.see("chosen", is_read("file", lambda: time.sleep(1.5)))  # what was read before is told by now


@contextlib.contextmanager
def local_ext4():
    with tempfile.TemporaryDirectory(prefix="cairn-ext4-") as root:
        image, point = f"{root}/image", f"{root}/mount"
        os.mkdir(point)
        with open(image, "wb") as file:
            file.truncate(64 << 20)
        run("mkfs.ext4", "-q", image)
        mount_image(image, point)
        try:
            yield point
        finally:
            run("umount", point)


def on_both(case, mount, local):
    def compare():
        seen = []
        for root in (local, mount):
            directory = f"{root}/{case.__name__}"
            os.mkdir(directory)
            os.chmod(directory, 0o777)
            os.chdir(directory)
            place = Place(directory)
            try:
                case(place)
            finally:
                os.chdir("/")
            seen.append(place.seen)
        differences = [f"{what}: {ours}, ext4: {theirs}" for (what, theirs), (_, ours) in zip(*seen)
                       if ours != theirs]
        assert not differences, "\n     ".join(["", *differences])
    compare.__name__ = case.__name__
    return compare


def compare_all(mount, local):
    cases = (acls_are_checked_and_show_in_the_mode, acls_decide, new_names_inherit,
             extended_attributes_have_their_rules, changes_take_lent_rights,
             ownership_and_links_have_their_rules, every_call_sets_its_times,
             reading_sets_the_access_time)
    try:
        main(*(on_both(case, mount, local) for case in cases))
    except SystemExit as ended:
        return ended.code
    return 0


if __name__ == "__main__":
    os.umask(0o022)
    with cluster(chunkservers=1, copies=1) as c, local_ext4() as ext4:
        code = compare_all(c.mount, ext4)
    sys.exit(code)
