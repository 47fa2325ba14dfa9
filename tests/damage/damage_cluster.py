"""Three metaservers and three chunkservers on an ext4 image that can lose power.

A cluster with some history is made once, and every case starts from a copy of its image. The image
remembers paths and ports, so a case needs mount, network and pid namespaces of its own.
"""

import contextlib
import fcntl
import json
import os
import pathlib
import pickle
import random
import struct
import sys
import uuid

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "cluster"))

from hand_made import HandMadeCluster  # noqa: E402
from harness import binaries, mount_image, run, wait_until  # noqa: E402
from metaservers import wait_whole  # noqa: E402
from recovery.power_cut_test import EXT4_GOING_FLAGS_NOLOGFLUSH, EXT4_IOC_SHUTDOWN  # noqa: E402

SERVERS = [(kind, number) for kind in ("meta", "chunk") for number in (1, 2, 3)]
FILES_PER_ROUND = 12
BOOT_ID = "/proc/sys/kernel/random/boot_id"


def is_inline(name):
    """About every fourth file is small enough for the metaservers to keep it."""
    return name.endswith(("0", "4", "8"))


def contents(name, version):
    return random.Random(f"{name} {version}").randbytes(700 if is_inline(name) else 30000)


class DamageCluster(HandMadeCluster):
    def __init__(self, root):
        super().__init__(root, metaservers=3, mounts=0, chunkservers=3, copies=3,
                         raft={"segment_bytes": 65536})
        for number in (1, 2, 3):
            self.frames[number] = f"127.0.0.1:{17400 + number}"
            self.grpc[number] = f"127.0.0.1:{17500 + number}"
            self.chunks[number] = f"127.0.0.1:{17600 + number}"
        self.image = self.root / "image"
        self.mounts = [self.root / "mnt"]
        self.mount.mkdir()
        (self.root / "log").mkdir()
        (self.root / "boot_id").touch()
        run("mount", "--bind", self.root / "boot_id", BOOT_ID)
        self.rounds = 0

    def inside(self, name):
        library = self.root.parent / "bad_sectors.so"
        return [] if name == "hub" else ["env", f"LD_PRELOAD={library}"]

    def data(self, kind, number):
        return self.directory / f"{kind}{number}" / "data"

    def image_of(self, kind, number):
        """The contents of each file of a server but the ballast, which is large and means nothing.
        A running server may remove a file meanwhile."""
        data, image = self.data(kind, number), {}
        for path in data.rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                if path.is_file() and path.name != "ballast":
                    image[path.relative_to(data)] = path.read_bytes()
        return image

    def images_of_template(self, kind, number):
        """What the server had at each stop of the template, the latest first."""
        paths = (self.root.parent / "template").glob(f"{kind}{number}-round*")
        return [pickle.loads(path.read_bytes()) for path in sorted(paths, reverse=True)]

    def boot(self):
        (self.root / "boot_id").write_text(f"{uuid.uuid4()}\n")
        mount_image(self.image, self.directory)

    def start_all(self):
        for server in SERVERS:
            self.start(*server)

    def stop(self, kind, number):
        process = self.processes[f"{kind}{number}"]
        process.terminate()
        process.wait(60)

    def has_ended(self, kind, number):
        return self.processes[f"{kind}{number}"].poll() is not None

    def attach(self):
        self.cairn("mount", self.mount, "-o", f"log={self.root}/log/mount.log")

    def detach(self):
        run(binaries() / "cairn", "umount", self.mount)

    def cut_power(self):
        for server in SERVERS:
            self.pause(*server)
        disk = os.open(self.directory, os.O_RDONLY)
        fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        os.close(disk)
        for server in SERVERS:
            self.kill(*server)
        wait_until(lambda: run("umount", self.directory, check=False).returncode == 0, 60,
                   "the last threads to let go of the disk")

    def end(self):
        super().end()
        run("umount", "-l", self.directory, check=False)

    def expected(self):
        """Each round adds files and then overwrites one that is as old as the cluster."""
        files = {f"{made}-{number}": 0
                 for made in range(self.rounds) for number in range(FILES_PER_ROUND)}
        return files | {"rewritten": self.rounds - 1}

    def write_round(self):
        before = self.expected() if self.rounds else {}
        self.rounds += 1
        for name, version in self.expected().items():
            if before.get(name) != version:
                file = os.open(self.mount / name, os.O_WRONLY | os.O_CREAT)
                os.write(file, contents(name, version))
                os.fsync(file)
                os.close(file)

    def assert_files_whole(self):
        expected = self.expected()
        assert sorted(os.listdir(self.mount)) == sorted(expected), "the names differ"
        for name, version in expected.items():
            assert (self.mount / name).read_bytes() == contents(name, version), f"{name} differs"

    def health(self):
        """It also names what is wrong when no leader answers, but not when nobody answers."""
        answer = self.cairn("health", "--json", check=False)
        if answer.returncode != 0:
            return [{"code": "NO_ANSWER", "subject": "", "text": answer.stderr}]
        return json.loads(answer.stdout)

    def wait_full(self, ignore=()):
        wait_whole(self)
        self.wait_healthy(ignore=ignore)
        wait_until(lambda: sum(server["up"] for server in self.status()["chunkservers"]) == 3, 60,
                   "three chunkservers")
        self.wait_healthy(ignore=ignore)


@contextlib.contextmanager
def in_place(workspace, name):
    """A cluster whose files are in workspace/NAME, and which sees them as workspace/here."""
    for folder in (name, "here"):
        (workspace / folder).mkdir(exist_ok=True)
    run("mount", "--bind", workspace / name, workspace / "here")
    cluster = DamageCluster(workspace / "here")
    try:
        yield cluster
    except BaseException:
        for log in sorted((cluster.root / "log").glob("*.log")):
            lines = [line for line in log.read_text(errors="replace").splitlines()
                     if " pg=" not in line or " info " not in line]
            print(f"--- {log.name}", *lines[-6:], sep="\n", file=sys.stderr)
        raise
    finally:
        cluster.end()


def make_template(workspace):
    """Two rounds of writes with a restart after each, so that the databases have tables."""
    run("cc", "-shared", "-fPIC", "-o", workspace / "bad_sectors.so", HERE / "bad_sectors.c")
    with in_place(workspace, "template") as cluster:
        with open(cluster.image, "wb") as image:
            image.truncate(2 << 30)
        run("mkfs.ext4", "-q", cluster.image)
        cluster.boot()
        (cluster.directory / "log").symlink_to(cluster.root / "log")
        cluster.write_files()
        for first in (True, False):
            cluster.start_all()
            if first:
                cluster.found()
            cluster.wait_full()
            cluster.attach()
            cluster.write_round()
            cluster.detach()
            for server in reversed(SERVERS):
                cluster.stop(*server)
            for kind, number in SERVERS:
                path = cluster.root / f"{kind}{number}-round{cluster.rounds}"
                path.write_bytes(pickle.dumps(cluster.image_of(kind, number)))
        run("umount", cluster.directory)


@contextlib.contextmanager
def copy_of_template(workspace, name):
    """Its disk is mounted, and its servers are not started yet."""
    with in_place(workspace, name) as cluster:
        run("cp", "--sparse=always", workspace / "template/image", cluster.image)
        cluster.rounds = 2
        cluster.boot()
        try:
            yield cluster
        finally:
            cluster.image.unlink()
