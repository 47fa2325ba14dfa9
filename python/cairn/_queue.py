"""A directory whose files are jobs."""

import contextlib
import dataclasses
import errno
import itertools
import math
import os
import time
from collections.abc import Iterable, Iterator

from ._errors import ConditionFailed, LockLost, OutcomeUnknown
from ._files import read_contents
from ._messages import FILES_GET_QUEUE
from ._mount import Directory, Path
from ._transaction import MOST_STEPS, Transaction, checked, transaction
from ._wire import Message


@dataclasses.dataclass(frozen=True)
class QueueStatus:
    ready: int = 0
    taken: int = 0
    delayed: int = 0  # These come again after an attempt that has failed.
    writing: int = 0
    dead: int = 0
    ignored: int = 0  # These entries are no regular files.
    oldest_seconds: float = 0.0


class Job:
    """A job that this worker has taken. As a context manager it is acknowledged at the end of the
    block, or released if that raises an exception."""

    def __init__(self, queue: "Queue", taken: Message) -> None:
        self._queue = queue
        self._taken = taken
        self.name = os.fsdecode(taken["name"])
        self.path = os.path.join(queue.path, self.name)
        self.token: int = taken["token"]
        self.attempts: int = taken["attempts"]  # This one is included.
        self._place = os.path.join(queue._place, self.name)
        # Its steps take effect with the acknowledgement, and so exactly once.
        self.result = Transaction(queue._base, sync=False)  # The acknowledgement syncs.

    def __enter__(self) -> "Job":
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None:
            self.release()
        elif self._queue._job is self:
            self.acknowledge()

    @property
    def data(self) -> bytes:
        data = read_contents(self._queue._base, self._place, self._taken)
        if data is None:
            raise LockLost(f"the job {self.path} is gone")
        return data

    def acknowledge(self) -> None:
        """Removes the job and commits `result`. LockLost: the job had timed out, or its session
        had ended, and nothing was changed. After any exception the worker no longer has it."""
        self._finish(take_next=False)

    def release(self) -> None:
        """The attempt has failed. The job comes again, or becomes a dead letter."""
        if self._queue._job is not self:
            return
        self._queue._job = None
        try:
            Transaction(self._queue._base)._step("RELEASE", "", inode=self._taken["inode"])._run()
        except (OSError, OutcomeUnknown):
            self._queue.close()

    def extend(self, seconds: int | None = None) -> None:
        """The worker may keep the job for so long from now on, or for the queue's timeout."""
        change = Transaction(self._queue._base).if_locked(self._place, self.token)
        try:
            change._step("EXTEND", self._place, seconds=checked(seconds, 1, "seconds"))._run()
        except ConditionFailed:
            raise self._lost() from None

    def _lost(self) -> LockLost:
        return LockLost(f"this worker no longer has the job {self.path}")

    def _finish(self, take_next: bool) -> Message:
        if self._queue._job is not self:
            raise self._lost()
        own = len(self.result._conditions)
        self.result.if_locked(self._place, self.token).remove(self._place)
        self.result._step("RELEASE", "", inode=self._taken["inode"])
        if take_next:
            self.result._step("TAKE", self._queue._place)
        try:
            return self._queue._run(self.result, self._queue._syncs)
        except ConditionFailed as failure:
            raise (self._lost() if failure.index == own else failure) from None


class Queue:
    """It stands for one worker, which has one job at a time. The paths of a job's `result` are
    relative to `base`, which is the queue or a directory above it on the same mount. With `sync`,
    the mount's writes are brought to disk before a job is acknowledged."""

    def __init__(self, path: Path, *, base: Path | None = None, sync: bool = True) -> None:
        self.path = os.fspath(path)
        self._syncs = sync
        self._directory = Directory(path)
        self._base = Directory(path if base is None else base)  # It owns the job's lock.
        self._place = os.path.relpath(os.path.realpath(path), os.path.realpath(self._base.path))
        self._job: Job | None = None
        if self._place.split("/")[0] == "..":
            raise ValueError(f"{self.path} is not below {self._base.path}")

    @classmethod
    def create(cls, path: Path, *, attempts: int | None = None, timeout: int | None = None,
               delay: float | None = None, base: Path | None = None, sync: bool = True) -> "Queue":
        """Makes a queue of a new or empty directory, or changes the settings of one. A worker has
        `timeout` seconds for a job, and one that has failed comes again after `delay` seconds."""
        settings = {"attempts": checked(attempts, 1, "attempts"),
                    "timeout_seconds": checked(timeout, 1, "timeout"),
                    "delay_ms": None if delay is None else checked(round(1000 * delay), 0, "ms")}
        queue = cls(path, base=base, sync=sync)
        with contextlib.suppress(FileExistsError):
            os.mkdir(path)
        transaction(path)._step("MAKE_QUEUE", "", queue=settings).commit()
        return queue

    def __enter__(self) -> "Queue":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Iterator[Job]:
        """Yields job after job, for ever."""
        while job := self.take():
            yield job

    def close(self) -> None:
        """It gives back the job that the worker has."""
        self._job = None
        self._base.close()
        self._directory.close()

    def put(self, data: bytes | str, name: str | None = None) -> str:
        """Returns the job's name. ConditionFailed: a job of this `name` is in the queue."""
        if name is None:
            return self.put_all([data])[0]
        if "/" in name or name.startswith("."):
            raise OSError(errno.EINVAL, "a job's name has no slash, and no dot in front", name)
        self.status()
        Transaction(self._directory).if_absent(name).put(name, data).commit()
        return name

    def put_all(self, jobs: Iterable[bytes | str]) -> list[str]:
        """Puts 128 jobs in each transaction, and returns their names. After an exception those of
        the earlier transactions stay, and its note says how many they are."""
        self.status()  # In a directory that is no queue, nobody would ever take them.
        names: list[str] = []
        left = iter(jobs)
        try:
            while batch := list(itertools.islice(left, MOST_STEPS)):
                change = Transaction(self._directory)
                for data in batch:
                    change.put("", data, sequential=True)
                names += [result.name for result in change.commit()]
        except BaseException as error:
            if names:
                error.add_note(f"{len(names)} jobs were put before that")
            raise
        return names

    def take(self, wait: float = math.inf, *, acknowledge: Job | None = None) -> Job | None:
        """Returns the oldest job, or None if there is none within `wait` seconds. It first
        acknowledges the job that is given, in the same transaction."""
        deadline = time.monotonic() + wait
        if acknowledge is not None:
            taken = acknowledge._finish(take_next=True)
        elif self._job is not None:
            raise RuntimeError(f"{self._job.path} is neither acknowledged nor released")
        else:
            taken = {}
        # A take is an entry of the log even if it finds nothing, so the worker looks first.
        is_ready = not taken and self.status().ready > 0
        while "token" not in taken:
            if is_ready:
                taken = self._run(Transaction(self._base)._step("TAKE", self._place))
                is_ready = "token" not in taken and self.status().ready > 0
            elif (left := deadline - time.monotonic()) > 0:
                is_ready = "ready" in self._directory.wait(FILES_GET_QUEUE, {}, left)
            else:
                return None
        self._job = Job(self, taken)
        return self._job

    def status(self) -> QueueStatus:
        return QueueStatus(**self._directory.call(FILES_GET_QUEUE, {}))

    def _run(self, change: Transaction, syncs: bool = False) -> Message:
        """Returns the result of the last step. After a failure the descriptor may own a job of
        which nobody knows, so it is closed."""
        self._job = None
        try:
            if syncs:
                self._base.sync()
            return change._run()[-1]
        except BaseException:
            self.close()
            raise
