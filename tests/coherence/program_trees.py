"""Programs that copy or keep whole trees: tar, rsync, git."""

import os
import shutil
import stat

from clusters import SOURCE, run, scaled
from patterns import pattern

# user::rwx user:2001:r-x group::r-x mask::r-x other::---, as the kernel has it.
ACL = bytes.fromhex("02000000" "01000700ffffffff" "02000500d1070000" "04000500ffffffff"
                    "10000500ffffffff" "20000000ffffffff")


def make_tree(root):
    """Something of everything that a backup must bring back."""
    (root / "folder/deep").mkdir(parents=True)
    (root / "empty").mkdir(mode=0o2770)
    for number in range(60):
        (root / f"folder/file{number}").write_bytes(pattern(number, number * number * 40))
    (root / ("n" * 255)).write_text("a long name")
    (root / "folder/deep/öäü ß \n").write_text("an odd name")
    os.link(root / "folder/file7", root / "folder/deep/hard")
    os.link(root / "folder/file7", root / "hard")
    os.symlink("folder/file7", root / "soft")
    os.symlink("nowhere", root / "broken")
    os.mkfifo(root / "fifo", 0o640)
    _make_sparse(root / "sparse")
    os.chown(root / "folder/file5", 2001, 3000)
    os.chmod(root / "folder/file6", 0o4751)
    for name, key in [("folder/file1", "user.note"), ("folder", "user.note"),
                      ("folder/file1", "trusted.note"), ("folder/file2", "security.note")]:
        os.setxattr(root / name, key, f"{key} of {name}".encode())
    os.setxattr(root / "folder/file3", "system.posix_acl_access", ACL)
    os.setxattr(root / "empty", "system.posix_acl_default", ACL)
    for place in [root / "folder/file9", root / "folder/deep", root / "empty"]:
        os.utime(place, ns=(10**18 + 1, 10**18 + 123456789))


def _make_sparse(path):
    with open(path, "wb") as file:
        for place in (0, 5 << 20, 40 << 20):
            file.seek(place)
            file.write(pattern(place, 8192))
        file.truncate(64 << 20)


def describe(root):
    """{path: all that must come back}; hard links are told by their first name."""
    found, first_names = {}, {}
    for folder, folders, names in os.walk(root):
        folders.sort()
        for name in sorted(folders + names):
            path = f"{folder}/{name}"
            inside = os.path.relpath(path, root)
            status = os.lstat(path)
            first = first_names.setdefault(status.st_ino, inside)
            found[inside] = (stat.filemode(status.st_mode), status.st_uid, status.st_gid,
                             status.st_mtime_ns, status.st_nlink, first, _content(path, status),
                             _attributes(path))
    return found


def _content(path, status):
    if stat.S_ISLNK(status.st_mode):
        return os.readlink(path)
    if not stat.S_ISREG(status.st_mode):
        return None
    with open(path, "rb") as file:
        return hash(file.read())


def _attributes(path):
    return {key: os.getxattr(path, key, follow_symlinks=False)
            for key in os.listxattr(path, follow_symlinks=False)}


def assert_same(expected, found, what):
    different = [path for path in sorted(expected.keys() | found.keys())
                 if expected.get(path) != found.get(path)]
    assert not different, (
        f"{what}: {len(different)} of {len(expected)} differ, first {different[0]!r}: "
        f"{expected.get(different[0])} became {found.get(different[0])}")


def _assert_sparse(path):
    taken = os.stat(path).st_blocks * 512
    assert taken < 4 << 20, f"{path} has 24 KiB of data and takes {taken} bytes"


def _source(place):
    source = place.local / "tree"
    if not source.exists():
        source.mkdir()
        make_tree(source)
    return source


def rsync_brings_back_everything(place):
    """rsync -aHAX --sparse to the mount and back: content, owners, modes, times to the nanosecond,
    hard links, ACLs, extended attributes and holes are those of the source; a second run copies
    nothing."""
    source, there, back = _source(place), place.mount / "copy", place.local / "back"
    # By default, rsync does not set the time of a link that it makes within the same second.
    rsync = ["rsync", "-aHAX", "--sparse", "--numeric-ids", "--modify-window=-1"]
    run(*rsync, f"{source}/", there)
    assert_same(describe(source), describe(there), "on the mount")
    _assert_sparse(there / "sparse")
    again = run(*rsync, "--checksum", "--itemize-changes", f"{source}/", there).stdout
    assert not again, f"copied again:\n{again}"
    run(*rsync, f"{there}/", back)
    assert_same(describe(source), describe(back), "back on the local disk")


def tar_brings_back_everything(place):
    """tar with --xattrs --acls --sparse, packed from the mount and unpacked onto it: the same as
    above."""
    source, there, back = _source(place), place.mount / "unpacked", place.local / "unpacked"
    keep = ["--xattrs", "--xattrs-include=*", "--acls", "--sparse", "--numeric-owner",
            "--format=posix"]
    there.mkdir()
    back.mkdir()
    run("tar", "-cf", place.mount / "first.tar", *keep, "-C", source, ".")
    run("tar", "-xpf", place.mount / "first.tar", *keep, "-C", there)
    assert_same(describe(source), describe(there), "on the mount")
    _assert_sparse(there / "sparse")
    run("tar", "-cf", place.local / "second.tar", *keep, "-C", there, ".")
    run("tar", "-xpf", place.local / "second.tar", *keep, "-C", back)
    assert_same(describe(source), describe(back), "back on the local disk")


def _git(directory, *words, **options):
    return run("git", "-c", "user.name=Test", "-c", "user.email=test@example.org",
               "-c", "safe.directory=*", "-C", directory, *words, **options).stdout


def git_clones_commits_and_packs(place):
    """A clone on the mount passes fsck, is clean, and has the commit of its source; after more
    commits, a repack and a clone back, both have the same files."""
    source, clone, back = place.local / "source", place.mount / "clone", place.local / "clone"
    source.mkdir()
    _git(source, "init", "-q")
    for folder in ("common", "docs", *scaled((), ("client", "metaserver"))):
        shutil.copytree(SOURCE / folder, source / folder)
        _git(source, "add", "-A")
        _git(source, "commit", "-qm", folder)
    run("git", "-c", "safe.directory=*", "clone", "-q", "--no-local", source, clone)
    assert _git(clone, "rev-parse", "HEAD") == _git(source, "rev-parse", "HEAD")
    assert not _git(clone, "status", "--porcelain")
    for number in range(20):
        (clone / f"more{number}").write_bytes(pattern(number, 20000))
        _git(clone, "add", "-A")
        _git(clone, "commit", "-qm", f"more {number}")
    _git(clone, "gc", "-q", "--aggressive", "--prune=now")
    _git(clone, "fsck", "--full", "--strict")
    run("git", "-c", "safe.directory=*", "clone", "-q", "--no-local", clone, back)
    _git(back, "fsck", "--full", "--strict")
    run("diff", "-r", "--exclude=.git", clone, back)
