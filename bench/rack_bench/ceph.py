"""CephFS on the rack: an OSD on each server, and the monitor, manager and MDS on the first."""

import json
import os
import pathlib
import uuid
from typing import Any

from comparison.file_systems import CephFs
from comparison.processes import run, wait_until

from .coded_target import DATA_PARTS, PARITY_PARTS, CodedTarget
from .copying import PATIENCE_SECONDS
from .files import at_once

CONFIGURATION = """\
[global]
fsid = {fsid}
mon host = {monitor}
public network = {network}
auth cluster required = none
auth service required = none
auth client required = none
run dir = {root}
admin socket = {root}/$name-$pid.asok
log file = {logs}/ceph-$name.log
mon cluster log file = {logs}/ceph-cluster.log
crash dir = {root}
osd pool default pg autoscale mode = off
mon data avail crit = 1
mgr stats period = 1
mgr tick period = 1
[mon]
mon data = {root}/$name
mgr initial modules =
[mgr]
mgr data = {root}/$name
[mds]
mds data = {root}/$name
[osd]
osd data = {root}/$name
bluestore block size = 21474836480
bluestore debug enforce settings = ssd
osd memory target = 2147483648
"""
# On seven OSDs, these placement groups give each about the recommended 100.
GROUPS = {"metadata": 16, "copies": 64, "coded": 64}


class Ceph(CodedTarget):
    packages = CephFs.packages

    def start(self) -> None:
        rack, fsid = self.rack, uuid.uuid4()
        root, address = rack.root / "ceph", rack.address["s1"]
        monitor = f"[v2:{address}:3300,v1:{address}:6789]"
        for name in ("mon.a", "mgr.a", "mds.a", *(f"osd.{n}" for n in range(len(rack.servers)))):
            (root / name).mkdir(parents=True)
        rack.write_file("ceph.conf", CONFIGURATION.format(
            fsid=fsid, monitor=monitor, network=f"{address}/24", root=root, logs=rack.root))
        run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", monitor, root / "monmap")
        run(*rack.enter("s1"), *self._command("ceph-mon", "-i", "a", "--mkfs", "--monmap",
                                              root / "monmap"))
        for role in ("mon", "mgr", "mds"):
            rack.start(role, "s1", *self._command(f"ceph-{role}", "-f", "-i", "a"))
        at_once(self._start_osd, rack.servers)
        wait_until(lambda: self._query("osd", "stat")["num_up_osds"] == len(rack.servers), 180,
                   "the OSDs")
        self._make_file_system()
        wait_until(self._is_whole, 180, "an active MDS and clean placement groups")

    def mount_command(self, host: str, place: pathlib.Path) -> list[object]:
        return self._command("ceph-fuse", "-f", place)

    def make_coded_directory(self, directory: pathlib.Path, when_written: bool) -> None:
        directory.mkdir()
        os.setxattr(directory, "ceph.dir.layout.pool", b"coded")

    def stored_bytes(self) -> dict[str, int]:
        groups = self._query("pg", "ls-by-pool", "coded")["pg_stats"]
        return {host: sum(group["stat_sum"]["num_bytes"] for group in groups
                          if number in group["acting"]) // DATA_PARTS
                for number, host in enumerate(self.rack.servers)}

    def postpone_rebuilds(self) -> None:
        self._ask("osd", "set", "noout")

    def is_down(self, host: str) -> bool:
        number = self.rack.servers.index(host)
        return all(number not in group["acting"] and "active" in group["state"].split("+")
                   for group in self._query("pg", "ls")["pg_stats"])

    def rebuild(self, host: str) -> None:
        def is_rebuilt() -> bool:
            """Parts that are only misplaced may still be moving."""
            states = [set(name.split("+")) for name in self._count_groups()]
            return all("active" in each and not each & {"degraded", "undersized"}
                       for each in states)

        self._ask("osd", "out", self.rack.servers.index(host))
        wait_until(is_rebuilt, PATIENCE_SECONDS, "the rebuild")

    def await_last_move(self) -> None:
        wait_until(self._is_whole, PATIENCE_SECONDS, "clean placement groups")

    def _start_osd(self, host: str) -> None:
        number, identity = self.rack.servers.index(host), uuid.uuid4()
        self._ask("osd", "new", identity, number)
        osd = self._command("ceph-osd", "-i", number)
        run(*self.rack.enter(host), *osd, "--mkfs", "--osd-uuid", identity)
        self.rack.start(host, host, *osd, "-f", "--crush-location", f"root=default host={host}")

    def _make_file_system(self) -> None:
        self._ask("osd", "erasure-code-profile", "set", "code", f"k={DATA_PARTS}",
                  f"m={PARITY_PARTS}", "crush-failure-domain=host")
        for pool, count in GROUPS.items():
            kind = ["erasure", "code"] if pool == "coded" else ["replicated"]
            self._ask("osd", "pool", "create", pool, count, count, *kind)
        self._ask("osd", "pool", "set", "coded", "allow_ec_overwrites", "true")
        self._ask("fs", "new", "bench", "metadata", "copies")
        self._ask("fs", "add_data_pool", "bench", "coded")

    def _count_groups(self) -> dict[str, int]:
        """Returns the number of placement groups in each state."""
        states = self._query("status")["pgmap"].get("pgs_by_state", [])
        return {each["state_name"]: each["count"] for each in states}

    def _is_whole(self) -> bool:
        counts = self._count_groups()
        return (list(counts) == ["active+clean"] and counts["active+clean"] >= sum(GROUPS.values())
                and "up:active" in self._ask("mds", "stat"))

    def _command(self, program: str, *words: object) -> list[object]:
        return [program, "-c", self.rack.root / "ceph.conf", *words]

    def _ask(self, *words: object) -> str:
        # The module `rados` belongs to Debian's Python, which need not be the first on the PATH.
        return run(*self.rack.enter("s1"), "/usr/bin/python3",
                   *self._command("/usr/bin/ceph", *words))

    def _query(self, *words: object) -> dict[str, Any]:
        text = self._ask(*words, "--format", "json")
        answer: dict[str, Any] = json.JSONDecoder().raw_decode(text, text.index("{"))[0]
        return answer
