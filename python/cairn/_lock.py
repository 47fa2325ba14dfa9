"""A flock(2) with a fencing token."""

import contextlib
import errno
import fcntl
import os
import struct
import threading
import time

from ._durable import UNKNOWN_HISTORY, WriteScope, identify, is_success
from ._errors import LockLost, Unavailable
from ._mount import LOCK_TOKEN_REQUEST, Path, explain, reachable

_HISTORY_ATTRIBUTE = "user.cairn.history"
_MOST_TOKEN_REQUESTS = 30  # Each waits two seconds for a leader.
_LONGEST_HOLD_SECONDS = 600  # As long as the mount keeps an unsynced holder's lock.
_forks = 0


def _count_fork() -> None:
    global _forks
    _forks += 1


os.register_at_fork(before=_count_fork)


class _LockFile:
    """One open(2) of the file, which one thread of one process locks."""

    def __init__(self, path: str) -> None:
        self.path, self.token = path, 0
        self._unsynced: WriteScope | None = None  # The mount then decides when the lock passes on.
        self._forks_at_open = _forks
        # With fs.protected_regular, O_CREAT fails for another user's file in a sticky directory.
        try:
            self.descriptor = os.open(path, os.O_RDONLY)
        except FileNotFoundError:
            self.descriptor = os.open(path, os.O_RDONLY | os.O_CREAT, 0o666)

    def has_its_path(self) -> bool:
        try:
            return os.path.samestat(os.stat(self.path), os.fstat(self.descriptor))
        except (FileNotFoundError, NotADirectoryError):
            return False

    def has_rival(self) -> bool:
        """A new file with contents and no lock is taken for one that the holder has saved."""
        if self.has_its_path():
            return False
        try:
            with open(self.path, "rb") as other:
                fcntl.flock(other, fcntl.LOCK_SH | fcntl.LOCK_NB)
                return os.fstat(other.fileno()).st_size == 0
        except OSError as error:
            return error.errno not in (errno.ENOENT, errno.ENOTDIR)

    def load_history(self) -> bytes:
        try:
            return os.getxattr(self.descriptor, _HISTORY_ATTRIBUTE)
        except OSError:
            return b"" if os.access(self.path, os.W_OK) else UNKNOWN_HISTORY

    def sync(self, scope: WriteScope) -> None:
        """Leaves the history for the next holder, if this one may write the file."""
        before = scope.history
        try:
            scope.sync()
        except Unavailable:
            self._unsynced = scope
            raise
        finally:
            with contextlib.suppress(OSError):
                if scope.history not in (before, b""):
                    os.setxattr(self.descriptor, _HISTORY_ATTRIBUTE, scope.history)
                elif scope.history != before:
                    os.removexattr(self.descriptor, _HISTORY_ATTRIBUTE)

    def fetch_token(self) -> int:
        for _ in range(_MOST_TOKEN_REQUESTS - 1):
            with contextlib.suppress(TimeoutError):
                return self._request_token()
        return self._request_token()

    def is_locked(self) -> bool:
        try:
            return self._request_token() == self.token
        except OSError as error:
            if error.errno in (errno.ENOLCK, errno.EIO, errno.ENOTCONN, errno.ECONNABORTED):
                return False
            raise

    def close(self, unlock: bool = True) -> None:
        """A child may share the descriptor, and the close of a lost lock's file may fail."""
        if unlock and self._unsynced and _forks != self._forks_at_open:
            threading.Thread(target=self._close_synced, args=[self._unsynced], daemon=True).start()
            return
        if unlock and not self._unsynced:
            with contextlib.suppress(OSError):
                fcntl.flock(self.descriptor, fcntl.LOCK_UN)
        with contextlib.suppress(OSError):
            os.close(self.descriptor)

    def _close_synced(self, scope: WriteScope) -> None:
        """While a forked child has the descriptor, the mount would not see the close."""
        deadline = time.monotonic() + _LONGEST_HOLD_SECONDS
        with contextlib.suppress(OSError):
            while time.monotonic() < deadline:
                with contextlib.suppress(Unavailable):
                    scope.sync()
                    break
                time.sleep(1)
        self._unsynced = None
        self.close()

    def _request_token(self) -> int:
        try:
            answer = fcntl.ioctl(self.descriptor, LOCK_TOKEN_REQUEST, bytes(8))
        except OSError as error:
            raise explain(error, self.path) from None
        return int(struct.unpack("Q", answer)[0])


class Lock:
    """A context manager that locks a file, creating it if necessary. With `wait=False`, raises
    BlockingIOError if the lock is held. If the lock is lost, the mount rejects changes from this
    process until the block exits, which raises LockLost. Threads and forked children that enter the
    same object exclude each other."""

    def __init__(self, path: Path, *, shared: bool = False, wait: bool = True,
                 sync_mount: bool = False) -> None:
        self.path = os.fspath(path)
        self.token = 0  # It rises from each holder to the next.
        self._place = self.path if os.path.isabs(path) else os.path.join(os.getcwd(), path)
        self._operation = fcntl.LOCK_SH if shared else fcntl.LOCK_EX
        self._operation |= 0 if wait else fcntl.LOCK_NB
        self._sync_mount = sync_mount
        self._held: dict[tuple[int, int], tuple[_LockFile, WriteScope]] = {}  # By process, thread.

    def __getstate__(self) -> dict[str, object]:
        """A pickled copy holds nothing, because descriptor numbers mean nothing elsewhere."""
        return {**vars(self), "_held": {}}

    def __enter__(self) -> "Lock":
        holder = os.getpid(), threading.get_native_id()
        if holder in self._held:
            raise RuntimeError(f"{self.path} is already locked through this object")
        while holder not in self._held:
            with contextlib.ExitStack() as attempt:
                file = _LockFile(self.path if os.path.isabs(self.path) else reachable(self._place))
                attempt.callback(file.close)
                fcntl.flock(file.descriptor, self._operation)
                if file.has_its_path():  # It may have been removed during the wait.
                    self.token = file.token = file.fetch_token()
                    scope = WriteScope(file.descriptor, self.path, self._sync_mount,
                                       identify(self._place), file.load_history(),
                                       stores_history=os.access(file.path, os.W_OK))
                    self._held[holder] = file, scope
                    attempt.pop_all()
        return self

    def __exit__(self, _kind: object, error: BaseException | None = None, *_: object) -> None:
        """The next holder must find what this one has written, so that is synced first."""
        holder = self._find_holder()
        file, scope = self._held.pop(holder)
        if holder[0] != os.getpid():
            return file.close(unlock=False)
        with contextlib.closing(file):
            try:
                file.sync(scope)
            except OSError:
                if is_success(error):
                    raise
            finally:
                if is_success(error) and (not file.is_locked() or file.has_rival()):
                    raise self._lost()

    def check(self) -> None:
        """Verifies the lock with the leader. Raises LockLost if it was lost or the file was removed
        or replaced, and TimeoutError after two seconds without a reply."""
        held = self._held.get(self._find_holder())
        if held is None or not held[0].is_locked() or not held[0].has_its_path():
            raise self._lost()

    def _find_holder(self) -> tuple[int, int]:
        """Another thread than the holder may check or end the lock."""
        own, holders = (os.getpid(), threading.get_native_id()), list(self._held)
        if not holders:
            raise self._lost()
        return own if own in holders else holders[-1]

    def _lost(self) -> LockLost:
        return LockLost(f"the lock on {self.path} is not held")
