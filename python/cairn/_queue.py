"""A directory whose files are jobs."""

import contextlib
import dataclasses
import errno
import functools
import itertools
import math
import os
import threading
import time
import weakref
from collections.abc import Iterable, Iterator

from ._durable import WriteScope
from ._duration import Seconds, seconds_of
from ._errors import OutcomeUnknown, Unavailable
from ._job import PAUSE_SECONDS, Job, Worker, load_history
from ._messages import FILES_GET_QUEUE
from ._mount import PAUSE_AFTER_LOST_WAIT_SECONDS, Directory, Path
from ._transaction import MOST_STEPS, Transaction, checked, transaction, whole_seconds
from ._wire import Message

_MAX_YIELD_SECONDS = 4


@dataclasses.dataclass(frozen=True)
class QueueStatus:
    ready: int = 0
    taken: int = 0
    delayed: int = 0  # These come again after an attempt that has failed.
    writing: int = 0
    dead: int = 0
    ignored: int = 0  # These entries are no regular files.
    oldest_seconds: float = 0.0


def _has_job(status: Message) -> bool:
    return "ready" in status and "is_blocked" not in status


def _back_off(worker: Worker, deadline: float) -> None:
    """Waits while a failing worker should leave the jobs to busy ones. It takes a job at the
    deadline even so, because its caller would conclude that the queue is empty."""
    while (left := min(worker.resumes_at, deadline) - time.monotonic()) > 0:
        if "taken" not in worker.queue.call(FILES_GET_QUEUE, {}):
            return
        time.sleep(min(left, PAUSE_SECONDS))


def _yield_to_idle_workers(worker: Worker, deadline: float) -> bool:
    """Leaves a new job to others for some seconds if the last one has failed. Returns whether it
    is still ready."""
    end = min(deadline, time.monotonic() + min(worker.failures, _MAX_YIELD_SECONDS))
    while (left := end - time.monotonic()) > 0:
        time.sleep(min(left, PAUSE_SECONDS))
        if not _has_job(worker.queue.call(FILES_GET_QUEUE, {})):
            return False
    return True


