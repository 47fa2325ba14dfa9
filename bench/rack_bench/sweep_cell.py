"""Runs and judges one cell of the sweep: several mounts copy files in at the same time."""

import contextlib
import dataclasses
import pathlib
import subprocess
import sys
import time
from collections.abc import Iterator

from comparison.processes import Failure

from . import timed_writer
from .files import at_once
from .hosts import MIB
from .targets import COPIES, Target
from .traffic import PayloadCounter, Sample

DROP_FACTOR = 1 / 20
MAX_PAYLOAD_RATIO = 1.05
MIN_FAIR_SHARE = 0.5
# With less, TLS handshakes are a percent of the payload, and a rate is only a few frames.
MIN_MIB_PER_MOUNT = 3
BAD_EVENTS = {"SERVER_SLOW", "SERVER_DOWN", "SHUNNED", "COPIES_MISSING", "WRITES_LOST",
              "SESSION_SHUT_OUT"}


@dataclasses.dataclass(frozen=True)
class Cell:
    mbit: int
    mounts: int
    file_bytes: int
    drop: bool  # The link of the first client drops halfway through the writing.


@dataclasses.dataclass
class Outcome:
    cell: Cell
    began: str  # The time of day, to find the cell in the logs.
    figures: dict[str, float] = dataclasses.field(default_factory=dict)  # See the README.
    mount_mib_s: dict[str, float] = dataclasses.field(default_factory=dict)
    events: dict[str, int] = dataclasses.field(default_factory=dict)
    error: str = ""

    def leaves_cluster_healthy(self) -> bool:
        return not self.error and BAD_EVENTS.isdisjoint(self.events)

    def failed_checks(self) -> list[str]:
        failed = {"error": bool(self.error), "events": not BAD_EVENTS.isdisjoint(self.events),
                  "payload": self.figures.get("payload", 1) > MAX_PAYLOAD_RATIO,
                  "fair": self.figures.get("fair", 1) < MIN_FAIR_SHARE}
        return [name for name in failed if failed[name]]


def max_min_shares(total: float, links: dict[str, float]) -> dict[str, float]:
    """Divides `total` equally, except that no host gets more than its link carries."""
    shares: dict[str, float] = {}
    for host in sorted(links, key=lambda host: links[host]):
        shares[host] = min(links[host], total / (len(links) - len(shares)))
        total -= shares[host]
    return shares


class Writer:
    """The process that writes on one mount and then syncs."""

    def __init__(self, target: Target, directory: pathlib.Path, file_bytes: int,
                 seconds: float) -> None:
        self.directory = directory
        self.written = 0
        words = [sys.executable, "-IS", timed_writer.__file__, directory, file_bytes, seconds,
                 *target.sync_command(directory)]
        self.process = subprocess.Popen([str(word) for word in words], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT)
        target.rack.callback(self.process.kill)
        assert self.process.stdout
        self.process.stdout.readline()

    def start(self) -> None:
        print(file=self.process.stdin, flush=True)

    def finish(self, deadline: float) -> None:
        try:
            output, _ = self.process.communicate(timeout=max(0.1, deadline - time.monotonic()))
        except subprocess.TimeoutExpired as error:
            raise Failure(f"{self.directory.name} was not synced within --sync-timeout") from error
        if self.process.returncode != 0:
            raise Failure(f"{self.directory.name}: " + output.strip().rpartition("\n")[2])
        self.written = int(output.split()[0])


