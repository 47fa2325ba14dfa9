"""The file systems on the rack. The process that stores a host's chunks has the host's name."""

import abc
import collections
import contextlib
import json
import os
import pathlib
import shutil
import time
from typing import Any

from comparison.processes import Failure, run, wait_until

from .files import write
from .hosts import MIB, SERVERS, Rack

COPIES = 3


def detach(place: pathlib.Path) -> None:
    with contextlib.suppress(Failure):  # It may not be mounted any more.
        run("umount", "-i", "--lazy", place)


class Target(abc.ABC):
    packages: tuple[str, ...] = ()

    def __init__(self, rack: Rack, programs: pathlib.Path) -> None:
        self.rack, self.programs = rack, programs

    @abc.abstractmethod
    def start(self) -> None:
        """Returns once files can be written with all their copies."""

    @abc.abstractmethod
    def mount_command(self, host: str, place: pathlib.Path) -> list[object]:
        """It stays in the foreground."""

    def sync_command(self, directory: pathlib.Path) -> list[object]:
        """It succeeds once all files in the directory are stored."""
        return ["find", directory, "-type", "f", "-exec", "sync", "{}", "+"]

    def count_events(self) -> collections.Counter[str]:
        """Returns how often each kind of event has happened, if the cluster records that."""
        return collections.Counter()

    def count_dropped_copies(self) -> int | None:
        """Returns how often the cluster has gone on without a server, if it can tell."""
        return None

    def list_slow_servers(self) -> set[str] | None:
        """Returns the hosts that the cluster calls slow, if it can tell."""
        return None

    def mount(self, host: str, number: int = 0) -> pathlib.Path:
        """Mounts anew, so that the client has nothing cached."""
        name = f"{host}-mount{number}"
        place = self.rack.root / host / name
        if name in self.rack.processes:
            self.unmount(place)
        place.mkdir(exist_ok=True)
        self.rack.start(name, host, *self.mount_command(host, place))
        self.rack.callback(detach, place)
        wait_until(lambda: os.path.ismount(place), 30, f"the mount of {host}")
        return place

    def unmount(self, place: pathlib.Path) -> None:
        run("umount", "-i", place)
        self.rack.processes.pop(place.name).wait(70)


class Cairn(Target):
    def start(self, chunkservers: int | None = None) -> None:
        """Starts only the first so many chunkservers, if that is given."""
        rack, cairn = self.rack, self.programs / "cairn"
        run(cairn, "tls", "init-ca", "--ca-dir", rack.root / "ca")
        for host in rack.address:
            roles = "metaserver,chunkserver,admin" if host in rack.servers else "client"
            run(cairn, "tls", "issue", roles, host, "--ca-dir", rack.root / "ca", "--out",
                rack.root / host / "tls")
        for host in SERVERS[:3]:
            self._start_server(f"{host}-metaserver", host, "metaserver",
                               {"directory": str(rack.root / host / "metaserver")})
        hosts = rack.servers[:chunkservers]
        for host in hosts:
            self.start_chunkserver(host)
        wait_until(lambda: run(*rack.enter("s1"), cairn, "cluster", "init", "--meta",
                               self._metaservers(), "--tls-dir", rack.root / "s1/tls"),
                   30, "the cluster to be founded")
        wait_until(lambda: self._ask("server", "ls").count(" up ") == len(hosts), 30,
                   "the chunkservers")
        wait_until(lambda: self._ask("health").startswith("healthy"), 120, "health")
        write(self.mount("c1") / "probe", MIB)  # The first chunk makes the placement groups.

    def start_chunkserver(self, host: str) -> None:
        self._start_server(host, host, "chunkserver", {
            "directory": str(self.rack.root / host / "disk/chunks"),
            "host": self.rack.address[host], "metaservers": self._metaservers().split(",")})

    def status(self) -> dict[str, Any]:
        status: dict[str, Any] = json.loads(self._ask("status", "--json"))
        return status

    def repair_now(self) -> None:
        self._ask("repair", "now")

    def mount_command(self, host: str, place: pathlib.Path) -> list[object]:
        return [self.programs / "cairn", "mount", "-f", place, "-o", "no_unix,no_local_reads",
                "--cluster", self._metaservers(), "--tls-dir", self.rack.root / host / "tls"]

    def sync_command(self, directory: pathlib.Path) -> list[object]:
        return [self.programs / "cairn", "sync", directory]

    def admin_command(self, *words: object) -> list[object]:
        return [*self.rack.enter("s1"), self.programs / "cairn", *words, "--cluster",
                self._metaservers(), "--tls-dir", self.rack.root / "s1/tls"]

    def count_events(self) -> collections.Counter[str]:
        events = json.loads(self._ask("events", "--json"))
        counts = collections.Counter(event["code"] for event in events)
        # The event list samples once a second, and so can miss a short exclusion.
        counts["SHUNNED"] = sum(self.rack.log(f"{host}-metaserver").count("chunkserver fenced")
                                for host in SERVERS[:3])
        return counts

    def count_dropped_copies(self) -> int:
        return self.count_events()["COPIES_MISSING"]

    def list_slow_servers(self) -> set[str]:
        items = json.loads(self._ask("health", "--json"))
        texts = [item["text"] for item in items if item["code"] == "SERVER_SLOW"]
        return {host for host in SERVERS
                if any(text.startswith(f"on {self.rack.address[host]}:") for text in texts)}

    def _metaservers(self) -> str:
        return ",".join(self.rack.address[host] for host in SERVERS[:3])

    def _ask(self, *words: object) -> str:
        return run(*self.admin_command(*words))

    def _start_server(self, name: str, host: str, role: str, keys: dict[str, object]) -> None:
        tls = self.rack.root / host / "tls"
        keys |= {"tls.ca": f"{tls}/ca.crt", "tls.certificate": f"{tls}/{role}.crt",
                 "tls.key": f"{tls}/{role}.key"}
        text = "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items())
        self.rack.start(name, host, self.programs / f"cairn-{role}", "--config",
                        self.rack.write_file(f"{name}.toml", text))