class Queue:
    """A job queue. Each thread or forked child is a worker that holds one job at a time. Paths in a
    job's `result` are relative to `base`: the queue or an ancestor on the same mount. With `sync`,
    writes by the process and its descendants during a job are synced before the job is
    acknowledged. `sync_mount` extends this to all processes."""

    def __init__(self, path: Path, *, base: Path | None = None, sync: bool = True,
                 sync_mount: bool = False) -> None:
        self.path = os.fspath(path)
        self._syncs, self._sync_mount = sync, sync_mount
        self._directory = Directory(path).path
        self._base = Directory(path if base is None else base).path
        self._place = os.path.relpath(os.path.realpath(path), os.path.realpath(self._base))
        self._local = threading.local()
        self._workers: weakref.WeakValueDictionary[int, Worker] = weakref.WeakValueDictionary()
        if self._place.split("/")[0] == "..":
            raise ValueError(f"{self.path} is not below {self._base}")

    def __reduce__(self) -> tuple[object, ...]:
        """multiprocessing passes it to a child, which becomes a worker of its own."""
        return functools.partial(type(self), base=self._base, sync=self._syncs,
                                 sync_mount=self._sync_mount), (self._directory,)

    @classmethod
    def create(cls, path: Path, *, attempts: int | None = None, timeout: Seconds | None = None,
               delay: Seconds | None = None, base: Path | None = None, sync: bool = True,
               sync_mount: bool = False) -> "Queue":
        """Creates a queue in a new or empty directory, or changes an existing queue's settings.
        Each attempt is limited to `timeout` seconds, and a failed job is retried after `delay`
        seconds."""
        delay_ms = None if delay is None else round(1000 * seconds_of(delay))
        settings = {"attempts": checked(attempts, 1, "attempts"),
                    "timeout_seconds": whole_seconds(timeout, "timeout"),
                    "delay_ms": checked(delay_ms, 0, "ms")}
        queue = cls(path, base=base, sync=sync, sync_mount=sync_mount)
        with contextlib.suppress(FileExistsError):
            os.mkdir(path)
        transaction(path)._step("MAKE_QUEUE", "", queue=settings).commit()
        return queue

    def __enter__(self) -> "Queue":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Iterator[Job]:
        """Yields jobs indefinitely, retrying during cluster outages."""
        while True:
            try:
                job = self.take()
            except (Unavailable, OutcomeUnknown, TimeoutError):
                time.sleep(PAUSE_AFTER_LOST_WAIT_SECONDS)
                continue
            if job:
                yield job

    def close(self) -> None:
        """Releases the jobs held by all threads."""
        self._worker().queue.close()
        for reference in self._workers.valuerefs():
            if worker := reference():
                if worker is not self._worker():
                    worker.revoked_token = worker.token
                worker.give_back()

    def put(self, data: bytes | str, name: str | None = None) -> str:
        """Submits a job and returns its name. Raises ConditionFailed if `name` exists."""
        if name is None:
            return self.put_all([data])[0]
        if "/" in name or name.startswith("."):
            raise OSError(errno.EINVAL, "job names cannot contain '/' or start with '.'", name)
        Transaction(self._open_for_puts()).if_absent(name).put(name, data).commit()
        return name

    def put_all(self, jobs: Iterable[bytes | str]) -> list[str]:
        """Submits jobs in transactions of 128 and returns their names. On an exception, earlier
        batches remain queued, and the exception's note gives the number of jobs submitted."""
        directory = self._open_for_puts()
        names: list[str] = []
        left = iter(jobs)
        try:
            while batch := list(itertools.islice(left, MOST_STEPS)):
                change = Transaction(directory)
                for data in batch:
                    change.put("", data, sequential=True)
                names += [result.name for result in change.commit()]
        except BaseException as error:
            if names:
                error.add_note(f"{len(names)} jobs were submitted before the error")
            raise
        return names

    def take(self, wait: Seconds = math.inf, *, acknowledge: Job | None = None) -> Job | None:
        """Returns the oldest job that this user may read and remove, or None if there is none
        within `wait` seconds. It first acknowledges the job that is given, in the same
        transaction."""
        deadline = time.monotonic() + seconds_of(wait)
        worker = self._worker() if acknowledge is None else acknowledge._worker
        if acknowledge is None and worker.token != 0:
            raise RuntimeError(f"the last job of {self.path} is neither acknowledged nor released")
        taken = {} if acknowledge is None else acknowledge._finish(take_next=True)
        if not taken:
            _back_off(worker, deadline)
        # A take is an entry of the log even if it finds nothing, so the worker looks first.
        is_ready = not taken and _has_job(worker.queue.call(FILES_GET_QUEUE, {}))
        while "token" not in taken:
            if is_ready:
                taken = worker.run(Transaction(worker.base)._step("TAKE", self._place)._run)
                is_ready = "token" not in taken and _has_job(worker.queue.call(FILES_GET_QUEUE, {}))
            elif (left := deadline - time.monotonic()) > 0:
                is_ready = _has_job(worker.queue.wait(FILES_GET_QUEUE, {}, left))
                is_ready = is_ready and _yield_to_idle_workers(worker, deadline)
            else:
                return None
        scope = None
        if self._syncs:
            scope = WriteScope(worker.base.ioctl_fileno(), self._base, self._sync_mount,
                               taken["inode"], load_history(self._directory, taken),
                               repeats_work=True)
        worker.token = taken["token"]
        return Job(worker, self.path, taken, scope)

    def status(self) -> QueueStatus:
        status = self._worker().queue.call(FILES_GET_QUEUE, {})
        status.pop("is_blocked", None)
        return QueueStatus(**status)

    def _open_for_puts(self) -> Directory:
        """In a directory that is no queue, nobody would ever take the jobs."""
        directory = self._worker().queue
        directory.call(FILES_GET_QUEUE, {"only_settings": True})
        return directory

    def _worker(self) -> Worker:
        worker: Worker | None = getattr(self._local, "worker", None)
        if worker is None or worker.process != os.getpid():
            worker = self._local.worker = Worker(self._directory, self._base, self._place)
            self._workers[id(worker)] = worker
        return worker