class CellRun:
    """Each mount is new, and has a host and a link of its own."""

    def __init__(self, target: Target, counter: PayloadCounter, cell: Cell) -> None:
        self.target, self.rack, self.counter, self.cell = target, target.rack, counter, cell
        self.hosts = self.rack.clients[:cell.mounts]
        self.dropped = self.hosts[:1] if cell.drop else []
        self.writers: dict[str, Writer] = {}
        self.outcome = Outcome(cell, time.strftime("%H:%M:%S"))

    def run(self, seconds: float, sync_timeout: float) -> Outcome:
        seconds = max(seconds, MIN_MIB_PER_MOUNT * max(
            1, self.cell.mounts * COPIES / len(self.rack.servers)) / self.rack.link_mib_s)
        events = self.target.count_events()
        with self._recording_errors():
            at_once(lambda host: self._add_writer(host, seconds), self.hosts)
            self._copy(seconds, sync_timeout)
            self._verify()
        with self._recording_errors():
            self.outcome.events = dict(self.target.count_events() - events)
        return self.outcome

    @contextlib.contextmanager
    def _recording_errors(self) -> Iterator[None]:
        try:
            yield
        except (Failure, OSError, subprocess.TimeoutExpired) as error:
            self.outcome.error = self.outcome.error or " ".join(str(error).split())

    def _add_writer(self, host: str, seconds: float) -> None:
        cell = self.cell
        name = f"{cell.mounts}x{cell.file_bytes}{'-drop' if cell.drop else ''}-{host}"
        self.writers[host] = Writer(self.target, self.target.mount(host) / name, cell.file_bytes,
                                    seconds)

    def _copy(self, seconds: float, sync_timeout: float) -> None:
        wire_before = sum(map(self.rack.sent_bytes, self.hosts))
        before = self.counter.sample(self.rack.servers + self.hosts)
        began = time.monotonic()
        for writer in self.writers.values():
            writer.start()
        # Shares are measured after the drop, or else after the start-up.
        time.sleep(seconds / 2 if self.dropped else seconds / 10)
        with self.rack.links(self.dropped, DROP_FACTOR):
            first = self.counter.sample(self.hosts)
            time.sleep(max(0, began + seconds - time.monotonic()))
            last = self.counter.sample(self.hosts)
            for writer in self.writers.values():
                writer.finish(began + seconds + sync_timeout)
            elapsed = time.monotonic() - began
        sent = {host: sample.payload_bytes - before[host].payload_bytes
                for host, sample in self.counter.sample(before).items()}
        written = sum(writer.written for writer in self.writers.values())
        self.outcome.figures = {
            "MiB": written / MIB, "sync_s": elapsed - seconds,
            "payload": sum(sent[host] for host in self.hosts) / written,
            "wire": (sum(map(self.rack.sent_bytes, self.hosts)) - wire_before) / written,
            "servers": sum(sent[host] for host in self.rack.servers) / written / (COPIES - 1)}
        if not self.dropped:
            self.outcome.figures["total"] = written / MIB / elapsed / self._limit_mib_s()
        self._record_shares(first, last, sent)

    def _links_mib_s(self) -> dict[str, float]:
        return {host: self.rack.link_mib_s * (DROP_FACTOR if host in self.dropped else 1)
                for host in self.hosts}

    def _limit_mib_s(self) -> float:
        return min(sum(self._links_mib_s().values()),
                   self.rack.link_mib_s * len(self.rack.servers) / COPIES)

    def _record_shares(self, first: dict[str, Sample], last: dict[str, Sample],
                       sent: dict[str, int]) -> None:
        """A write that returns has only been buffered, so the rates come from the network."""
        rates = self.outcome.mount_mib_s
        for host in self.hosts:
            written = self.writers[host].written
            if sent[host] < written:
                raise Failure(f"{host} wrote {written} bytes, but its sockets count {sent[host]}")
            mib = (last[host].payload_bytes - first[host].payload_bytes) / MIB
            rates[host] = mib * written / sent[host] / (last[host].time - first[host].time)
        total = sum(rates.values())
        fair = max_min_shares(total, self._links_mib_s())
        self.outcome.figures |= {
            "busy": total / self._limit_mib_s(),
            "fair": min(rates[host] / fair[host] for host in self.hosts) if total > 0 else 0}

    def _verify(self) -> None:
        def verify(writer: Writer) -> None:
            if wrong := timed_writer.find_wrong_file(place / writer.directory.name,
                                                     self.cell.file_bytes, writer.written):
                raise Failure(f"{wrong} has wrong contents")

        at_once(self.target.unmount, [writer.directory.parent for writer in self.writers.values()])
        with self.rack.links([*self.rack.servers, "c1"], 20_000 / self.rack.mbit):
            place = self.target.mount("c1")
            at_once(verify, self.writers.values())
