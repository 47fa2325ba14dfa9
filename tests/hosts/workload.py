"""Runs on a test host: writes numbered files whose bytes follow from their number, or checks them.

  workload.py write|read    works until /run/workload.stop exists
  workload.py check         reads every file once

Each prints a line of JSON at its end. Any error or wrong byte ends it with a traceback.
"""

import itertools
import json
import os
import pathlib
import random
import sys
import time

DIRECTORY = pathlib.Path("/mnt/cairn/workload")
STOP = pathlib.Path("/run/workload.stop")
PAUSE_SECONDS = 0.25  # Limits the rate, and with it the space that a long run takes.


def contents(number):
    """Files are inline, smaller than a chunk, or now and then larger than one."""
    generator = random.Random(number)
    size = 17 << 20 if number % 200 == 3 else generator.choice([100, 70_001, 300_000])
    return generator.randbytes(size)


def write(number):
    with open(DIRECTORY / "partial", "wb") as file:
        file.write(contents(number))
        file.flush()
        os.fsync(file.fileno())
    os.rename(DIRECTORY / "partial", DIRECTORY / str(number))


def verify(number):
    with open(DIRECTORY / str(number), "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        assert file.read() == contents(number), f"file {number} has wrong bytes"


def count_files():
    return max((int(name) + 1 for name in os.listdir(DIRECTORY) if name.isdigit()), default=0)


def read(_):
    count = count_files()
    if count:
        verify(count - 1)
        verify(random.randrange(count))


def repeat(step):
    longest = 0
    for number in itertools.count():
        if STOP.exists():
            return {"steps": number, "longest_seconds": round(longest, 1)}
        started = time.monotonic()
        step(number)
        longest = max(longest, time.monotonic() - started)
        time.sleep(PAUSE_SECONDS)


def check():
    count = count_files()
    for number in range(count):
        verify(number)
    return {"steps": count}


if __name__ == "__main__":
    DIRECTORY.mkdir(exist_ok=True)
    jobs = {"write": lambda: repeat(write), "read": lambda: repeat(read), "check": check}
    print(json.dumps(jobs[sys.argv[1]]()))
