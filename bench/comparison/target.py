"""What the workloads need of a file system."""

import abc
import os
import pathlib

from .processes import Failure, run, wait_until


class Target(abc.ABC):
    """A file system that keeps everything below `root`. It has no stop: its sandbox ends it."""

    packages: tuple[str, ...] = ()

    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        self.mount_point = root / "mount"

    @abc.abstractmethod
    def start_servers(self) -> None:
        """Makes an empty file system and returns when it can be mounted."""

    @abc.abstractmethod
    def mount(self, place: pathlib.Path) -> None:
        """Starts a client at an existing directory."""

    def configure(self) -> None:
        """Sets what can be set only through the first mount."""

    def start(self) -> None:
        self.start_servers()
        self.attach(self.mount_point)
        self.configure()
        wait_until(self.stores_a_file, 60, "a first write")

    def attach(self, place: pathlib.Path) -> None:
        place.mkdir(exist_ok=True)
        self.mount(place)
        wait_until(place.is_mount, 30, f"a mount at {place}")

    def check_mounted(self) -> None:
        """Without its mount, a workload would measure the disk below."""
        if not self.mount_point.is_mount():
            raise Failure("the mount has gone")

    def stores_a_file(self) -> bool:
        probe = self.mount_point / "probe"
        with open(probe, "wb", buffering=0) as file:
            file.write(b"x")
            os.fsync(file.fileno())
        probe.unlink()
        return True

    def empty_caches(self) -> None:
        """Starts a new client and drops the kernel's caches, which are the whole machine's."""
        run("umount", self.mount_point)
        self.attach(self.mount_point)
        os.sync()
        pathlib.Path("/proc/sys/vm/drop_caches").write_text("3")

    def directory(self, name: str) -> pathlib.Path:
        path = self.root / name
        path.mkdir(exist_ok=True)
        return path

    def file(self, name: str, text: str) -> pathlib.Path:
        path = self.root / name
        path.write_text(text)
        return path
