"""The calls that a mount makes for a program, as common/mount_request.h lays them out."""

import ctypes
import errno
import os
import struct
import threading
import time
from typing import Any

from ._errors import OutcomeUnknown, Unavailable, error_of_code
from ._messages import Method
from ._wire import Message, decode, encode

Path = str | os.PathLike[str]

CALL_REQUEST = 0xFF90CA50
LOCK_TOKEN_REQUEST = 0x8008CA51
ALLOW_CHANGES_METHOD = 0x10000
CHANGES_ATTRIBUTE = "system.cairn.changes"
SYNC_ATTRIBUTE = "system.cairn.sync"
HEADER = struct.Struct("4I256x")  # The numbers are method, code, size and left.
PART_BYTES = 16000
LONGEST_WAIT_SECONDS = 15.0
PAUSE_AFTER_LOST_WAIT_SECONDS = 0.1

_SYNC_ANSWER = struct.Struct("3Q1000s")
_LIBC = ctypes.CDLL(None, use_errno=True)
_CallBytes = ctypes.c_char * (HEADER.size + PART_BYTES)


def _request_call(descriptor: int, call: bytearray) -> None:
    """With a buffer of this size, fcntl.ioctl() would stop all other threads while it waits."""
    if _LIBC.ioctl(descriptor, ctypes.c_ulong(CALL_REQUEST), _CallBytes.from_buffer(call)) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def explain(error: OSError, path: str) -> OSError:
    if error.errno not in (errno.ENOTTY, errno.EOPNOTSUPP):
        return OSError(error.errno, error.strerror, path)
    return OSError(errno.EOPNOTSUPP, "Not in a Cairn file system of release 0.3 or later", path)


class Directory:
    """An open directory of a mount. It owns the locks of its transactions until it is closed, and
    the next call opens it anew."""

    def __init__(self, path: Path) -> None:
        self._descriptor = -1
        self._may_change = False
        self.path = os.path.join(os.getcwd(), path) if not os.path.isabs(path) else os.fspath(path)

    def __enter__(self) -> "Directory":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        self.close()

    def fileno(self) -> int:
        if self._descriptor < 0:
            self._descriptor = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        return self._descriptor

    def close(self) -> None:
        descriptor, self._descriptor, self._may_change = self._descriptor, -1, False
        if descriptor >= 0:
            os.close(descriptor)

    def call(self, method: Method, request: Message, changes: bool = False) -> Message:
        data, descriptor = encode(method.request, request), self.fileno()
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

    def sync(self) -> None:
        """Brings all writes of the mount to disk, as `cairn sync` does."""
        descriptor = self.fileno()
        try:
            answer = os.getxattr(descriptor, SYNC_ATTRIBUTE)
        except OSError as error:
            raise explain(error, self.path) from None
        unfinished, lost_files, halted, cause = _SYNC_ANSWER.unpack_from(answer)
        why = cause.split(b"\0")[0].decode(errors="replace") or "the mount needs `cairn resume`"
        if unfinished or lost_files or halted:
            kind = Unavailable if unfinished else OSError
            raise kind(errno.EIO, f"not all writes are on disk: {why}", self.path)

    def _call_aside(self, method: Method, request: Message) -> Message:
        """Only a fatal signal ends the ioctl, so the thread that handles signals stays outside."""
        if threading.current_thread() is not threading.main_thread():
            return self.call(method, request)
        data, descriptor = encode(method.request, request), os.dup(self.fileno())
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
            os.setxattr(self._descriptor, CHANGES_ATTRIBUTE, key)
        except OSError as error:
            raise explain(error, self.path) from None
        self._exchange(self._descriptor, ALLOW_CHANGES_METHOD, key)
        self._may_change = True

    def _exchange(self, descriptor: int, method: int, request: bytes,
                  changes: bool = False) -> bytes:
        call = bytearray(HEADER.size + PART_BYTES)
        reply = bytearray()
        while True:
            part, request = request[:PART_BYTES], request[PART_BYTES:]
            HEADER.pack_into(call, 0, method, 0, len(part), len(request))
            call[HEADER.size:HEADER.size + len(part)] = part
            try:
                _request_call(descriptor, call)
            except OSError as error:
                if changes and not request and (method == 0 or error.errno in (
                        errno.ENOTCONN, errno.ECONNABORTED, errno.EINTR, errno.EIO)):
                    raise OutcomeUnknown(f"the mount did not answer: {error.strerror}") from error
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
