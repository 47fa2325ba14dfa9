"""The file systems that cases run on: two local ones that say what is right, and the mount."""

import contextlib
import os
import pathlib
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
import harness  # noqa: E402  (the folder beside this one)

IMAGE_BYTES = 2 << 30  # sparse


@contextlib.contextmanager
def local_ext4():
    with tempfile.TemporaryDirectory(prefix="cairn-ext4-") as root:
        image = pathlib.Path(root) / "image"
        with open(image, "wb") as file:
            file.truncate(IMAGE_BYTES)
        harness.run("mkfs.ext4", "-q", "-O", "ea_inode", image)
        with mounted(root, image) as point:
            yield point


@contextlib.contextmanager
def local_tmpfs():
    with tempfile.TemporaryDirectory(prefix="cairn-tmpfs-") as root:
        with mounted(root) as point:
            yield point


@contextlib.contextmanager
def mounted(root, image=None):
    point = pathlib.Path(root) / "mnt"
    point.mkdir()
    if image:
        harness.mount_image(image, point)
    else:
        harness.run("mount", "-t", "tmpfs", "tmpfs", point)
    try:
        yield point
    finally:
        harness.run("umount", "-l", point)


@contextlib.contextmanager
def cairn_mount():
    """Copies on several servers, so that a file's chunks have different primaries."""
    with harness.cluster(meta=1, chunkservers=2, copies=1, mounts=0) as cluster:
        point = cluster.root / "mnt"
        point.mkdir()
        cluster.cairn("mount", point)
        harness.apply_delegation_choice(point)
        yield point


@contextlib.contextmanager
def inside(directory):
    """A directory of its own in one that was given."""
    with tempfile.TemporaryDirectory(prefix="posix-", dir=directory) as root:
        os.chmod(root, 0o755)
        yield pathlib.Path(root)
