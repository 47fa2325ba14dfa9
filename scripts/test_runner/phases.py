"""The wall and CPU time of each phase of a run."""

import contextlib
import dataclasses
import os
import time
from collections.abc import Iterator


def cpu_seconds() -> float:
    """Returns the CPU time of this process and of the children that it has waited for."""
    return sum(os.times()[:4])


def clock_text(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes}:{rest:02}"


@dataclasses.dataclass
class Phase:
    started: float
    ended: float
    cpu_seconds: float = 0


class Phases:
    """Phases overlap. Each lasts from the start of its first job to the end of its last one."""

    def __init__(self, seconds_before: float = 0) -> None:
        self._phases: dict[str, Phase] = {}
        self._started = time.monotonic() - seconds_before

    def elapsed_seconds(self) -> float:
        return time.monotonic() - self._started

    def add(self, name: str, started: float, ended: float, cpu: float) -> None:
        phase = self._phases.setdefault(name, Phase(started, ended))
        phase.started = min(phase.started, started)
        phase.ended = max(phase.ended, ended)
        phase.cpu_seconds += cpu

    @contextlib.contextmanager
    def timed(self, name: str) -> Iterator[None]:
        """Measures a phase beside which nothing else runs."""
        print(f"== {name}", flush=True)
        started = time.monotonic() if self._phases else self._started
        cpu_before = cpu_seconds()
        yield
        self.add(name, started, time.monotonic(), cpu_seconds() - cpu_before)

    def table(self) -> str:
        phases = sorted(self._phases.items(), key=lambda item: item[1].started)
        phases.append(("all", Phase(self._started, time.monotonic(), cpu_seconds())))
        rows = [("phase (minutes:seconds)", "start", "wall", "CPU")]
        rows += [(name, clock_text(phase.started - self._started),
                  clock_text(phase.ended - phase.started), clock_text(phase.cpu_seconds))
                 for name, phase in phases]
        return "\n".join(f"{name:34}{start:>8}{wall:>8}{cpu:>8}" for name, start, wall, cpu in rows)
