"""Hosts on one switch, each a network namespace of this machine, whose cables can be cut.

Names of HandMadeCluster find their host here: metaserver N and chunkserver N share host N, further
chunkservers have one for themselves, each mount has its own, and all else runs on the switch's.
The machine's own network is not touched. Needs root and iproute2, and nftables for cuts.

  with Hosts(4, mounts=2) as hosts:
      hosts.cut("chunk4")             # no packet reaches or leaves its host, which is told nothing
      hosts.part("mount1", "chunk4")  # those two do not hear each other
      hosts.heal()
"""

import contextlib
import os
import re
import subprocess
import tempfile

from harness import run

SWITCH = "switch"


class Hosts:
    def __init__(self, servers, mounts):
        self.numbers = {f"server{number}": number for number in range(1, servers + 1)}
        for mount in range(1, mounts + 1):
            self.numbers[f"mount{mount}"] = 100 + mount
        self.prefix = f"cairn{os.getpid()}-"
        self.has_chains = False
        self.closed_sockets = {}  # By host, the file in which `ss --events` lists them.
        self.watchers = contextlib.ExitStack()

    def host_of(self, name):
        server = name.replace("meta", "server").replace("chunk", "server")
        return server if server in self.numbers else SWITCH

    def address(self, number):
        return f"10.78.0.{number}"

    chunkserver_address = address

    def enter(self, name):
        """The words that run a command there. Only the network changes: mounts are seen by all."""
        return ["nsenter", f"--net=/run/netns/{self.prefix}{self.host_of(name)}"]

    def __enter__(self):
        try:
            self._add_namespace(SWITCH)
            self._ip(SWITCH, "link", "add", "bridge", "type", "bridge")
            self._ip(SWITCH, "addr", "add", f"{self.address(200)}/24", "dev", "bridge")
            self._ip(SWITCH, "link", "set", "bridge", "up")
            for host, number in self.numbers.items():
                self._add_host(host, number)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.watchers.close()
        for host in [*self.numbers, SWITCH]:
            with contextlib.suppress(AssertionError):
                run("ip", "netns", "del", self.prefix + host)

    def _add_namespace(self, host):
        run("ip", "netns", "add", self.prefix + host)
        self._ip(host, "link", "set", "lo", "up")

    def _add_host(self, host, number):
        self._add_namespace(host)
        self._ip(SWITCH, "link", "add", host, "type", "veth", "peer", "name", "eth0",
                 "netns", self.prefix + host)
        self._ip(SWITCH, "link", "set", host, "master", "bridge", "up")
        self._ip(host, "addr", "add", f"{self.address(number)}/24", "dev", "eth0")
        self._ip(host, "link", "set", "eth0", "up")

    def _ip(self, host, *words):
        run("ip", "-n", self.prefix + host, *words)

    def _nft(self, rule):
        """Creates the chains on first use, so that tests without a firewall need no nftables."""
        chains = [f"add chain bridge cairn {hook} {{ type filter hook {hook} priority 0; }}"
                  for hook in ("forward", "input", "output")]
        if not self.has_chains:
            for command in ["add table bridge cairn", *chains]:
                run(*self.enter(SWITCH), "nft", command)
            self.has_chains = True
        return run(*self.enter(SWITCH), "nft", rule)

    def cut(self, *names):
        for host in map(self.host_of, names):
            for hook, way in (("forward", "iifname"), ("forward", "oifname"),
                              ("input", "iifname"), ("output", "oifname")):
                self._nft(f"add rule bridge cairn {hook} {way} {host} drop")

    def part(self, name, other):
        """The two hosts do not hear each other; everybody else hears both."""
        one, two = self.host_of(name), self.host_of(other)
        self._nft(f"add rule bridge cairn forward iifname {one} oifname {two} drop")
        self._nft(f"add rule bridge cairn forward iifname {two} oifname {one} drop")

    def limit(self, name: str, mbit: float) -> None:
        """The host's link carries so many Mbit/s in each direction."""
        host = self.host_of(name)
        for namespace, device in ((host, "eth0"), (SWITCH, host)):
            run("tc", "-n", self.prefix + namespace, "qdisc", "replace", "dev", device, "root",
                "tbf", "rate", f"{mbit}mbit", "burst", "128k", "latency", "20ms")

    def received_bytes(self, name: str) -> int:
        counters = run(*self.enter(name), "cat", "/proc/net/dev").stdout.split("eth0:")[1]
        return int(counters.split()[0])

    def received_payload(self, name: str) -> int:
        """TCP payload without retransmissions. Connections closed since the first call count."""
        host, sockets = self.host_of(name), [*self.enter(name), "stdbuf", "-oL", "ss", "-tin"]
        if host not in self.closed_sockets:
            log = self.watchers.enter_context(tempfile.NamedTemporaryFile())
            watcher = subprocess.Popen([*sockets, "--events"], stdout=log)
            self.watchers.callback(watcher.wait, 30)
            self.watchers.callback(watcher.kill)
            self.closed_sockets[host] = log.name
        with open(self.closed_sockets[host]) as closed:
            text = closed.read() + run(*sockets).stdout
        return sum(map(int, re.findall(r"bytes_received:(\d+)", text)))

    def block_port(self, name, port):
        """A firewall drops what the host sends to that TCP port of any other."""
        self._nft(f"add rule bridge cairn forward iifname {self.host_of(name)} "
                  f"tcp dport {port} counter drop")

    def blocked_packets(self):
        rules = self._nft("list chain bridge cairn forward").stdout
        return sum(map(int, re.findall(r"counter packets (\d+)", rules)))

    def heal(self):
        for hook in ("forward", "input", "output"):
            self._nft(f"flush chain bridge cairn {hook}")
