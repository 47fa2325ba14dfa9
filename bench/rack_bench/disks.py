"""Gives each server a loop device, whose reads a cgroup of version 1 can hold to a rate."""

import contextlib
import os
import pathlib
from collections.abc import Iterator, Sequence

from comparison.processes import Failure, run

from .hosts import SERVERS, Rack

BLKIO = pathlib.Path("/sys/fs/cgroup/blkio")
DISK_BYTES = 4 << 30  # The image is sparse.


def mount_loop_devices(rack: Rack) -> None:
    """This must come before the servers start."""
    for host in rack.servers:
        image, directory = rack.root / host / "disk.img", rack.root / host / "disk"
        run("truncate", "--size", DISK_BYTES, image)
        run("mkfs.ext4", "-q", image)
        run("mount", "-o", "loop", image, directory)
        rack.callback(run, "umount", "--lazy", directory)


class SlowDisks:
    """They must be made before the servers start."""

    def __init__(self, rack: Rack) -> None:
        if not BLKIO.is_dir():
            raise Failure(f"slow disks need the cgroup controller {BLKIO}")
        self.rack = rack
        self.group = BLKIO / rack.root.name
        self.group.mkdir()
        rack.callback(self.group.rmdir)
        mount_loop_devices(rack)

    @contextlib.contextmanager
    def held(self, hosts: Sequence[str], reads_per_second: int) -> Iterator[None]:
        """Meanwhile the disks of these hosts read no faster. Every disk begins uncached."""
        for host in SERVERS:
            (self.group / "cgroup.procs").write_text(str(self.rack.processes[host].pid))
        self._drop_caches()
        try:
            for host in hosts:
                self._limit(host, reads_per_second)
            yield
        finally:
            for host in hosts:
                self._limit(host, 0)

    def _directory(self, host: str) -> pathlib.Path:
        return self.rack.root / host / "disk"

    def _limit(self, host: str, reads_per_second: int) -> None:
        device = self._directory(host).stat().st_dev
        (self.group / "blkio.throttle.read_iops_device").write_text(
            f"{os.major(device)}:{os.minor(device)} {reads_per_second}")

    def _drop_caches(self) -> None:
        for host in SERVERS:
            run("sync", "--file-system", self._directory(host))
            for path in self._directory(host).rglob("*"):
                # A server may remove a file meanwhile.
                with contextlib.suppress(FileNotFoundError):
                    if path.is_file():
                        with open(path, "rb") as file:
                            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
