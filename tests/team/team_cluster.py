"""The team's cluster, set up as the manual describes. Only paths and addresses are configured."""

import dataclasses
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
from typing import Any

from harness import binaries, crashes_in, kill_outright, run, wait_until, worker_of
from hosts import Hosts
from machines import Disk, ServerHost

SERVER_HOSTS = 5  # One of them is a spare.
METASERVERS = 3
SERVER_MBIT = 400
CHUNK_DISK_MIB = 1024
META_DISK_MIB = 512


@dataclasses.dataclass(frozen=True)
class Mount:
    name: str
    export: str
    mbit: int


WORKSTATION = Mount("mount1", "/", 200)
LOGIN_NODE = Mount("mount2", "/", 100)
BRANCH_OFFICE = Mount("mount3", "/projects", 20)
MOUNTS = (WORKSTATION, LOGIN_NODE, BRANCH_OFFICE)


class TeamCluster:
    """Every server and mount is a child process. The caller's namespaces do the cleanup."""

    def __init__(self, root: pathlib.Path, logs: pathlib.Path, network: Hosts) -> None:
        self.root, self.logs, self.network = root, logs, network
        self.bin = root / "bin"
        self.second_site = root / "site2"  # The mirrors' targets lie here.
        self.has_failed_over = False
        self.hosts: list[ServerHost] = []
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self._metaservers = [network.address(number + 1) for number in range(METASERVERS)]

    def create(self) -> None:
        run("mount", "-n", "--bind", "--make-shared", self.root, self.root)
        self.bin.mkdir()  # The users may have no access to the build directory.
        self.second_site.mkdir(exist_ok=True)
        for suffix in ("", "-fuse", "-metaserver", "-chunkserver"):
            shutil.copy(binaries() / f"cairn{suffix}", self.bin)
        run(self.bin / "cairn", "tls", "init-ca", "--ca-dir", self.root / "ca")
        self._configure("admin", "admin", self.root / "admin/client.toml",
                        metaservers=self._metaservers)
        for _ in range(SERVER_HOSTS - 1):
            self.add_host()
        run(*self.network.enter("admin"), self.bin / "cairn", "cluster", "init", "--meta",
            ",".join(self._metaservers), "--tls-dir", self.root / "admin")
        for host in self.hosts:
            self.await_up(host)
        for mount in MOUNTS:
            self._add_mount(mount)

    def path(self, mount: Mount, cluster_path: str = "/") -> pathlib.Path:
        return self.root / mount.name / pathlib.PurePath(cluster_path).relative_to(mount.export)

    def disks(self, role: str = "") -> dict[str, Disk]:
        return {name: disk for host in list(self.hosts) for name, disk in host.disks.items()
                if name.startswith(role)}

    def sent_bytes(self, mount: Mount) -> int:
        counters = pathlib.Path(f"/proc/{self.processes[mount.name].pid}/net/dev").read_text()
        return int(counters.split("eth0:")[1].split()[8])

    def lost_writes(self) -> list[tuple[str, str]]:
        """The paths and causes in the mounts' logs, also of files that no program has synced."""
        logs = "".join((self.logs / f"{mount.name}.log").read_text(errors="replace")
                       for mount in MOUNTS)
        writes = re.findall(r'file has lost writes path="/?(.*)" inode=\d+ cause="(.*)"', logs)
        changes = re.findall(r'queued change may be lost session=\S+ path="/?(.*)"', logs)
        return [*((f"/{path}", cause) for path, cause in writes),
                *((f"/{path}", "a queued change may be lost") for path in changes)]

    def count_moves(self) -> int:
        """How often the leaders have changed the members of placement groups."""
        return sum(log.read_text(errors="replace").count("placement groups updated")
                   for log in self.logs.glob("meta*.log"))

    def count_elections(self) -> int:
        return sum(log.read_text(errors="replace").count("elected leader")
                   for log in self.logs.glob("meta*.log"))

    def admin(self, *words: object, check: bool = True) -> subprocess.CompletedProcess[str]:
        return run(*self.network.enter("admin"), self.bin / "cairn", *words,
                   "--dir", self.root / "admin", check=check, timeout=900)

    def query(self, *words: object) -> Any:
        """The JSON of a command, which is repeated while there is no leader."""
        def answer() -> str:
            result = self.admin(*words, "--json", check=False)
            assert result.returncode in (0, 5), result
            print(result.stderr if result.returncode else "", end="", flush=True)
            return result.stdout if result.returncode == 0 else ""
        return json.loads(wait_until(answer, 60, f"an answer to {words}"))

    def add_host(self) -> ServerHost:
        """Installs the spare host with empty disks, and starts its servers."""
        number = min(set(range(1, SERVER_HOSTS + 1)) - {host.number for host in self.hosts})
        meta = {"meta": META_DISK_MIB} if number <= METASERVERS else {}
        host = ServerHost(self.root, number, meta | {"chunk": CHUNK_DISK_MIB})
        self.network.limit(host.name, SERVER_MBIT)
        self.hosts.append(host)
        for name, disk in host.disks.items():
            keys: dict[str, object] = {"directory": str(disk.data)}
            if name == host.chunkserver:
                keys |= {"host": self.network.address(number), "metaservers": self._metaservers}
            self._configure(role_of(name), name, host.directory / name / "server.toml", **keys)
            self.start(host, name)
        return host

    def await_up(self, host: ServerHost) -> int:
        """Returns the cluster's number for the host's chunkserver."""
        def number() -> int | None:
            return next((server["server"] for server in self.query("status")["chunkservers"]
                         if server["up"] and server["host"] == self.network.address(host.number)),
                        None)
        return wait_until(number, 120, f"{host.chunkserver} to be up")

    def start(self, host: ServerHost, name: str) -> None:
        self._spawn(name, *host.with_boot_id(), self.bin / f"cairn-{role_of(name)}",
                    "--config", host.directory / name / "server.toml")

    def stop(self, name: str, how: signal.Signals = signal.SIGTERM) -> None:
        self.check_running()
        worker = worker_of(self.processes[name].pid)
        kill_outright(worker) if how == signal.SIGKILL else self.processes[name].send_signal(how)
        self.await_exit(name, -how if how == signal.SIGKILL else 0)

    def await_exit(self, name: str, expected: int) -> None:
        code = self.processes.pop(name).wait(120)
        assert code == expected, f"{name} has exited with {code}"

    def check_running(self) -> None:
        for name, process in self.processes.items():
            assert process.poll() is None, f"{name} has exited with {process.returncode}"

    def check_no_crash(self) -> None:
        for mount in MOUNTS:
            crashes = crashes_in(self.logs / f"{mount.name}.log")
            assert not crashes, f"{mount.name}: {crashes[0]}"

    def unmount(self) -> None:
        for mount in MOUNTS:
            run(self.bin / "cairn", "umount", self.root / mount.name)
            self.await_exit(mount.name, 0)

    def stop_servers(self) -> None:
        for name in [*self.disks("meta"), *self.disks("chunk")]:
            self.stop(name)

    def _add_mount(self, mount: Mount) -> None:
        squash = []
        if mount.export != "/":
            self.path(WORKSTATION, mount.export).mkdir()
            squash = ["--squash", "root"]
        self.admin("export", "set", mount.name, "--path", mount.export, *squash)
        settings, point = self.root / f"{mount.name}-etc", self.root / mount.name
        self._configure("client", mount.name, settings / "client.toml",
                        metaservers=self._metaservers)
        point.mkdir()
        self.network.limit(mount.name, mount.mbit)
        self._spawn(mount.name, self.bin / "cairn", "mount", "-f", "--dir", settings,
                    f":{mount.export}", point)
        wait_until(lambda: self.check_running() or os.path.ismount(point), 90, mount.name)

    def _configure(self, role: str, name: str, file: pathlib.Path, **keys: object) -> None:
        run(self.bin / "cairn", "tls", "issue", role, name, "--ca-dir", self.root / "ca",
            "--out", file.parent)
        keys |= {"tls.ca": f"{file.parent}/ca.crt", "tls.key": f"{file.parent}/{role}.key",
                 "tls.certificate": f"{file.parent}/{role}.crt"}
        file.write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items()))

    def _spawn(self, name: str, *command: object) -> None:
        with open(self.logs / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                [*self.network.enter(name), *map(str, command)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def role_of(server: str) -> str:
    return "metaserver" if server.startswith("meta") else "chunkserver"
