"""The calls that a mount makes for a program, as common/mount_request.h lays them out."""

import contextlib
import ctypes
import errno
import os
import pathlib
import struct
import threading
import time
import weakref
from typing import Any

from ._errors import OutcomeUnknown, error_of_code
from ._messages import FILES_GET_QUEUE, FILES_READ_CHANGES, Method
from ._wire import Message, decode, encode

Path = str | os.PathLike[str]

CALL_REQUEST = 0xFF90CA50
LOCK_TOKEN_REQUEST = 0x8008CA51
BEGIN_SCOPE_REQUEST = 0x4410CA52
SYNC_SCOPE_REQUEST = 0x9400CA53
ALLOW_CHANGES_METHOD = 0x10000
REDIRECT_METHOD = 0x10001
INTERRUPTIBLE_CALL = 1
CHANGES_ATTRIBUTE = "system.cairn.changes"
DIRECTORY_KEY_ATTRIBUTE = "system.cairn.directory_key"
SYNC_ATTRIBUTE = "system.cairn.sync"
SYNC_BELOW_ATTRIBUTE = "system.cairn.sync_below"
HEADER = struct.Struct("4I256x")  # The numbers are method, code, size and left.
PART_BYTES = 16000
LONGEST_WAIT_SECONDS = 15.0
PAUSE_AFTER_LOST_WAIT_SECONDS = 0.1

_LIBC = ctypes.CDLL(None, use_errno=True)
_DIRECTORIES: "weakref.WeakSet[Directory]" = weakref.WeakSet()


def _close_inherited() -> None:
    """A child would keep its parent's jobs and registrations, and mix up their replies."""
    for directory in list(_DIRECTORIES):
        directory._mutex = threading.RLock()
        directory.close()


os.register_at_fork(after_in_child=_close_inherited)


def ioctl(descriptor: int, request: int, buffer: bytearray, repeats: bool = False) -> None:
    """With a large buffer, fcntl.ioctl() would stop all other threads while it waits."""
    argument = ctypes.byref(ctypes.c_char.from_buffer(buffer))
    while _LIBC.ioctl(descriptor, ctypes.c_ulong(request), argument) != 0:
        if (number := ctypes.get_errno()) != errno.EINTR or not repeats:
            raise OSError(number, os.strerror(number))


def explain(error: OSError, path: str) -> OSError:
    if error.errno not in (errno.ENOTTY, errno.EOPNOTSUPP):
        return OSError(error.errno, error.strerror, path)
    return OSError(errno.EOPNOTSUPP, "Not in a Cairn file system of release 0.3 or later", path)


def reachable(path: str) -> str:
    """Below a directory that the caller may not search, only a relative path works."""
    try:
        os.lstat(path)
    except PermissionError:
        if os.access(os.path.dirname(relative := os.path.relpath(path)) or ".", os.X_OK):
            return relative
    except OSError:
        pass
    return path


def _open_readable_near(path: str, device: int) -> int:
    for start in (path, "/proc/self/cwd"):
        place = pathlib.Path(os.path.realpath(start))
        for folder in (place, *place.parents):
            with contextlib.suppress(OSError):
                if os.stat(usable := reachable(str(folder))).st_dev == device:
                    return os.open(usable, os.O_RDONLY | os.O_DIRECTORY)
    raise OSError(errno.EACCES, os.strerror(errno.EACCES), path)


