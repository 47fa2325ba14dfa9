"""Three metaservers and three chunkservers, each of which may run another release."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import socket
import struct
import sys
import tempfile
from unittest import mock

from released import NEW
from hand_made import HandMadeCluster
from harness import run, wait_until
from metaservers import wait_whole

SERVERS = [(kind, number) for kind in ("meta", "chunk") for number in (1, 2, 3)]
SKIPPED = 77
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def isolate():
    """Starts this script again in namespaces of its own. A stored cluster remembers the addresses
    of its metaservers, and there they are always free."""
    if os.geteuid() != 0:
        print("skipped: needs root, for a network namespace and for files of other users")
        sys.exit(SKIPPED)
    if os.environ.pop("CAIRN_ISOLATED_PID", None) != str(os.getpid()):
        os.environ["CAIRN_ISOLATED_PID"] = str(os.getpid())
        os.execvp("unshare", ["unshare", "--net", "--mount", "--uts", sys.executable, *sys.argv])
    socket.sethostname("node1")
    with socket.socket() as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


def using(programs):
    """Servers, mounts and verbs that are started inside this context are these programs."""
    return mock.patch.dict(os.environ, CAIRN_BIN=str(programs))


class MixedCluster(HandMadeCluster):
    def __init__(self, root):
        # The log is short, so that a metaserver that is added gets a snapshot.
        super().__init__(root, metaservers=3, mounts=0, chunkservers=3, copies=3,
                         raft={"segment_bytes": 65536, "kept_log_bytes": 65536})
        for number in (1, 2, 3):
            self.frames[number] = f"127.0.0.1:{17400 + number}"
            self.grpc[number] = f"127.0.0.1:{17500 + number}"
            self.chunks[number] = f"127.0.0.1:{17600 + number}"

    def mount_with(self, programs):
        place = self.root / f"mnt{len(self.mounts) + 1}"
        place.mkdir()
        self.mounts.append(place)
        with using(programs):
            self.cairn("mount", place, "-o", f"log={self.directory}/log/{place.name}.log")
        return place

    def stop(self, kind, number):
        process = self.processes[f"{kind}{number}"]
        process.terminate()
        assert process.wait(60) == 0, f"{kind}{number} did not stop cleanly"

    def replace(self, kind, number, programs):
        """One step of a rolling upgrade."""
        self.stop(kind, number)
        joins = self.log(kind, number).count("joined the cluster")
        with using(programs):
            self.start(kind, number)
        if kind == "chunk":
            wait_until(lambda: self.log(kind, number).count("joined the cluster") > joins, 60,
                       f"chunk{number} to join")
        self.wait_full()

    def wait_full(self):
        def is_full():
            answer = self.cairn("status", "--json", check=False)
            if answer.returncode != 0:
                return False
            status = json.loads(answer.stdout)
            return sum(server["up"] for server in status["chunkservers"]) == 3 and \
                status["full_groups"] == status["groups"]
        wait_whole(self)
        wait_until(is_full, 180, "all copies to be active")

    def lead(self, number):
        if self.leader() != number:
            self.cairn("meta", "transfer-leader", self.server_id(number), "--wait")

    def data(self, kind, number):
        return self.directory / f"{kind}{number}" / "data"

    def log(self, kind, number):
        return (self.directory / "log" / f"{kind}{number}.log").read_text()

    def formats(self):
        texts = [(self.data(*server) / "identity").read_text() for server in SERVERS]
        return {int(re.search(r"^format (\d+)$", text, re.M).group(1)) for text in texts}

    def upgrade(self, verb):
        return json.loads(self.cairn("upgrade", verb, "--json", check=False).stdout)

    def open_stored(self, release, programs=NEW):
        self.write_files()
        run("tar", "-xf", release / "cluster.tar.xz", "-C", self.directory)
        with using(programs):
            for server in SERVERS:
                self.start(*server)
        self.wait_full()


@contextlib.contextmanager
def mixed_cluster():
    """A cluster that is not started yet. Its logs are printed when the test fails."""
    root = tempfile.mkdtemp(prefix="cairn-", dir=os.environ.get("CAIRN_TEST_ROOT", "/tmp"))
    made = MixedCluster(root)
    try:
        yield made
    except BaseException:
        for log in made.logs():
            print(log, file=sys.stderr)
        raise
    finally:
        made.end()
        shutil.rmtree(root, ignore_errors=True)
