"""The hosts of the rack. Each is a network namespace behind a slow link to one switch."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Sequence

from comparison.processes import run

MIB = 1 << 20
SERVER_COUNT = 6
SERVERS = [f"s{number}" for number in range(1, SERVER_COUNT + 1)]
CLIENTS = [f"c{number}" for number in range(1, 5)]
GOODPUT = 1448 / 1514  # This share of an Ethernet frame is TCP's payload.
SWITCH = "switch"


class Rack(contextlib.ExitStack):
    """Leaving it undoes all that was done on it, in the opposite order."""

    def __init__(self, mbit: int, delay_ms: int, servers: int = SERVER_COUNT) -> None:
        super().__init__()
        self.servers = [f"s{number}" for number in range(1, servers + 1)]
        self.mbit, self.delay_ms = mbit, delay_ms
        self.link_mib_s = mbit * 1e6 / 8 * GOODPUT / MIB
        self.prefix = f"rack{os.getpid()}-"
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="rack.", dir="/var/tmp"))
        self.callback(shutil.rmtree, self.root)
        self.address = {host: f"10.56.0.{n}" for n, host in enumerate(self.servers + CLIENTS, 1)}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def connect(self) -> None:
        self._add_namespace(SWITCH)
        self._ip(SWITCH, "link", "add", "bridge", "up", "type", "bridge")
        client_bridge = self._add_delayed_bridge() if self.delay_ms else "bridge"
        for host, address in self.address.items():
            self._add_namespace(host)
            (self.root / host / "disk").mkdir(parents=True)
            self._ip(SWITCH, "link", "add", host, "type", "veth", "peer", "name", "eth0", "netns",
                     self.prefix + host)
            bridge = client_bridge if host in CLIENTS else "bridge"
            self._ip(SWITCH, "link", "set", host, "master", bridge, "up")
            self._ip(host, "link", "set", "lo", "up")
            self._ip(host, "link", "set", "eth0", "up")
            self._ip(host, "addr", "add", f"{address}/24", "dev", "eth0")
            self._shape(host, 1)

    @contextlib.contextmanager
    def links(self, hosts: Sequence[str], factor: float) -> Iterator[None]:
        """Meanwhile the links of these hosts have `factor` times their speed."""
        for host in hosts:
            self._shape(host, factor)
        yield
        for host in hosts:
            self._shape(host, 1)

    def enter(self, host: str) -> list[str]:
        """Returns the words that run a command on the host. All hosts see the same files."""
        return ["nsenter", f"--net=/run/netns/{self.prefix}{host}", "--"]

    def start(self, name: str, host: str, *words: object) -> None:
        with open(self.root / f"{name}.log", "ab") as log:
            process = subprocess.Popen(self.enter(host) + [str(word) for word in words],
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.processes[name] = process
        self.callback(process.wait, 60)
        self.callback(process.kill)

    def write_file(self, name: str, text: str) -> pathlib.Path:
        (self.root / name).write_text(text)
        return self.root / name

    def received_bytes(self, host: str) -> int:
        counters = run(*self.enter(host), "cat", "/proc/net/dev").split("eth0:")[1]
        return int(counters.split()[0])

    def _add_delayed_bridge(self) -> str:
        """Joins a second bridge to the first by a wire that delays each packet, and names it."""
        self._ip(SWITCH, "link", "add", "far", "up", "type", "bridge")
        for tap, bridge in (("tap0", "bridge"), ("tap1", "far")):
            self._ip(SWITCH, "tuntap", "add", tap, "mode", "tap")
            self._ip(SWITCH, "link", "set", tap, "master", bridge, "txqueuelen", "10000", "up")
        self.start("wire", SWITCH, "dpipe", "vde_plug", "tap://tap0", "=", "wirefilter", "--delay",
                   self.delay_ms, "=", "vde_plug", "tap://tap1")
        # The wire is three processes, which would outlive the first.
        self.callback(self._end_processes_of, SWITCH)
        return "far"

    def _end_processes_of(self, host: str) -> None:
        for pid in run("ip", "netns", "pids", self.prefix + host).split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)

    def _add_namespace(self, host: str) -> None:
        run("ip", "netns", "add", self.prefix + host)
        self.callback(run, "ip", "netns", "del", self.prefix + host)

    def _ip(self, host: str, *words: str) -> None:
        run("ip", "-n", self.prefix + host, *words)

    def _shape(self, host: str, factor: float) -> None:
        for namespace, device in ((host, "eth0"), (SWITCH, host)):
            run("tc", "-n", self.prefix + namespace, "qdisc", "replace", "dev", device, "root",
                "tbf", "rate", f"{int(self.mbit * factor * 1000)}kbit", "burst", "128k", "latency",
                "20ms")
