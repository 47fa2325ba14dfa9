"""Writes files for a given time, as a process of its own, and verifies them afterwards.

  timed_writer.py DIRECTORY FILE_BYTES SECONDS SYNC_COMMAND...

It prints an empty line when it is ready, and starts when it has read one. It prints the number of
bytes written before it runs the command. A thread would not do: every command that the benchmark
starts would inherit and close the open file, and so flush it.
"""

import os
import pathlib
import random
import sys
import time
import zlib

WRITE_BYTES = 128 << 10  # As `cp` writes.
OFFSETS = 1 << 20
NOISE = random.Random(2).randbytes(OFFSETS + WRITE_BYTES)


def block(path: pathlib.Path, offset: int, file_bytes: int) -> bytes:
    """The contents depend on the directory, the file and the offset, so misplaced data shows."""
    start = zlib.crc32(f"{path.parts[-2:]}{offset}".encode()) % OFFSETS
    return NOISE[start:start + min(WRITE_BYTES, file_bytes - offset)]


def write_files(directory: pathlib.Path, file_bytes: int, seconds: float) -> int:
    """Returns the number of bytes written. The last file may be shorter than the others."""
    deadline = time.monotonic() + seconds
    written = 0
    while True:
        path = directory / str(written // file_bytes)
        with open(path, "xb") as file:
            for offset in range(0, file_bytes, WRITE_BYTES):
                written += file.write(block(path, offset, file_bytes))
                if time.monotonic() >= deadline:
                    return written


def find_wrong_file(directory: pathlib.Path, file_bytes: int, written: int) -> pathlib.Path | None:
    for number, done in enumerate(range(0, written, file_bytes)):
        path, size = directory / str(number), min(file_bytes, written - done)
        with open(path, "rb") as file:
            if any(file.read(WRITE_BYTES) != block(path, offset, size)
                   for offset in range(0, size, WRITE_BYTES)) or file.read(1):
                return path
    return None


def main() -> None:
    directory, file_bytes, seconds, *sync = sys.argv[1:]
    print(flush=True)
    input()
    os.mkdir(directory)
    print(write_files(pathlib.Path(directory), int(file_bytes), float(seconds)), flush=True)
    os.execvp(sync[0], sync)


if __name__ == "__main__":
    main()
