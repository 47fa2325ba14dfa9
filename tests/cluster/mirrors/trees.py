"""Trees that are hard to copy, and a description of a tree that shares no code with the copier."""

import contextlib
import hashlib
import json
import os
import pathlib
import stat
import struct
import tempfile

from harness import binaries, run

KIB, MIB = 1 << 10, 1 << 20
ADA, BEN = 2001, 2002
STATE = (".cairn-mirror", ".cairn-copy")
CACHE = tempfile.TemporaryDirectory()
os.environ["XDG_CACHE_HOME"] = CACHE.name


def cairn(*words, user=None, **options):
    become = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"] if user else []
    with open(binaries() / "cairn", "rb") as program:  # A user may not reach the build directory.
        path = f"/proc/self/fd/{program.fileno()}" if user else program.name
        return run(*become, path, *words, pass_fds=[program.fileno()], **options)


def result_of(*words, **options):
    """The last object that the command prints with --json."""
    answer = json.loads(cairn(*words, "--json", **options).stdout.splitlines()[-1])
    return {key: int(value) if isinstance(value, str) and value.isdigit() else value
            for key, value in answer.items()}


def fails(code, text, *words, **options):
    result = cairn(*words, check=False, **options)
    assert result.returncode == code and text in result.stdout + result.stderr, result
    return result


def describe(top):
    """Maps each path to everything that a copy has to keep."""
    found, first_names = {}, {}

    def visit(path, relative):
        status = os.lstat(path)
        xattrs = {name: os.getxattr(path, name, follow_symlinks=False)
                  for name in os.listxattr(path, follow_symlinks=False)}
        contents = status.st_rdev
        if stat.S_ISREG(status.st_mode):
            with open(path, "rb") as file:
                contents = hashlib.file_digest(file, "sha256").hexdigest()
        elif stat.S_ISLNK(status.st_mode):
            contents = os.readlink(path)
        found[relative] = (oct(status.st_mode), status.st_uid, status.st_gid, status.st_mtime_ns,
                           xattrs, contents, first_names.setdefault(status.st_ino, relative))
        for name in sorted(os.listdir(path)) if stat.S_ISDIR(status.st_mode) else []:
            if relative != "." or name not in STATE:
                visit(f"{path}/{name}", f"{relative}/{name}")

    visit(top, ".")
    return found


def assert_described(wanted, top):
    found = describe(top)
    wrong = [f"{path!r}: {wanted.get(path)} became {found.get(path)}"
             for path in sorted(wanted | found) if wanted.get(path) != found.get(path)]
    assert not wrong, f"{len(wrong)} paths differ in {top}:\n" + "\n".join(wrong[:5])


def assert_equal(source, target):
    assert_described(describe(source), target)


@contextlib.contextmanager
def keeping_times(path):
    before = os.lstat(path)
    yield
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns), follow_symlinks=False)


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


def overwrite_unnoticed(path):
    """Flips a byte, and keeps the size and the modification time."""
    with keeping_times(path):
        overwrite(path, 0, bytes([pathlib.Path(path).read_bytes()[0] ^ 1]))


def make_awkward_tree(top):
    deep = top.joinpath(*["level"] * 20)
    deep.mkdir(parents=True)
    (top / "empty directory").mkdir()
    for name in ("plain", "new\nline", "-dash", "é \x1b[31m", os.fsdecode(b"\xff\xfe"), "n" * 255):
        (top / name).write_bytes(os.urandom(100))
    for name, size in (("empty", 0), ("medium", 300 * KIB), ("large", 9 * MIB + 1)):
        (deep / name).write_bytes(os.urandom(size))
    with open(top / "sparse", "wb") as file:
        file.truncate(80 * MIB)
    overwrite(top / "sparse", 70 * MIB + 5, b"island")
    for name in ("linked", "level/linked too"):
        os.link(deep / "large", top / name)
    os.symlink("nowhere", top / "dangling")
    os.symlink("/etc", top / "level/absolute")
    os.link(top / "dangling", top / "linked symlink", follow_symlinks=False)
    os.mkfifo(top / "fifo")
    os.mknod(top / "device", stat.S_IFCHR | 0o640, os.makedev(1, 3))
    os.lchown(top / "dangling", BEN, BEN)
    (top / "program").write_bytes(b"#!/bin/sh\n")
    os.chown(top / "program", ADA, BEN)
    os.chmod(top / "program", 0o6751)
    capability = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)
    os.setxattr(top / "program", "security.capability", capability)
    os.setxattr(top / "plain", "user.long", os.urandom(2000))
    os.setxattr(top / "level", "trusted.empty", b"")
    run("setfacl", "-m", f"u:{ADA}:rw", top / "-dash")
    run("setfacl", "-d", "-m", f"g:{BEN}:rwx", top / "level", top)
    os.utime(top / "plain", ns=(1, 1_234_567_890_123_456_789))
    os.chmod(deep, 0o555)


