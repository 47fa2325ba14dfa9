"""A flock(2) with a fencing token."""

import contextlib
import errno
import fcntl
import os
import struct

from ._errors import LockLost
from ._mount import LOCK_TOKEN_REQUEST, Directory, Path, explain

_MOST_TOKEN_REQUESTS = 30  # Each waits two seconds for a leader.


class Lock:
    """A context manager that locks a file, which it makes if there is none. Without `wait` it
    raises BlockingIOError if another has the lock. Once the lock is lost, the mount refuses the
    changes of this process until the block ends, and that raises LockLost."""

    def __init__(self, path: Path, *, shared: bool = False, wait: bool = True) -> None:
        self.path = os.fspath(path)
        self.token = 0  # It rises from each holder to the next.
        self._operation = fcntl.LOCK_SH if shared else fcntl.LOCK_EX
        self._operation |= 0 if wait else fcntl.LOCK_NB
        self._directory = Directory(os.path.dirname(self.path))
        self._descriptor = -1

    def __enter__(self) -> "Lock":
        if self._descriptor >= 0:
            raise RuntimeError(f"{self.path} is already locked through this object")
        try:
            while not self._lock_present_file():
                self._close()
            self.token = self._fetch_token()
        except BaseException:
            self._close()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        """The next holder must find what this one has written, so the mount syncs first."""
        try:
            if kind is None:
                try:
                    self._directory.sync()
                finally:
                    self.check()
            else:
                with contextlib.suppress(OSError):
                    self._directory.sync()
        finally:
            self._close()

    def check(self) -> None:
        """Asks the leader. Raises LockLost, or TimeoutError after two seconds without an answer."""
        try:
            if self._descriptor >= 0 and self._request_token() == self.token:
                return
        except OSError as error:
            if error.errno not in (errno.ENOLCK, errno.EIO, errno.ENOTCONN, errno.ECONNABORTED):
                raise
        raise LockLost(f"the lock of {self.path} is not held")

    def _lock_present_file(self) -> bool:
        """Returns false if the file was removed or replaced during the wait."""
        name, top = os.path.basename(self.path), self._directory.fileno()
        self._descriptor = os.open(name, os.O_RDONLY | os.O_CREAT, 0o666, dir_fd=top)
        fcntl.flock(self._descriptor, self._operation)
        try:
            return os.path.samestat(os.fstat(self._descriptor), os.stat(name, dir_fd=top))
        except FileNotFoundError:
            return False

    def _request_token(self) -> int:
        try:
            answer = fcntl.ioctl(self._descriptor, LOCK_TOKEN_REQUEST, bytes(8))
        except OSError as error:
            raise explain(error, self.path) from None
        return int(struct.unpack("Q", answer)[0])

    def _fetch_token(self) -> int:
        for _ in range(_MOST_TOKEN_REQUESTS - 1):
            with contextlib.suppress(TimeoutError):
                return self._request_token()
        return self._request_token()

    def _close(self) -> None:
        descriptor, self._descriptor = self._descriptor, -1
        if descriptor >= 0:
            # A child may share the descriptor, and the close of a lost lock's file may fail.
            with contextlib.suppress(OSError):
                fcntl.flock(descriptor, fcntl.LOCK_UN)
            with contextlib.suppress(OSError):
                os.close(descriptor)
        self._directory.close()
