"""Compare-and-swap of files, and files that live as long as their process."""

import contextlib
import dataclasses
import errno
import os
import stat
from collections.abc import Iterable, Iterator

from ._duration import Seconds
from ._errors import ConditionFailed, OutcomeUnknown
from ._mount import Directory, Path
from ._transaction import Result, Transaction, transaction
from ._wire import Message

_MOST_READS = 16


@dataclasses.dataclass(frozen=True)
class File:
    data: bytes  # Of a symbolic link it is the target, and of a directory it is empty.
    tag: str


def read_contents(directory: Directory, path: Path, result: Message) -> bytes | None:
    """Returns None if the path no longer names the inode of the step's result."""
    if "data" in result or not stat.S_ISREG(result["mode"]):
        return bytes(result.get("data", b""))
    try:
        flags = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK
        with open(os.open(path, flags, dir_fd=directory.fileno()), "rb") as file:
            return file.read() if os.fstat(file.fileno()).st_ino == result["inode"] else None
    except OSError as error:
        if error.errno in (errno.ENOENT, errno.ESTALE, errno.ELOOP):
            return None
        raise


def _try_to_get(directory: Directory, paths: list[str]) -> dict[str, File] | None:
    reading, check = Transaction(directory), Transaction(directory)
    for path in paths:
        reading._step("GET", path)
    files = {}
    found = {path: result for path, result in zip(paths, reading._run()) if "tag" in result}
    for path, result in found.items():
        data = read_contents(directory, path, result)
        if data is None:
            return None
        files[path] = File(data, result["tag"].decode())
        if "data" not in result and stat.S_ISREG(result["mode"]):
            check.if_tag(path, files[path].tag)
    try:
        # The bytes of a large file belong to its tag only if it still has that tag.
        if check._conditions:
            check.commit()
    except ConditionFailed:
        return None
    return files


def get_all(directory: Path, paths: Iterable[Path]) -> dict[str, File]:
    """Reads up to 128 files atomically. Missing files are omitted from the result."""
    names = [os.fspath(path) for path in paths]
    with Directory(directory) as opened:
        for _ in range(_MOST_READS):
            files = _try_to_get(opened, names)
            if files is not None:
                return files
    raise OSError(errno.EBUSY, "the files changed during every read attempt", os.fspath(directory))


def get(path: Path) -> File:
    """Returns the contents of a file and their version tag."""
    directory, name = os.path.split(path)
    files = get_all(directory, [name])
    if not files:
        raise OSError(errno.ENOENT, os.strerror(errno.ENOENT), os.fspath(path))
    return files[name]


def put(path: Path, data: bytes | str, *, if_tag: str | None = None, if_absent: bool = False,
        mode: int | None = None, ttl: Seconds | None = None, sequential: bool = False) -> Result:
    """Creates or replaces a file atomically. See Transaction.put() and Transaction.commit()."""
    directory, name = os.path.split(path)
    change = transaction(directory)
    if if_tag is not None:
        change.if_tag(name, if_tag)
    if if_absent:
        change.if_absent(name)
    return change.put(name, data, mode=mode, ttl=ttl, sequential=sequential).commit()[0]


@contextlib.contextmanager
def register(path: Path, data: bytes | str, *, sequential: bool = False) -> Iterator[str]:
    """Creates an ephemeral file and yields its path. The file is removed when the block, the
    process or the mount's session ends. Raises BlockingIOError if another process has registered
    it."""
    folder, name = os.path.split(path)
    with Directory(folder) as directory:
        change = Transaction(directory).put(name, data, sequential=sequential)
        change._steps[0]["is_ephemeral"] = True
        made, process = change._run()[0], os.getpid()
        name = os.fsdecode(made.get("name", b"")) or name
        try:
            yield os.path.join(folder, name)
        finally:
            # If this fails, the file goes a moment later, when the directory is closed.
            with contextlib.suppress(ConditionFailed, OSError, OutcomeUnknown):
                if os.getpid() == process:
                    change.if_locked(name, made["token"]).remove(name).commit()
