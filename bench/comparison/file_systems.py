"""Starts Cairn, its peers and the pass-through. Each cluster keeps three copies on three servers.

Everything here runs in a sandbox, so ports, addresses and mounts are private to one target.
"""

import json
import pathlib
import shutil
import tomllib
import uuid

from .processes import run, wait_until
from .sandbox import ADDRESS
from .target import Target


class Cairn(Target):
    """`cairn dev up` makes a certificate authority, and every TCP port then demands TLS."""

    packages = ("fuse3",)

    def __init__(self, root: pathlib.Path, programs: pathlib.Path, options: str) -> None:
        super().__init__(root)
        self.programs = programs
        self.options = options

    def cairn(self, *words: object) -> None:
        run(self.programs / "cairn", *words, "--dir", self.root / "dev")

    def start_servers(self) -> None:
        self.cairn("dev", "up", "--meta", 3, "--chunk", 3, "--copies", 3)

    def mount(self, place: pathlib.Path) -> None:
        # The cluster's own source names UNIX sockets, and `no_unix` does not override that.
        source = [self.tcp_source()] if "no_unix" in self.options else []
        self.cairn("mount", *source, place, *(["-o", self.options] if self.options else []))

    def tcp_source(self) -> str:
        shape = tomllib.loads((self.root / "dev/cluster.toml").read_text())
        return ",".join(f"127.0.0.1:{shape[f'meta{number}']['frames']}" for number in (1, 2, 3))


class PassThrough(Target):
    """libfuse's example serves a local directory, which shows what FUSE itself costs."""

    packages = ("fuse3", "gcc", "libc6-dev", "libfuse3-dev", "pkg-config")
    SOURCE = "/usr/share/doc/libfuse3-dev/examples/passthrough_ll.c"

    def start_servers(self) -> None:
        flags = run("pkg-config", "--cflags", "--libs", "fuse3").split()
        run("gcc", "-O2", "-D_FILE_OFFSET_BITS=64", self.SOURCE, *flags,
            "-o", self.root / "passthrough_ll")

    def mount(self, place: pathlib.Path) -> None:
        run(self.root / "passthrough_ll", place,
            "-o", f"source={self.directory('data')},cache=always,allow_other")


class MooseFs(Target):
    """One master and three chunkservers run at nice 0 and without a trash, else with defaults."""

    packages = ("moosefs-master", "moosefs-chunkserver", "moosefs-client")
    SETTINGS: dict[str, int] = {}

    def start_daemon(self, program: str, name: str, **settings: object) -> None:
        settings.update(WORKING_USER="root", WORKING_GROUP="root", NICE_LEVEL=0,
                        DATA_PATH=self.directory(name), **self.SETTINGS)
        text = "".join(f"{key} = {value}\n" for key, value in settings.items())
        run(program, "-c", self.file(f"{name}.cfg", text), "start")

    def start_servers(self) -> None:
        shutil.copy("/var/lib/mfs/metadata.mfs.empty", self.directory("master") / "metadata.mfs")
        exports = self.file("exports.cfg", f"{ADDRESS} / rw,alldirs,admin,maproot=0:0\n")
        self.start_daemon("mfsmaster", "master", EXPORTS_FILENAME=exports,
                          TOPOLOGY_FILENAME=self.file("topology.cfg", ""))
        for number in range(3):
            disks = self.file(f"disks{number}.cfg", f"{self.directory(f'disk{number}')}\n")
            self.start_daemon("mfschunkserver", f"chunkserver{number}", HDD_CONF_FILENAME=disks,
                              BIND_HOST=ADDRESS, MASTER_HOST=ADDRESS, CSSERV_LISTEN_HOST=ADDRESS,
                              CSSERV_LISTEN_PORT=9422 + number)

    def mount(self, place: pathlib.Path) -> None:
        run("mfsmount", place, "-H", ADDRESS, "-o", "mfsnice=0")

    def configure(self) -> None:
        run("mfssetgoal", 3, self.mount_point)
        run("mfssettrashtime", 0, self.mount_point)
        wait_until(self.makes_three_copies, 60, "three chunkservers")

    def makes_three_copies(self) -> bool:
        """MooseFS accepts writes with fewer copies while chunkservers are still registering."""
        probe = self.mount_point / "copies"
        probe.write_bytes(b"x")
        description = run("mfsfileinfo", probe)
        probe.unlink()
        return "copy 3:" in description


class SyncedMooseFs(MooseFs):
    """The master syncs its change log, and the chunkservers their chunks."""

    SETTINGS = {"CHANGELOG_SAVE_MODE": 2, "HDD_FSYNC_BEFORE_CLOSE": 1}


