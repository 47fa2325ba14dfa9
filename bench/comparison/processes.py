"""Runs commands and waits for conditions, always with a deadline, and reads CPU time."""

import contextlib
import os
import pathlib
import select
import subprocess
import tempfile
import time
from collections.abc import Callable


class Failure(Exception):
    """Something did not work, and the message tells the user what."""


def await_exit(process: "subprocess.Popen[bytes]", seconds: float) -> int:
    """Popen.wait(timeout) polls, and would add up to 50 ms to every measured command."""
    descriptor = os.pidfd_open(process.pid)
    try:
        if not select.select([descriptor], [], [], seconds)[0]:
            raise subprocess.TimeoutExpired(process.args, seconds)
        return process.wait()
    finally:
        os.close(descriptor)
        process.kill()  # It does nothing to a process that has ended.


def run(*command: object, seconds: float = 120, accepted: int = 0) -> str:
    """Returns what the command printed. Fails unless it exits with `accepted` in time."""
    words = [str(word) for word in command]
    # A daemon may keep its output open, so a pipe would never end.
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        try:
            with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output,
                                  stderr=output) as process:
                code = await_exit(process, seconds)
        except (OSError, subprocess.TimeoutExpired) as error:
            raise Failure(str(error)) from error
        output.seek(0)
        text = output.read()
    if code != accepted:
        raise Failure(f"`{' '.join(words)}` exited with {code}: {text[-1000:].strip()}")
    return text


def wait_until(condition: Callable[[], object], seconds: float, what: str) -> None:
    """A condition that raises an error counts as not yet true."""
    deadline = time.monotonic() + seconds
    while True:
        cause = ""
        try:
            if condition():
                return
        except (Failure, OSError) as error:
            cause = f": {error}"
        if time.monotonic() > deadline:
            raise Failure(f"waited {seconds:g} s in vain for {what}{cause}")
        time.sleep(0.2)


def process_ids() -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdigit()]


def children_of(parent: int) -> list[int]:
    children = []
    for pid in process_ids():
        with contextlib.suppress(OSError):
            fields = pathlib.Path(f"/proc/{pid}/stat").read_bytes().rsplit(b")", 1)[1].split()
            if int(fields[1]) == parent:
                children.append(pid)
    return children


def cpu_times() -> dict[int, float]:
    """Returns the CPU seconds of each process of this PID namespace."""
    times = {}
    for pid in process_ids():
        with contextlib.suppress(OSError):
            # This is the clock of clock_getcpuclockid(3). /proc counts only in steps of 10 ms.
            times[pid] = time.clock_gettime(~pid << 3 | 2)
    return times


def cpu_seconds_since(before: dict[int, float]) -> float:
    return sum(seconds - before.get(pid, 0) for pid, seconds in cpu_times().items())


def settle(seconds: float) -> None:
    """Waits until this PID namespace uses less than a tenth of a core, `seconds` at most."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        before = cpu_times()
        time.sleep(0.25)
        if cpu_seconds_since(before) < 0.025:
            break
    os.sync()
