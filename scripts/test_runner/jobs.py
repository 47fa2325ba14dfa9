"""Child processes that run at the same time."""

import contextlib
import dataclasses
import os
import pathlib
import queue
import signal
import subprocess
import threading
import time
from collections.abc import Callable


@dataclasses.dataclass(frozen=True)
class Exit:
    code: int
    started: float  # On the monotonic clock.
    ended: float
    cpu_seconds: float  # Includes the descendants that were waited for.


def lower_session_priority(pid: int) -> None:
    """With autogroups, the kernel first shares the CPU between sessions, whatever the priorities of
    their processes. Every daemon of a suite has its own session."""
    with contextlib.suppress(OSError):
        pathlib.Path(f"/proc/{pid}/autogroup").write_text("19")


class Jobs:
    """Confined to one thread, on which the callbacks run too."""

    def __init__(self) -> None:
        self._running = 0
        self._sessions: list[subprocess.Popen[bytes]] = []
        self._exits: queue.Queue[tuple[Callable[[Exit], None], Exit]] = queue.Queue()

    def start(self, command: list[str], on_exit: Callable[[Exit], None],
              log: pathlib.Path | None = None, is_idle: bool = False) -> None:
        """Without a log, the job writes to the standard output. An idle job gets only the CPU time
        that no other job wants."""
        if is_idle:
            command = ["chrt", "--idle", "0", *command]
        started = time.monotonic()
        with contextlib.ExitStack() as files:
            output = files.enter_context(log.open("wb")) if log else None
            # Ninja would keep rewriting the last line of a terminal that other jobs share.
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output,
                                       stderr=subprocess.STDOUT, start_new_session=is_idle,
                                       env=None if log else {**os.environ, "TERM": "dumb"})
        if is_idle:
            self._sessions.append(process)
            lower_session_priority(process.pid)

        def wait() -> None:
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            self._exits.put((on_exit, Exit(process.returncode, started, time.monotonic(),
                                           usage.ru_utime + usage.ru_stime)))

        self._running += 1
        threading.Thread(target=wait, daemon=True).start()

    def finish_one(self) -> bool:
        """Waits for a job to exit and runs its callback. Returns False if there is no job."""
        if self._running == 0:
            return False
        on_exit, ended = self._exits.get()
        self._running -= 1
        on_exit(ended)
        return True

    def stop_idle_jobs(self) -> None:
        """They have their own sessions, which the signals of the terminal do not reach."""
        for process in self._sessions:
            if process.returncode is None:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGTERM)