class GlusterFs(Target):
    """One volume with `replica 3` has the default options."""

    packages = ("glusterfs-server", "glusterfs-client")
    HOST = "127.0.0.2"  # GlusterFS refuses 127.0.0.1 as the host of a brick.

    def volume(self, *words: object) -> str:
        return run("gluster", "--mode=script", "volume", *words)

    def start_servers(self) -> None:
        # These paths are built into the programs. The bind mounts are seen only in the sandbox.
        for name, path in (("state", "/var/lib/glusterd"), ("log", "/var/log/glusterfs"),
                           ("run", "/run")):
            run("mount", "--bind", self.directory(name), path)
        run("glusterd")
        wait_until(lambda: self.volume("list"), 30, "glusterd")
        bricks = [f"{self.HOST}:{self.root}/brick{number}" for number in range(3)]
        self.volume("create", "bench", "replica", 3, *bricks, "force")
        self.volume("start", "bench")
        wait_until(lambda: self.volume("status", "bench").count(" Y ") >= 4, 60,
                   "three bricks and the self-heal daemon")

    def mount(self, place: pathlib.Path) -> None:
        run("mount", "-t", "glusterfs", f"{self.HOST}:/bench", place)


CEPH_MONITOR = "[v2:127.0.0.1:3300,v1:127.0.0.1:6789]"
CEPH_CONFIGURATION = """\
[global]
fsid = {fsid}
mon host = {monitor}
public addr = 127.0.0.1
cluster addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
run dir = {root}/run
admin socket = {root}/run/$name-$pid.asok
log file = {root}/log/$name.log
mon cluster log file = {root}/log/cluster.log
crash dir = {root}/log
osd crush chooseleaf type = 0
osd pool default size = 3
osd pool default min size = 2
osd pool default pg autoscale mode = off
mon data avail crit = 1
[mon]
mon data = {root}/$name
mgr initial modules =
[mgr]
mgr data = {root}/$name
[mds]
mds data = {root}/$name
mds cache memory limit = 536870912
[osd]
osd data = {root}/$name
osd objectstore = bluestore
bluestore block size = 21474836480
osd memory target = 1073741824
"""


class CephFs(Target):
    """One monitor, manager and MDS and three OSDs on sparse files run without authentication."""

    packages = ("ceph-mon", "ceph-mgr", "ceph-mds", "ceph-osd", "ceph-fuse", "ceph-common")
    POOLS = {"metadata": 8, "data": 16}

    def command(self, program: str, *words: object) -> str:
        return run(program, "-c", self.root / "ceph.conf", *words)

    def ceph(self, *words: object) -> str:
        # The module `rados` belongs to Debian's Python, which need not be the first on the PATH.
        return run("/usr/bin/python3", "/usr/bin/ceph", "-c", self.root / "ceph.conf", *words)

    def start_servers(self) -> None:
        fsid = uuid.uuid4()
        for name in ("run", "log", "mon.a", "mgr.a", "mds.a", "osd.0", "osd.1", "osd.2"):
            self.directory(name)
        self.file("ceph.conf",
                  CEPH_CONFIGURATION.format(root=self.root, fsid=fsid, monitor=CEPH_MONITOR))
        monitors = self.root / "monmap"
        run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", CEPH_MONITOR, monitors)
        self.command("ceph-mon", "-i", "a", "--mkfs", "--monmap", monitors)
        self.command("ceph-mon", "-i", "a")
        self.command("ceph-mgr", "-i", "a")
        for number in range(3):
            identity = uuid.uuid4()
            self.ceph("osd", "new", identity, number)
            self.command("ceph-osd", "-i", number, "--mkfs", "--osd-uuid", identity)
            self.command("ceph-osd", "-i", number)
        self.command("ceph-mds", "-i", "a")
        for pool, groups in self.POOLS.items():
            self.ceph("osd", "pool", "create", pool, groups, groups, "replicated")
        self.ceph("fs", "new", "bench", *self.POOLS)
        wait_until(self.is_whole, 120, "an active MDS and clean placement groups")

    def is_whole(self) -> bool:
        text = self.ceph("status", "--format", "json")
        status = json.JSONDecoder().raw_decode(text, text.index("{"))[0]
        clean: int = sum(each["count"] for each in status["pgmap"].get("pgs_by_state", [])
                         if each["state_name"] == "active+clean")
        ranks = [each["status"] for each in status["fsmap"]["by_rank"]]
        return clean >= sum(self.POOLS.values()) and ranks == ["up:active"]

    def mount(self, place: pathlib.Path) -> None:
        self.command("ceph-fuse", place)


CAIRN_OPTIONS = {"cairn": "", "cairn-tls": "no_unix,no_local_reads", "cairn-dirsync": "dirsync",
                 "cairn-before": ""}
PEERS: dict[str, type[Target]] = {"fuse": PassThrough, "moosefs": MooseFs,
                                  "moosefs-sync": SyncedMooseFs, "cephfs": CephFs,
                                  "glusterfs": GlusterFs}
NAMES = [*CAIRN_OPTIONS, *PEERS]


def packages_of(name: str) -> tuple[str, ...]:
    return PEERS.get(name, Cairn).packages


def make_target(name: str, root: pathlib.Path, programs: pathlib.Path) -> Target:
    return PEERS[name](root) if name in PEERS else Cairn(root, programs, CAIRN_OPTIONS[name])
