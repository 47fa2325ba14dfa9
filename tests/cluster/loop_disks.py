"""Gives the servers of a test cluster file systems of their own, on loop devices. Needs root."""

import errno
import os
import pathlib
from collections.abc import Sequence

from harness import Cluster, mount_image, run

MKFS = {"ext4": ("mkfs.ext4", "-q", "-m", "0", "-b", "4096"), "xfs": ("mkfs.xfs", "-q"),
        "btrfs": ("mkfs.btrfs", "-q")}


def mount_new(image: pathlib.Path, place: pathlib.Path, kind: str = "ext4", mebibytes: int = 320,
              options: Sequence[str] = ()) -> None:
    with open(image, "wb") as file:
        file.truncate(mebibytes << 20)
    run(*MKFS[kind], *options, image)
    mount_image(image, place)


def move_to_disk(c: Cluster, name: str, kind: str = "ext4", options: Sequence[str] = ()) -> None:
    """The directory of the stopped server `name` keeps its path. Its configuration, which lies in
    it, is also left in the bare mount point."""
    place = c.directory / name
    moved = place.rename(c.root / f"{name}.moved")
    place.mkdir()
    run("cp", "-a", *moved.glob("*.toml"), place)
    mount_new(c.root / f"{name}.img", place, kind, options=options)
    c.loops.append(place)
    run("cp", "-a", f"{moved}/.", place)


def move_all(c: Cluster, role: str, kind: str = "ext4", options: Sequence[str] = ()) -> list[str]:
    """Returns the names of the servers of `role`, which run again by then."""
    names = [name for name in c.server_names() if name.startswith(role)]
    c.cairn("dev", "down")
    for name in names:
        move_to_disk(c, name, kind, options)
    c.up()
    c.wait_healthy()
    return names


def take_all_room(directory: pathlib.Path) -> None:
    """Acts as a log that runs away: `other-data` grows until not one block is left."""
    descriptor = os.open(directory / "other-data", os.O_WRONLY | os.O_CREAT)
    step = 64 << 20
    while step >= 4096:
        try:
            os.posix_fallocate(descriptor, os.fstat(descriptor).st_size, step)
        except OSError as error:
            assert error.errno == errno.ENOSPC, error
            step //= 4
    os.close(descriptor)
