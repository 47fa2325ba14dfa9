"""A call by path succeeds although its inode is replaced after every lookup (decision 0055).

request_gate.cc holds each request of the main thread, so each later request loses its race."""

import contextlib
import ctypes
import errno
import faulthandler
import os
import pathlib
import shutil
import socket
import struct
import threading
import unittest.mock

from access import export_test
from hand_made import hand_made_cluster
from harness import cluster, end_delegations, main, run

SMALL = b"small"
LARGE = bytes(range(256)) * 1024
ROUNDS = 20


class Gate:
    """Calls `on_request(node)` before a mount sees a request of the main thread."""

    def __init__(self, c):
        self.on_request = None
        self._cluster = c
        self._library = c.root / "request_gate.so"
        run("g++", "-shared", "-fPIC", "-U_FORTIFY_SOURCE", "-o", self._library,
            pathlib.Path(__file__).with_name("request_gate.cc"))
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._socket.bind(str(c.root / "gate"))
        self._socket.listen()
        threading.Thread(target=self._serve, daemon=True).start()

    def preloaded(self):
        return unittest.mock.patch.dict(os.environ, LD_PRELOAD=str(self._library),
                                        CAIRN_GATE_THREAD=str(os.getpid()),
                                        CAIRN_GATE_SOCKET=self._socket.getsockname())

    def mount(self, options):
        c = self._cluster
        place = c.root / f"gated{len(c.mounts)}"
        place.mkdir()
        c.mounts.append(place)
        with self.preloaded():
            c.cairn("mount", place, "-o", options)
        return place

    def _serve(self):
        with self._socket:
            while True:
                with self._socket.accept()[0] as request:
                    node, = struct.unpack_from("Q", request.recv(64), 16)
                    if on_request := self.on_request:
                        on_request(node)


@contextlib.contextmanager
def gated_cluster():
    faulthandler.dump_traceback_later(300)  # A held request has no timeout.
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        c.root.chmod(0o755)
        (c.mount / "other").touch()
        try:
            yield c, Gate(c)
        finally:
            for place in c.mounts[1:]:
                run("umount", place, check=False)


def file_of(data, mode=0o644):
    def make(path):
        with open(path, "wb", buffering=0) as file:
            file.write(data)
            os.fsync(file)  # A lagging mount sees only what is committed.
        path.chmod(mode)
        os.setxattr(path, "user.a", b"1")
    return make


def link(path):
    path.symlink_to("other")


def directory(path):
    path.mkdir()
    os.setxattr(path, "user.a", b"1")


def read(path):
    return path.read_bytes()


def append(path):
    with open(path, "ab") as file:
        return file.write(b"x")


def as_nobody(call):
    def wrapped(path):
        # Unlike seteuid(), this affects only the calling thread.
        setfsuid = ctypes.CDLL(None).setfsuid
        setfsuid(65534)
        try:
            return call(path)
        finally:
            setfsuid(0)
    return wrapped


# Each is (name, how the inode is made, the call, its result or error).
QUERIES = [
    ("read-small", file_of(SMALL), read, SMALL),
    ("read-large", file_of(LARGE), read, LARGE),
    ("read-denied", file_of(SMALL, 0o600), as_nobody(read), "EACCES"),
    ("stat", file_of(SMALL), lambda path: path.stat().st_size, len(SMALL)),
    ("stat-unreadable", file_of(SMALL, 0), as_nobody(os.path.getsize), len(SMALL)),
    ("access", file_of(SMALL), lambda path: os.access(path, os.R_OK), True),
    ("getxattr", file_of(SMALL), lambda path: os.getxattr(path, "user.a"), b"1"),
    ("listxattr", file_of(SMALL), os.listxattr, ["user.a"]),
    ("statfs", file_of(SMALL), lambda path: os.statvfs(path).f_namemax, 255),
    ("readlink", link, os.readlink, "other"),
    ("lstat", link, lambda path: path.lstat().st_size, len("other")),
    ("follow", link, read, b""),
    ("list", directory, os.listdir, []),
    ("getxattr-directory", directory, lambda path: os.getxattr(path, "user.b"), "ENODATA"),
]
CHANGES = [
    ("overwrite", file_of(LARGE), lambda path: path.write_bytes(b"x"), 1),
    ("append", file_of(SMALL), append, 1),
    ("append-unreadable", file_of(SMALL, 0o622), as_nobody(append), 1),
    ("truncate", file_of(LARGE), lambda path: os.truncate(path, 1), None),
    ("chmod", file_of(SMALL), lambda path: path.chmod(0o600), None),
    ("utime", file_of(SMALL), os.utime, None),
    ("setxattr", file_of(SMALL), lambda path: os.setxattr(path, "user.b", b"2"), None),
    ("lchown", link, lambda path: os.lchown(path, 1, 1), None),
    ("chmod-pipe", os.mkfifo, lambda path: path.chmod(0o600), None),
    ("chmod-directory", directory, lambda path: path.chmod(0o700), None),
    ("removexattr", directory, lambda path: os.removexattr(path, "user.a"), None),
    ("removexattr-absent", directory, lambda path: os.removexattr(path, "user.b"), "ENODATA"),
]


