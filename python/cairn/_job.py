"""A job, and the worker that has taken it."""

import contextlib
import json
import os
import re
import time
import traceback
from collections.abc import Callable

from ._durable import UNKNOWN_HISTORY, WriteScope
from ._duration import Seconds
from ._errors import ConditionFailed, LockLost, OutcomeUnknown, Unavailable
from ._files import read_contents
from ._mount import Directory, Path, reachable
from ._transaction import MOST_STEP_BYTES, Transaction, whole_seconds
from ._wire import Message

PAUSE_SECONDS = 0.5
_FAILURES_BEFORE_PAUSE = 3
_MAX_DOUBLINGS = 6


def load_history(queue: str, taken: Message) -> bytes:
    """Returns what the last attempt has recorded of its outputs. A worker that died has not."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError, RecursionError):
        if "has_xattrs" in taken:
            path = os.path.join(queue, os.fsdecode(taken["name"]))
            record = json.loads(os.getxattr(reachable(path), "user.cairn.failure"))
            history: str = record["history"]
            if re.fullmatch("[0-9 ]{0,1023}", history) and (
                    history or record["attempt"] == taken["attempts"] - 1):
                return history.encode()
    return UNKNOWN_HISTORY if taken["attempts"] > 1 else b""


class Worker:
    """What one thread of one process has open of a queue. It has one job at a time."""

    def __init__(self, queue: str, base: str, place: str) -> None:
        self.queue = Directory(queue)
        self.base = Directory(base)  # It owns the job's lock.
        self.place = place  # The queue's path from there.
        self.process = os.getpid()
        self.token = 0  # That of its job.
        self.revoked_token = 0  # Another thread has given this job back.
        self.failures = 0  # Of consecutive jobs.
        self.resumes_at = 0.0  # Until this monotonic time, it leaves the jobs to other workers.

    def note_failure(self) -> None:
        """A worker that is over its quota fails at once, and would use up every job's attempts."""
        self.failures += 1
        if (doublings := self.failures - _FAILURES_BEFORE_PAUSE) >= 0:
            self.resumes_at = time.monotonic() + PAUSE_SECONDS * 2 ** min(doublings, _MAX_DOUBLINGS)

    def give_back(self) -> None:
        self.token = 0
        self.base.close()

    def run(self, commit: Callable[[], list[Message]]) -> Message:
        """Returns the result of the last step. After a failure the descriptor may own a job of
        which nobody knows, so it is closed."""
        self.token = 0
        try:
            return commit()[-1]
        except BaseException:
            self.give_back()
            self.queue.close()
            raise


class _JobResult(Transaction):
    """Refuses steps that no acknowledgement will commit."""

    def __init__(self, worker: Worker, token: int, sync: bool) -> None:
        super().__init__(worker.base, sync)
        self._worker = worker
        self._token = token

    def _step(self, kind: str, path: Path, **more: object) -> Transaction:
        if self._worker.token != self._token or self._worker.process != os.getpid():
            raise LockLost("cannot add to the result of a job that this process does not hold")
        return super()._step(kind, path, **more)


class Job:
    """A job that this worker has taken. As a context manager it is acknowledged at the end of the
    block, or released if that raises an exception. A forked child does neither."""

    def __init__(self, worker: Worker, queue: str, taken: Message,
                 scope: WriteScope | None) -> None:
        self._worker = worker
        self._taken = taken
        self._scope = scope
        self.name = os.fsdecode(taken["name"])
        self.path = os.path.join(queue, self.name)
        self.token: int = taken["token"]
        self.attempts: int = taken["attempts"]  # This one is included.
        self._place = os.path.join(worker.place, self.name)
        # Its steps take effect with the acknowledgement, and so exactly once.
        self.result: Transaction = _JobResult(worker, self.token, sync=scope is not None)

    def __enter__(self) -> "Job":
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if not self._is_held() and self._worker.revoked_token != self.token:
            return
        if kind is None:
            return self.acknowledge()
        is_synced = False
        if (self._scope and self._scope.is_recorded and self._is_held()
                and issubclass(kind, Exception)):
            is_synced = True
            with contextlib.suppress(OSError):  # The next attempt may keep what this one wrote.
                self._scope.sync()
        self._record_failure(kind.__name__, traceback.format_exc(), is_synced)
        self.release()

    @property
    def data(self) -> bytes:
        data = read_contents(self._worker.base, self._place, self._taken)
        if data is None:
            raise LockLost(f"the job {self.path} no longer exists")
        return data

    def acknowledge(self) -> None:
        """Removes the job and commits `result` atomically. Raises LockLost, and changes nothing, if
        the job timed out or its session ended. After any exception the worker no longer holds the
        job."""
        self._finish(take_next=False)

    def release(self) -> None:
        """Marks the attempt as failed. The job is retried or becomes a dead letter."""
        if self._is_held():
            self._worker.note_failure()
            with contextlib.suppress(OSError, OutcomeUnknown):
                release = self._begin()._step("RELEASE", "", inode=self._taken["inode"])
                self._worker.run(release._run)

    def extend(self, seconds: Seconds | None = None) -> None:
        """Resets the job's deadline to `seconds` from now (default: the queue's timeout)."""
        change = self._begin().if_locked(self._place, self.token)
        try:
            change._step("EXTEND", self._place, seconds=whole_seconds(seconds, "seconds"))._run()
        except ConditionFailed:
            raise self._lost() from None

    def _begin(self) -> Transaction:
        return Transaction(self._worker.base)

    def _is_held(self) -> bool:
        return self._worker.token == self.token and self._worker.process == os.getpid()

    def _lost(self) -> LockLost:
        return LockLost(f"this worker does not hold the job {self.path}")

    def _sync_and_commit(self) -> list[Message]:
        try:
            if self._scope:
                self._scope.sync()
        except OSError as error:
            self._record_failure("cannot sync the output", str(error), is_synced=True)
            raise
        try:
            return self.result._run()
        except (OSError, ConditionFailed) as error:
            if not isinstance(error, Unavailable | TimeoutError):
                self._record_failure("cannot commit the result", str(error), is_synced=True)
            raise

    def _record_failure(self, cause: str, output: str, is_synced: bool) -> None:
        """A cluster before version 4 refuses the record."""
        history = self._scope.history if self._scope else b""
        record = {"attempt": self.attempts, "host": os.uname().nodename, "cause": cause[:100],
                  "history": (history if history or is_synced else UNKNOWN_HISTORY).decode()}
        while len(data := json.dumps({**record, "output": output}).encode()) > MOST_STEP_BYTES:
            output = output[len(output) // 4 + 1:]
        with contextlib.suppress(OSError, OutcomeUnknown):
            self._begin()._step("RECORD_FAILURE", self._worker.place, inode=self._taken["inode"],
                                data=data)._run()

    def _finish(self, take_next: bool) -> Message:
        if not self._is_held():
            raise self._lost()
        own = len(self.result._conditions)
        self.result.if_locked(self._place, self.token).remove(self._place)
        self.result._step("RELEASE", "", inode=self._taken["inode"])
        if take_next:
            self.result._step("TAKE", self._worker.place)
        try:
            result = self._worker.run(self._sync_and_commit)
        except ConditionFailed as failure:
            raise (self._lost() if failure.index == own else failure) from None
        except OSError:
            self._worker.note_failure()
            raise
        self._worker.failures, self._worker.resumes_at = 0, 0.0
        return result