def list_tree(top):
    directories, files = [str(top)], []
    for parent, subdirectories, names in os.walk(top):
        if parent == str(top):
            subdirectories[:] = [name for name in subdirectories if name not in STATE]
        directories += [f"{parent}/{name}" for name in subdirectories]
        files += [f"{parent}/{name}" for name in names]
    return sorted(directories), sorted(files)


def change_randomly(top, chance, count):
    """Few names are used, so that they are often reused for other files."""
    def new_path():
        return f"{chance.choice(directories)}/{chance.choice('abcdefgh')}"

    def create():
        size = chance.choice([0, 10, 10, 10, 5000, 5000, 70 * KIB, 5 * MIB])
        with open(new_path(), "xb") as file:
            file.write(chance.randbytes(size))
            file.flush()
            os.utime(file.fileno(), (7, 7))  # Equal times must mislead no pass.

    def edit(path):
        size = os.path.getsize(path)
        with keeping_times(path) if chance.random() < 0.5 else contextlib.nullcontext():
            overwrite(path, chance.randrange(size + 1), chance.randbytes(chance.choice([1, 9000])))

    def shrink_and_grow(path):
        size = os.path.getsize(path)
        with keeping_times(path):
            os.truncate(path, chance.randrange(size + 1))
            os.truncate(path, chance.choice([size, size, size + 5 * MIB, size // 2]))

    def punch(path):
        offset = chance.randrange(os.path.getsize(path) + 1)
        run("fallocate", "--punch-hole", "--offset", offset, "--length", 70000, path)

    def swap(first, second):
        os.rename(first, f"{top}/swapped")
        try:
            os.rename(second, first)
        except OSError:
            second = first
        os.rename(f"{top}/swapped", second)

    for _ in range(count):
        directories, files = list_tree(top)
        regular = [path for path in files if not os.path.islink(path)]
        others = directories[1:] + files
        with contextlib.suppress(IndexError, FileExistsError, FileNotFoundError):
            try:
                chance.choice([
                    create, create, create, lambda: os.mkdir(new_path()),
                    lambda: os.symlink(f"nowhere{chance.random()}", new_path()),
                    lambda: os.link(chance.choice(files), new_path(), follow_symlinks=False),
                    lambda: os.rename(chance.choice(others), new_path()),
                    lambda: swap(*chance.sample(others, 2)) if len(others) > 1 else None,
                    lambda: os.unlink(chance.choice(files)),
                    lambda: run("rm", "-r", chance.choice(others)) if len(others) > 30 else None,
                    lambda: edit(chance.choice(regular)), lambda: edit(chance.choice(regular)),
                    lambda: shrink_and_grow(chance.choice(regular)),
                    lambda: punch(chance.choice(regular)),
                    lambda: os.chmod(chance.choice(regular), chance.choice([0o600, 0o444, 0o755])),
                    lambda: os.utime(chance.choice(directories), (5, chance.randrange(9))),
                    lambda: os.setxattr(chance.choice(regular), "user.a", chance.randbytes(3)),
                ])()
            except OSError as error:  # Such as a directory that would move into itself.
                if error.strerror not in ("Invalid argument", "Is a directory", "Not a directory",
                                          "Directory not empty"):
                    raise