class MooseFs(Target):
    packages = ("moosefs-master", "moosefs-chunkserver", "moosefs-client")

    def start(self) -> None:
        rack = self.rack
        (rack.root / "s1/mfsmaster").mkdir()
        shutil.copy("/var/lib/mfs/metadata.mfs.empty", rack.root / "s1/mfsmaster/metadata.mfs")
        exports = rack.write_file("exports", "* / rw,alldirs,admin,maproot=0:0\n")
        self._start_daemon("master", "s1", "mfsmaster", EXPORTS_FILENAME=exports,
                           TOPOLOGY_FILENAME=rack.write_file("topology", ""))
        wait_until(lambda: ":9421" in run(*rack.enter("s1"), "ss", "-ltn"), 30, "the master")
        for host in SERVERS:
            disks = rack.write_file(f"{host}.disks", f"{rack.root / host / 'disk'}\n")
            self._start_daemon(host, host, "mfschunkserver", MASTER_HOST=rack.address["s1"],
                               HDD_CONF_FILENAME=disks)
        place = self.mount("c1")
        run(*rack.enter("c1"), "mfssetgoal", COPIES, place)
        run(*rack.enter("c1"), "mfssettrashtime", 0, place)
        time.sleep(15)  # It accepts writes with fewer copies while chunkservers still register.
        (place / "probe").write_bytes(b"probe")
        wait_until(lambda: "copy 3:" in run(*rack.enter("c1"), "mfsfileinfo", place / "probe"), 5,
                   "three copies")

    def mount_command(self, host: str, place: pathlib.Path) -> list[object]:
        return ["mfsmount", place, "-f", "-H", self.rack.address["s1"], "-o", "mfsnice=0"]

    def _start_daemon(self, name: str, host: str, program: str, **keys: object) -> None:
        directory = self.rack.root / host / program
        directory.mkdir(exist_ok=True)
        keys.update(WORKING_USER="root", WORKING_GROUP="root", NICE_LEVEL=0, DATA_PATH=directory)
        text = "".join(f"{key} = {value}\n" for key, value in keys.items())
        self.rack.start(name, host, program, "-f", "-c", self.rack.write_file(f"{name}.cfg", text),
                        "start")


TARGETS: dict[str, type[Target]] = {"cairn": Cairn, "moosefs": MooseFs}
