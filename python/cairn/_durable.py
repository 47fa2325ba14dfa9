"""Syncs the writes of one job, or the files of one tree, and waits for no others."""

import contextlib
import errno
import os
import struct
import zlib
from collections.abc import Iterator

from ._errors import Unavailable
from ._mount import (BEGIN_SCOPE_REQUEST, SYNC_ATTRIBUTE, SYNC_BELOW_ATTRIBUTE, SYNC_SCOPE_REQUEST,
                     Directory, Path, explain, ioctl)

_SYNC_ANSWER = struct.Struct("3Q1000s3072s")
UNKNOWN_HISTORY = b"0 0 0"
_HISTORY_BYTES = 1024
_SCOPE_REQUEST = struct.Struct(f"2x3HQ{_HISTORY_BYTES}s")
_LEADS_NOWHERE = {errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.EACCES, errno.ENAMETOOLONG,
                  errno.ESTALE, errno.EOPNOTSUPP, errno.ENODATA}


def _check(answer: bytes, path: str) -> None:
    unfinished, lost_files, halted, *texts = _SYNC_ANSWER.unpack_from(answer)
    if not (unfinished or lost_files or halted):
        return
    cause, paths = (text.split(b"\0")[0].decode(errors="replace") for text in texts)
    why = cause or "the mount needs `cairn resume`"
    if paths:
        why += f" (paths in the cluster: {', '.join(paths.splitlines())})"
    kind = Unavailable if unfinished else OSError
    raise kind(errno.EIO, f"not all writes are on disk: {why}", path)


def identify(path: str) -> int:
    """Returns the id of the jobs that use this lock or directory. It equals no inode number."""
    return zlib.crc32(os.fsencode(path)) | 1 << 63


def is_success(error: BaseException | None) -> bool:
    return error is None or (isinstance(error, SystemExit) and error.code in (None, 0))


def sync_at_or_below(path: str) -> None:
    """Does nothing if the path leads nowhere, or to another file system."""
    for name in (SYNC_BELOW_ATTRIBUTE, SYNC_ATTRIBUTE):
        try:
            answer = os.getxattr(path, name)
        except OSError as error:
            if error.errno not in _LEADS_NOWHERE:
                raise
        else:
            return _check(answer, path)


class WriteScope:
    """What this process and its descendants write to one mount from now on, for as long as the
    descriptor stays open. A mount of release 0.3 syncs all its files instead. `history` comes
    from the job's last attempt, and a sync replaces it with that for the next."""

    def __init__(self, descriptor: int, path: str, whole_mount: bool, job: int,
                 history: bytes = b"", repeats_work: bool = False,
                 stores_history: bool = False) -> None:
        self._descriptor, self._path, self.is_recorded = descriptor, path, True
        self.history = history
        request = _SCOPE_REQUEST.pack(whole_mount, stores_history, repeats_work, job, history)
        try:
            ioctl(descriptor, BEGIN_SCOPE_REQUEST, bytearray(request))
        except OSError as error:
            if error.errno != errno.ENOTTY:
                raise explain(error, path) from None
            self.is_recorded = False

    def sync(self) -> None:
        answer = bytearray(_SYNC_ANSWER.size + _HISTORY_BYTES)
        try:
            if self.is_recorded:
                ioctl(self._descriptor, SYNC_SCOPE_REQUEST, answer)
                self.history = bytes(answer[_SYNC_ANSWER.size:]).rstrip(b"\0")
            else:
                answer[:] = os.getxattr(self._descriptor, SYNC_ATTRIBUTE)
        except OSError as error:
            raise explain(error, self._path) from None
        _check(bytes(answer), self._path)


@contextlib.contextmanager
def durable(directory: Path, *, sync_mount: bool = False) -> Iterator[None]:
    """Syncs, at the end of the block, what this process and its descendants wrote to the
    directory's mount during the block. Raises OSError, naming the files, if writes were lost."""
    process = os.getpid()
    with Directory(directory) as opened:
        scope = WriteScope(opened.ioctl_fileno(), opened.path, sync_mount, identify(opened.path))
        try:
            yield
        except (SystemExit, GeneratorExit) as ending:
            if (is_success(ending) or isinstance(ending, GeneratorExit)) and os.getpid() == process:
                scope.sync()
            raise
        if os.getpid() == process:
            scope.sync()
