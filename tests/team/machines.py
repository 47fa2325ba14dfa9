"""The hardware of the soak: small disks, and server hosts that can lose power."""

import fcntl
import os
import pathlib
import struct
import uuid

from harness import mount_image, run, wait_until
from loop_disks import mount_new

EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2


class Disk:
    """An ext4 file system on a loop device."""

    def __init__(self, path: pathlib.Path, mebibytes: int) -> None:
        self.path = path
        self.data = path / "cairn"
        self._image = path.with_suffix(".img")
        path.mkdir()
        mount_new(self._image, path, mebibytes=mebibytes)
        self.data.mkdir()

    def drop_unsynced_writes(self) -> None:
        """All calls fail from now until `remount`."""
        descriptor = os.open(self.path, os.O_RDONLY)
        fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        os.close(descriptor)

    def remount(self) -> None:
        self._unmount()
        mount_image(self._image, self.path)

    def destroy(self) -> None:
        self._unmount()
        self._image.unlink()

    def _unmount(self) -> None:
        wait_until(lambda: run("umount", "-n", self.path, check=False).returncode == 0, 60,
                   f"{self.path} to be unused")


class ServerHost:
    """Each server of a host has its own disk, and sees the host's boot ID."""

    def __init__(self, root: pathlib.Path, number: int, disk_mib: dict[str, int]) -> None:
        self.number = number
        self.name = f"server{number}"
        self.chunkserver = f"chunk{number}"
        self.directory = root / f"{self.name}-{uuid.uuid4().hex[:4]}"
        self.directory.mkdir()
        self.disks = {f"{role}{number}": Disk(self.directory / role, mebibytes)
                      for role, mebibytes in disk_mib.items()}
        self._boot_id = self.directory / "boot_id"
        self._boot_id.write_text(f"{uuid.uuid4()}\n")

    @property
    def servers(self) -> list[str]:
        return list(self.disks)

    def boot(self) -> None:
        self._boot_id.write_text(f"{uuid.uuid4()}\n")
        for disk in self.disks.values():
            disk.remount()

    def with_boot_id(self) -> list[str]:
        """A command prefix. Unmounts propagate into its namespace, so that it pins no disk."""
        return ["unshare", "--mount", "--propagation", "slave", "sh", "-c",
                'mount -n --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"',
                str(self._boot_id)]
