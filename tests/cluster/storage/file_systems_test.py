"""The unit tests of the chunk store on each file system that the manual supports. Needs root."""

import os
import pathlib
import tempfile

from harness import binaries, main, run
from loop_disks import mount_new


def run_store_tests(kind):
    with tempfile.TemporaryDirectory(prefix="cairn-") as root:
        place = pathlib.Path(root) / "disk"
        place.mkdir()
        mount_new(pathlib.Path(root) / "image", place, kind, mebibytes=16 << 10)
        try:
            run(binaries() / "cairn_chunkstore_test", "--gtest_brief=1", timeout=800,
                env={**os.environ, "TMPDIR": str(place), "TEST_TMPDIR": str(place)})
        finally:
            run("umount", place)


def ext4():
    run_store_tests("ext4")


def xfs():
    run_store_tests("xfs")


def btrfs():
    run_store_tests("btrfs")


if __name__ == "__main__":
    main(ext4, xfs, btrfs)
