"""Writes files whose bytes are known, checks what is read, and takes the time."""

import concurrent.futures
import functools
import os
import pathlib
import random
import time
from collections.abc import Callable, Iterable
from typing import TypeVar

from comparison.processes import Failure

from .hosts import MIB

# Every MiB of a file holds these bytes.
PATTERN = random.Random(1).randbytes(MIB)
Item = TypeVar("Item")


def write(path: pathlib.Path, size: int, sync: bool = True) -> None:
    with open(path, "wb") as file:
        for done in range(0, size, MIB):
            file.write(PATTERN[:size - done])
        file.flush()
        if sync:
            os.fsync(file.fileno())


def read(path: pathlib.Path, size: int) -> None:
    with open(path, "rb") as file:
        for done in range(0, size, MIB):
            if file.read(min(MIB, size - done)) != PATTERN[:size - done]:
                raise Failure(f"{path} has wrong bytes in the MiB from {done}")


def timed(job: Callable[..., object], *arguments: object) -> float:
    began = time.monotonic()
    job(*arguments)
    return time.monotonic() - began


def at_once(job: Callable[[Item], object], items: Iterable[Item]) -> None:
    """Runs the job for each item in a thread of its own."""
    jobs = [functools.partial(job, item) for item in items]
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        for future in [pool.submit(each) for each in jobs]:
            future.result()


def ninth_decile_ms(seconds: list[float]) -> float:
    return sorted(seconds)[len(seconds) * 9 // 10] * 1000