class Replacer:
    """Replaces the inode at `path` as soon as the kernel uses it."""

    def __init__(self, path, make):
        self.count = -1
        self._path, self._make, self._inode = path, make, None
        self.on_request(None)

    def on_request(self, node):
        if node != self._inode:
            return
        new = self._path.with_suffix(".new")
        self._make(new)
        self._inode = new.lstat().st_ino
        new.replace(self._path)
        self.count += 1


def check_calls(gate, here, there, calls):
    """Returns the names of the calls that have raced with a replacement."""
    wrong, raced = [], set()
    for name, make, call, expected in calls:
        path = here / f"{here.name}-{name}"
        replacer = Replacer(there / path.name, make)
        read(here / "other")  # An open ends the previous retry.
        gate.on_request = replacer.on_request
        try:
            result = call(path)
        except OSError as error:
            result = errno.errorcode[error.errno]
        gate.on_request = None
        if result != expected:
            wrong.append(f"{name}: {result!r:.40} after {replacer.count} replacements")
        if replacer.count > 0:
            raced.add(name)
    assert not wrong, "\n".join(wrong)
    return raced


def calls_succeed_while_another_mount_replaces_the_inode():
    with gated_cluster() as (c, gate):
        here, missed = gate.mount("rw"), QUERIES + CHANGES
        # If the directory has been quiet for 100 ms, the lookup alone answers a `stat`, and there
        # is no second request to race with. A wrong result fails in any round.
        for _ in range(ROUNDS):
            raced = check_calls(gate, here, c.mount, missed)
            missed = [call for call in missed if call[0] not in raced]
        assert not missed, f"no race in {[name for name, *_ in missed]}"


def calls_succeed_while_the_same_mount_replaces_the_inode():
    with gated_cluster() as (_, gate):
        for options in ("rw", "sync"):
            here = gate.mount(options)
            # During a change the kernel locks the inode against a rename on the same mount.
            assert {"read-small", "readlink"} <= check_calls(gate, here, here, QUERIES)


def calls_succeed_on_a_lagging_mount():
    with gated_cluster() as (c, gate):
        end_delegations(c.mount)
        here = gate.mount("consistency=bounded:10m")
        assert {"read-large", "getxattr"} <= check_calls(gate, here, c.mount, QUERIES)

        # The mount and the kernel have cached every name of a tree that is then replaced.
        for data in (LARGE, LARGE[::-1]):
            (c.mount / "a/b/c").mkdir(parents=True)
            file_of(data)(c.mount / "a/b/c/file")
            assert read(here / "a/b/c/file") == data
            shutil.rmtree(c.mount / "a")


def calls_succeed_on_an_export():
    with hand_made_cluster(metaservers=1) as c:
        c.root.chmod(0o755)
        there = export_test.make_web(c)
        (there / "other").touch()
        c.cairn("export", "set", "web", "--path", "/srv/web")
        gate = Gate(c)
        with gate.preloaded():
            here = export_test.mount(c, "web", "/srv/web")
        assert "list" in check_calls(gate, here, there, QUERIES + CHANGES)

        directory(there / "open")
        descriptor = os.open(here / "open", os.O_RDONLY)
        try:
            (there / "open").rmdir()
            assert (os.stat(descriptor).st_nlink, os.listdir(descriptor)) == (0, [])
        finally:
            os.close(descriptor)


if __name__ == "__main__":
    main(calls_succeed_while_another_mount_replaces_the_inode,
         calls_succeed_while_the_same_mount_replaces_the_inode, calls_succeed_on_a_lagging_mount,
         calls_succeed_on_an_export)
