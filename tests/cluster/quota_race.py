"""Writers on several mounts that race for one quota."""

import concurrent.futures
import errno
import json
import os
import threading

PIECE = 1 << 20


def piece_of(writer, number):
    return f"{writer} {number} ".encode().ljust(16, b".") * (PIECE // 16)


def write_until_refused(directory, writer, accepted, progress):
    """Writes files of 64 pieces. Only a write or a create may fail, and never a close."""
    try:
        while True:
            descriptor = os.open(directory / f"{writer}-{accepted[writer] // 64}",
                                 os.O_WRONLY | os.O_CREAT | os.O_EXCL)
            try:
                for _ in range(64):
                    assert os.write(descriptor, piece_of(writer, accepted[writer])) == PIECE
                    accepted[writer] += 1
                    progress.release()
            finally:
                try:
                    os.fsync(descriptor)
                    os.close(descriptor)
                except OSError as error:
                    raise AssertionError(f"accepted bytes were lost: {error}") from error
    except OSError as error:
        return errno.errorcode[error.errno]


def race(cluster, mounts, pieces, change_leader):
    """Returns how many bytes count for the quota in the end, and each writer's error."""
    (mounts[0] / "race").mkdir()
    cluster.cairn("quota", "set", mounts[0] / "race", "--bytes", pieces * PIECE)
    accepted, progress = [0] * len(mounts), threading.Semaphore(0)
    with concurrent.futures.ThreadPoolExecutor(len(mounts)) as pool:
        writers = [pool.submit(write_until_refused, mount / "race", number, accepted, progress)
                   for number, mount in enumerate(mounts)]
        for _ in range(pieces // 2):
            assert progress.acquire(timeout=120), [each.result(0) for each in writers]
        change_leader()
        errors = [each.result(300) for each in writers]
    for writer, count in enumerate(accepted):
        for number in range(count):
            with open(mounts[0] / f"race/{writer}-{number // 64}", "rb") as file:
                found = os.pread(file.fileno(), PIECE, number % 64 * PIECE)
            assert found == piece_of(writer, number), f"piece {number} of writer {writer} differs"
    (quota,) = json.loads(cluster.cairn("quota", "ls", "--json").stdout)["quotas"]
    used = int(quota["used_bytes"])
    assert used == sum(accepted) * PIECE, (used, accepted)
    print(f"     {used / (pieces * PIECE):.2%} of the quota, pieces {accepted}, {errors}")
    return used, errors
