"""The hosts of the rack. Each is a network namespace behind a slow link to one switch."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence

from comparison.processes import run, wait_until

MIB = 1 << 20
SERVER_COUNT = 6
SERVERS = [f"s{number}" for number in range(1, SERVER_COUNT + 1)]
CLIENTS = [f"c{number}" for number in range(1, 5)]
GOODPUT = 1448 / 1514  # This share of an Ethernet frame is TCP's payload.
SWITCH = "switch"


class Rack(contextlib.ExitStack):
    """Leaving it undoes all that was done on it, in the opposite order."""

    def __init__(self, mbit: int, delay_ms: int, servers: int = SERVER_COUNT,
                 clients: int = len(CLIENTS), logs: pathlib.Path | None = None) -> None:
        """At the end, the logs are copied to a new directory in `logs`, if that is given."""
        super().__init__()
        self.servers = [f"s{number}" for number in range(1, servers + 1)]
        self.clients = [f"c{number}" for number in range(1, clients + 1)]
        self.mbit, self.delay_ms = mbit, delay_ms
        self.link_mib_s = mbit * 1e6 / 8 * GOODPUT / MIB
        self.prefix = f"rack{os.getpid()}-"
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="rack.", dir="/var/tmp"))
        self.callback(shutil.rmtree, self.root)
        if logs:
            self.callback(self._save_logs, logs / f"{time.strftime('%H%M%S')}-{self.root.name}")
        self.address = {host: f"10.56.0.{number}"
                        for number, host in enumerate(self.servers + self.clients, 1)}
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
            bridge = client_bridge if host in self.clients else "bridge"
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

    def log(self, name: str) -> str:
        return (self.root / f"{name}.log").read_text(errors="replace")

    def write_file(self, name: str, text: str) -> pathlib.Path:
        (self.root / name).write_text(text)
        return self.root / name

    def received_bytes(self, host: str) -> int:
        counters = run(*self.enter(host), "cat", "/proc/net/dev").split("eth0:")[1]
        return int(counters.split()[0])

    def sent_bytes(self, host: str) -> int:
        """Returns what the host has put on the wire, with all headers and retransmissions."""
        queue = run("tc", "-n", self.prefix + host, "-s", "qdisc", "show", "dev", "eth0")
        return int(queue.split("Sent ")[1].split()[0])

    def shaping_commands(self, host: str, rate: str) -> list[list[str]]:
        """Returns the commands that set the rate of the host's link, one for each direction."""
        return [["tc", "-n", self.prefix + namespace, "qdisc", "replace", "dev", device, "root",
                 "tbf", "rate", rate, "burst", "128k", "latency", "20ms"]
                for namespace, device in ((host, "eth0"), (SWITCH, host))]

    def _save_logs(self, directory: pathlib.Path) -> None:
        directory.mkdir(parents=True)
        for log in self.root.glob("*.log"):
            shutil.copy(log, directory)

    def _add_delayed_bridge(self) -> str:
        """Joins a second bridge to the first by a wire that delays each packet, and names it."""
        self._ip(SWITCH, "link", "add", "far", "up", "type", "bridge")
        for tap, bridge in (("tap0", "bridge"), ("tap1", "far")):
            self._ip(SWITCH, "tuntap", "add", tap, "mode", "tap")
            self._ip(SWITCH, "link", "set", tap, "master", bridge, "txqueuelen", "10000", "up")
        # The hub is a daemon and the wire a pipeline, so they outlive the commands below.
        self.callback(self._end_processes_of, SWITCH)
        hub = self.root / "hub"
        run(*self.enter(SWITCH), "vde_switch", "--daemon", "--hub", "--tap", "tap0", "--sock", hub)
        wait_until((hub / "ctl").exists, 10, "vde_switch")
        # wirefilter exits when its input ends. Connecting it with dpipe would corrupt packets.
        self.start("wire", SWITCH, "sh", "-c", 'sleep infinity | wirefilter -v "$1" -d "$2"', "sh",
                   f"{hub}:tap://tap1", self.delay_ms)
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
        for command in self.shaping_commands(host, f"{int(self.mbit * factor * 1000)}kbit"):
            run(*command)