class Directory:
    """An open directory of a mount. It owns the locks of its transactions until it is closed, and
    the next call opens it again. A forked child finds it closed. Threads take turns."""

    def __init__(self, path: Path) -> None:
        self._descriptor = -1
        self._carrier = -1  # Another directory takes the calls if this one may not be read.
        self._may_change = False
        self._mutex = threading.RLock()
        self.path = os.path.join(os.getcwd(), path) if not os.path.isabs(path) else os.fspath(path)
        _DIRECTORIES.add(self)

    def __enter__(self) -> "Directory":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        self.close()

    def fileno(self) -> int:
        with self._mutex:
            if self._descriptor < 0:
                try:
                    self._descriptor = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
                except PermissionError as refusal:
                    self._open_restricted(refusal)
            return self._descriptor

    def current_path(self) -> str:
        """Returns a path that leads to the open directory, even if that was renamed."""
        descriptor = self.fileno()
        with contextlib.suppress(OSError):
            if os.path.samestat(os.stat(self.path), os.fstat(descriptor)):
                return self.path
        return f"/proc/self/fd/{descriptor}"

    def ioctl_fileno(self) -> int:
        descriptor = self.fileno()
        return self._carrier if self._carrier >= 0 else descriptor

    def close(self) -> None:
        with self._mutex:
            descriptors = self._descriptor, self._carrier
            self._descriptor, self._carrier, self._may_change = -1, -1, False
            for descriptor in descriptors:
                if descriptor >= 0:
                    os.close(descriptor)

    def call(self, method: Method, request: Message, changes: bool = False) -> Message:
        with self._mutex:
            data, descriptor = encode(method.request, request), self.ioctl_fileno()
            if changes and not self._may_change:
                self._allow_changes()
            return decode(method.response, self._exchange(descriptor, method.number, data, changes))

    def wait(self, method: Method, request: Message,
             seconds: float = LONGEST_WAIT_SECONDS) -> Message:
        """Makes a call that the server holds until it has news, or for about so many seconds."""
        wait_ms = max(1, int(1000 * min(seconds, LONGEST_WAIT_SECONDS)))
        try:
            return self._call_aside(method, {**request, "wait_ms": wait_ms})
        except OSError:
            # The mount tries a waiting call once. For any other it looks for the leader.
            time.sleep(PAUSE_AFTER_LOST_WAIT_SECONDS)
            return self.call(method, request)

    def _open_restricted(self, refusal: OSError) -> None:
        path = reachable(self.path)
        with contextlib.suppress(PermissionError):
            self._descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
            return
        try:
            self._descriptor = os.open(os.path.join(path, "."), os.O_PATH)
            key = os.getxattr(f"/proc/self/fd/{self._descriptor}", DIRECTORY_KEY_ATTRIBUTE)
            self._carrier = _open_readable_near(self.path, os.fstat(self._descriptor).st_dev)
            self._exchange(self._carrier, REDIRECT_METHOD, key)
        except OSError:
            self.close()
            raise refusal from None

    def _call_aside(self, method: Method, request: Message) -> Message:
        """A mount of 0.3 ends the ioctl only at a fatal signal, so the main thread stays out."""
        if threading.current_thread() is not threading.main_thread():
            return self.call(method, request)
        data, descriptor = encode(method.request, request), os.dup(self.ioctl_fileno())
        outcome: list[Any] = []

        def exchange() -> None:
            try:
                outcome.append(self._exchange(descriptor, method.number, data))
            except Exception as error:
                outcome.append(error)
            finally:
                os.close(descriptor)

        thread = threading.Thread(target=exchange, daemon=True)
        try:
            thread.start()
            thread.join()
        except BaseException:
            self.close()  # The descriptor is still busy with this call.
            raise
        if isinstance(outcome[0], Exception):
            raise outcome[0]
        return decode(method.response, outcome[0])

    def _allow_changes(self) -> None:
        key = os.urandom(16)
        try:
            if self._carrier < 0:
                os.setxattr(self._descriptor, CHANGES_ATTRIBUTE, key)
            else:
                os.setxattr(f"/proc/self/fd/{self._descriptor}", CHANGES_ATTRIBUTE, key)
        except OSError as error:
            raise explain(error, self.path) from None
        self._exchange(self.ioctl_fileno(), ALLOW_CHANGES_METHOD, key)
        self._may_change = True

    def _exchange(self, descriptor: int, method: int, request: bytes,
                  changes: bool = False) -> bytes:
        call = bytearray(HEADER.size + PART_BYTES)
        reply = bytearray()
        while True:
            part, request = request[:PART_BYTES], request[PART_BYTES:]
            waits = method in (FILES_READ_CHANGES.number, FILES_GET_QUEUE.number)
            HEADER.pack_into(call, 0, method, waits * INTERRUPTIBLE_CALL, len(part), len(request))
            call[HEADER.size:HEADER.size + len(part)] = part
            try:
                ioctl(descriptor, CALL_REQUEST, call, repeats=waits)
            except OSError as error:
                if changes and not request and (method == 0 or error.errno in (
                        errno.ENOTCONN, errno.ECONNABORTED, errno.EINTR, errno.EIO)):
                    raise OutcomeUnknown(f"the mount did not reply: {error.strerror}") from error
                raise explain(error, self.path) from None
            _, code, size, left = HEADER.unpack_from(call)
            if code != 0:
                message = call[HEADER.size:HEADER.size + size].decode(errors="replace")
                raise error_of_code(code, message)
            if not request:
                reply += call[HEADER.size:HEADER.size + size]
                if left == 0 or size == 0:
                    return bytes(reply)
                method = 0
