"""A disk is mounted again within one boot, and its page cache is gone (decision 0027).

It needs root, and runs in a mount namespace of its own.
"""

import contextlib
import errno
import fcntl
import os
import shutil
import struct
import subprocess
import sys

from hand_made import hand_made_cluster
from harness import binaries, main, mount_image, run, wait_until

SIZE = 1 << 16
FS_IOC_SHUTDOWN = 0x8004587D  # ext4 and XFS share it.
WITHOUT_LOG_FLUSH = 2
# Its arguments are the cluster's directory, that of the programs, and an empty one.
CONTAINER = """
mount -t tmpfs none "$3" && cd "$3" && mkdir upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work none root
mkdir -p "root$1" "root$2" && cp -a "$1/chunk1" "$1/tls" "root$1"
mount --bind "$2" "root$2" && mount --rbind /dev root/dev && mount -t proc none root/proc
exec chroot root sh -c 'while "$@" & read line; do kill -9 $!; wait; done' sh \\
  "$2/cairn-chunkserver" --config "$1/chunk1/chunkserver.toml"
"""


@contextlib.contextmanager
def awaiting_join(c):
    log = c.directory / "log/chunk1.log"
    joins = log.read_text().count("joined the cluster")
    yield
    wait_until(lambda: log.read_text().count("joined the cluster") > joins, 30, "a join")
    c.wait_healthy(ignore={"CHECKSUM_ERROR"})


class Disk:
    """It is a file system of its own under the only chunkserver of a cluster."""

    def __init__(self, c, kind):
        self._cluster, self._place = c, c.directory / "chunk1/data"
        self._mount = lambda: run("mount", "-t", "tmpfs", "none", self._place)
        if kind != "tmpfs":
            image = c.root / "image"
            run("truncate", "-s", "512M", image)
            run(f"mkfs.{kind}", "-q", image)
            self._mount = lambda: mount_image(image, self._place)
        c.kill("chunk", 1)
        kept = self._place.rename(c.root / "kept")
        self._place.mkdir()
        self._mount()
        run("cp", "-a", f"{kept}/.", self._place)
        run("sync", "-f", self._place)
        self.start()

    def start(self):
        """Each start has a new mount namespace, as under systemd."""
        c = self._cluster
        c.inside = lambda name: ["unshare", "-m"] if name == "chunk1" else []
        with awaiting_join(c):
            c.start("chunk", 1)

    def kill_and_start(self):
        self._cluster.kill("chunk", 1)
        self.start()

    def drop_cache(self):
        descriptor = os.open(self._place, os.O_RDONLY)
        fcntl.ioctl(descriptor, FS_IOC_SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))
        os.close(descriptor)

    def mount_again(self):
        wait_until(lambda: run("umount", self._place, check=False).returncode == 0, 30,
                   "the disk to be free")
        self._mount()

    def remove(self):
        run("umount", "-l", self._place, check=False)


class Container:
    """It runs the only chunkserver on an overlay that is the root of its process 1."""

    def __init__(self, c):
        self._cluster = c
        c.kill("chunk", 1)
        (c.root / "container").mkdir()
        with awaiting_join(c), open(c.directory / "log/chunk1.log", "ab") as log:
            self._process = c.processes["chunk1"] = subprocess.Popen(
                ["unshare", "-m", "-p", "--kill-child", "sh", "-ec", CONTAINER, "sh", c.directory,
                 binaries().resolve(), c.root / "container"],
                stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0)

    def kill_and_start(self):
        with awaiting_join(self._cluster):
            self._process.stdin.write(b"\n")

    def remove(self):
        self._cluster.kill("chunk", 1)


@contextlib.contextmanager
def unsynced_write(kind):
    """Yields the cluster, its disk, and a descriptor whose last write the disk has not synced."""
    with hand_made_cluster(metaservers=1) as c:
        c.wait_healthy()
        with contextlib.ExitStack() as stack:
            disk = Container(c) if kind == "overlay" else Disk(c, kind)
            stack.callback(disk.remove)
            descriptor = os.open(c.mount / "file", os.O_RDWR | os.O_CREAT)
            stack.callback(os.close, descriptor)
            os.pwrite(descriptor, b"o" * SIZE, 0)
            os.fsync(descriptor)
            os.pwrite(descriptor, b"n" * SIZE, 0)
            os.pwrite(descriptor, b"n", SIZE)
            # The mount commits the size only after the chunkserver has acknowledged the bytes.
            wait_until(lambda: int(c.status()["file_bytes"]) > SIZE, 30, "the write to be sent")
            yield c, disk, descriptor


def fsync_errno(descriptor):
    try:
        os.fsync(descriptor)
    except OSError as error:
        return error.errno
    return 0


def installed(*kinds):
    found = [kind for kind in kinds if kind not in ("xfs", "btrfs") or shutil.which(f"mkfs.{kind}")]
    print(f"     file systems: {found}, not installed: {sorted(set(kinds) - set(found))}")
    return found


def a_kill_loses_nothing_and_fails_no_fsync():
    for kind in installed("ext4", "xfs", "btrfs", "tmpfs", "overlay"):
        with unsynced_write(kind) as (c, disk, descriptor):
            disk.kill_and_start()
            assert fsync_errno(descriptor) == 0, kind
            assert (c.mount / "file").read_bytes() == b"n" * (SIZE + 1), kind


def an_fsync_fails_once_after_the_disk_was_mounted_again():
    for kind in installed("ext4", "xfs", "btrfs"):
        with unsynced_write(kind) as (c, disk, descriptor):
            c.pause("chunk", 1)
            if kind != "btrfs":
                disk.drop_cache()
            c.kill("chunk", 1)
            disk.mount_again()
            disk.start()
            assert [fsync_errno(descriptor), fsync_errno(descriptor)] == [errno.EIO, 0], kind


if __name__ == "__main__":
    if "CAIRN_OWN_MOUNTS" not in os.environ:
        os.execvpe("unshare", ["unshare", "-m", sys.executable, *sys.argv],
                   dict(os.environ, CAIRN_OWN_MOUNTS="1"))
    main(a_kill_loses_nothing_and_fails_no_fsync,
         an_fsync_fails_once_after_the_disk_was_mounted_again)
