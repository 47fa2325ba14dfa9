"""The everyday cases in which a mount must change names as fast as root does alone in a small
directory. A test counts their log entries, and a benchmark times them."""

import dataclasses
import functools
import multiprocessing
import os
import pathlib
from collections.abc import Callable

from harness import Cluster, binaries, run

USER = 54321
# /dev/fuse and the directories of the test may be closed to other users, so the user's mount keeps
# the capabilities to open them and to mount. The metaserver sees only its user id.
AS_USER_WHO_MAY_MOUNT = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups",
                         "--inh-caps=+sys_admin,+dac_override",
                         "--ambient-caps=+sys_admin,+dac_override"]


def become(user: int) -> None:
    os.setgroups([])
    os.setgid(user)
    os.setuid(user)


def work_in(path: pathlib.Path, action: Callable[[str, int], None], names: list[str]) -> None:
    directory = os.open(path, os.O_RDONLY)
    for name in names:
        action(name, directory)
    os.fsync(directory)
    os.close(directory)


def create(name: str, directory: int, contents: bytes) -> None:
    file = os.open(name, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o644, dir_fd=directory)
    os.write(file, contents)
    os.close(file)


def remove(name: str, directory: int) -> None:
    os.unlink(name, dir_fd=directory)


@dataclasses.dataclass
class Place:
    """A directory as one mount shows it, and the user whose process works there."""

    directory: pathlib.Path
    user: int = 0

    def for_each(self, action: Callable[[str, int], None], names: list[str]) -> None:
        with multiprocessing.get_context("fork").Pool(1, become, [self.user]) as process:
            process.apply(work_in, [self.directory, action, names])

    def create(self, names: list[str], contents: bytes = b"x") -> None:
        self.for_each(functools.partial(create, contents=contents), names)

    def remove(self, names: list[str]) -> None:
        self.for_each(remove, names)


def mount_as_user(cluster: Cluster) -> pathlib.Path:
    point = cluster.root / "user"
    point.mkdir()
    os.chown(point, USER, USER)
    cluster.mounts.append(point)
    sockets = ",".join(f"unix:{path}" for path in sorted(cluster.directory.glob("run/meta*.sock")))
    run(*AS_USER_WHO_MAY_MOUNT, binaries() / "cairn-fuse", sockets, point,
        "-o", f"log={cluster.directory}/log/user.log")
    return point


def mount_export(cluster: Cluster, name: str, squash: str) -> pathlib.Path:
    """Exports /work, and mounts it over TLS."""
    cluster.cairn("export", "set", name, "--path", "/work", "--squash", squash)
    tls = cluster.root / f"tls-{name}"
    run(binaries() / "cairn", "tls", "issue", "client", name,
        "--ca-dir", cluster.directory / "tls", "--out", tls)
    point = cluster.root / name
    point.mkdir()
    cluster.mounts.append(point)
    servers = ",".join(member["address"] for member in cluster.meta_ls()["members"])
    run(binaries() / "cairn-fuse", f"{servers}:/work", point, "-o",
        f"ca={tls}/ca.crt,cert={tls}/client.crt,key={tls}/client.key,"
        f"log={cluster.directory}/log/{name}.log")
    return point


def mounts_by_kind(cluster: Cluster) -> dict[str, Callable[[str], Place]]:
    """Returns for each kind of mount what makes a new directory below /work and shows it there."""
    cluster.root.chmod(0o711)
    work = cluster.mount / "work"
    work.mkdir()

    def maker(shown: pathlib.Path, user: int) -> Callable[[str], Place]:
        def make(name: str) -> Place:
            (work / name).mkdir()
            os.chown(work / name, user, user)
            return Place(shown / name, user)
        return make

    return {"root": maker(work, 0),
            "export": maker(mount_export(cluster, "export", "none"), 0),
            "squashed": maker(mount_export(cluster, "squashed", "root"), USER),
            "user": maker(mount_as_user(cluster) / "work", USER)}
