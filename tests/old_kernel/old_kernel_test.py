#!/usr/bin/env python3
"""Runs tests of the mount on a kernel from before Linux 6.16. README.md says why and how.

  old_kernel_test.py              the whole suite
  old_kernel_test.py COMMAND...   one command, from the root of the sources
"""

import os
import pathlib
import random
import signal
import sys

import user_mode_linux

SKIPPED = 77
SECONDS = 2300  # CTest ends the suite a little later.
FIRST_NEW_KERNEL = (6, 16)
SMALL = "tests/old_kernel/on_small_cluster.py"
# Only from 6.6 on does Linux ask a FUSE server for the time of birth, and allow O_DIRECT on tmpfs,
# with which the other two cases compare the mount.
NEED_NEWER_KERNEL = ("system.the_time_of_birth_is_told_and_stays",
                     "direct.buffers_of_any_alignment_arrive",
                     "direct.places_and_sizes_need_no_alignment")


def suite(seed):
    return [["python3", *line.split()] for line in (
        "tests/coherence/late_pages_test.py",
        "tests/cluster/caching/cached_names_test.py",
        "tests/cluster/caching/cold_reads_test.py",
        "tests/cluster/caching/moved_directories_test.py",
        "tests/cluster/caching/replaced_paths_test.py",
        "tests/cluster/mounts/mount_crash_test.py",
        "tests/cluster/mounts/mount_upgrade_test.py",
        f"{SMALL} tests/coherence/coherence_test.py --seed {seed} --seconds 90",
        f"{SMALL} tests/coherence/model_test.py --seed {seed} --seconds 90",
        f"{SMALL} tests/coherence/one_file_test.py --seed {seed} --seconds 60",
        f"tests/posix/posix_test.py --without {' --without '.join(NEED_NEWER_KERNEL)}")]


def skip(reason):
    print(f"skipped: {reason}")
    sys.exit(SKIPPED)


def main():
    if reason := user_mode_linux.obstacle():
        skip(reason)
    if user_mode_linux.version() >= FIRST_NEW_KERNEL:
        skip("this User-Mode Linux is 6.16 or newer")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))  # It ends the guest.
    seed = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
    print(f"CAIRN_SEED={seed}")
    commands = [sys.argv[1:]] if sys.argv[1:] else suite(seed)
    programs = os.environ.get("CAIRN_BIN", user_mode_linux.SOURCE / "build/release/bin")
    codes = user_mode_linux.run_in_guest(pathlib.Path(programs).resolve(), commands, SECONDS)
    for index, command in enumerate(commands):
        outcome = {0: "ok  ", None: "FAIL (it did not end)"}.get(codes.get(index), "FAIL")
        print(outcome, *command)
    sys.exit(0 if list(codes.values()) == [0] * len(commands) else 1)


if __name__ == "__main__":
    main()
