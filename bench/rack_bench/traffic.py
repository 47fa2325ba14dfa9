"""Counts the TCP payload that hosts send, from the kernel's statistics of their sockets."""

import concurrent.futures
import dataclasses
import re
import time
from collections.abc import Collection

from comparison.processes import Failure, run

from .hosts import Rack

SOCKETS = ("ss", "--tcp", "--info", "--numeric", "--oneline", "--no-header")


@dataclasses.dataclass(frozen=True)
class Sample:
    time: float
    payload_bytes: int


class PayloadCounter:
    """Counts acknowledged bytes, which exclude TCP's headers and retransmissions, but not TLS's."""

    def __init__(self, rack: Rack) -> None:
        self.rack = rack
        # A client that times out may close its connection, whose bytes must still count.
        for host in rack.address:
            rack.start(f"{host}-closed-sockets", host, "stdbuf", "-oL", *SOCKETS, "--events")

    def sample(self, hosts: Collection[str]) -> dict[str, Sample]:
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            return dict(zip(hosts, pool.map(self._sample, hosts), strict=True))

    def _sample(self, host: str) -> Sample:
        watcher = f"{host}-closed-sockets"
        closed = self.rack.log(watcher)
        if self.rack.processes[watcher].poll() is not None:
            raise Failure(f"`ss --events` has ended on {host}: {closed[-200:]}")
        sockets = closed + run(*self.rack.enter(host), *SOCKETS)
        rows = re.findall(r":[\d*]+ +(?:\[::ffff:)?([\d.]+)\]?:\d+ .* bytes_acked:(\d+)", sockets)
        return Sample(time.monotonic(),
                      sum(int(count) for peer, count in rows if peer != self.rack.address[host]))
