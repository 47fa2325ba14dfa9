"""Writes and checks files in which every MiB differs, so that a misplaced part is noticed."""

import os
import pathlib
import time
import zlib
from collections.abc import Iterable, Iterator

from comparison.processes import Failure

from .files import PATTERN
from .hosts import MIB

TWO_PATTERNS = PATTERN * 2
STEP = 4099  # It is odd, so the MiBs of a file repeat only after 1 TiB.


def content(path: pathlib.Path, number: int) -> bytes:
    start = (zlib.crc32(path.name.encode()) + number * STEP) % MIB
    return TWO_PATTERNS[start:start + MIB]


def write(path: pathlib.Path, mib: int) -> None:
    with open(path, "wb") as file:
        for number in range(mib):
            file.write(content(path, number))
        file.flush()
        os.fsync(file.fileno())


def timed_reads(path: pathlib.Path, numbers: Iterable[int]) -> Iterator[float]:
    """Reads and checks these MiBs, and yields the seconds that each took."""
    with open(path, "rb") as file:
        for number in numbers:
            began = time.monotonic()
            data = os.pread(file.fileno(), MIB, number * MIB)
            seconds = time.monotonic() - began
            if data != content(path, number):
                raise Failure(f"{path} has wrong bytes in MiB {number}")
            yield seconds


def read(path: pathlib.Path, mib: int) -> None:
    for _ in timed_reads(path, range(mib)):
        pass
