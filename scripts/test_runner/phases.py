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


@dataclasses.dataclass(frozen=True)
class Phase:
    name: str
    wall_seconds: float
    cpu_seconds: float


class Phases:
    """Phases follow each other without gaps, so their times add up to that of the run. The CPU
    time of a process counts in the phase in which it is waited for."""

    def __init__(self, seconds_before: float = 0) -> None:
        self._done: list[Phase] = []
        self._started = time.monotonic() - seconds_before

    def elapsed_seconds(self) -> float:
        return time.monotonic() - self._started

    def _total(self) -> Phase:
        return Phase("all", sum(phase.wall_seconds for phase in self._done),
                     sum(phase.cpu_seconds for phase in self._done))

    @contextlib.contextmanager
    def timed(self, name: str) -> Iterator[None]:
        print(f"== {name}", flush=True)
        try:
            yield
        finally:
            before = self._total()
            phase = Phase(name, self.elapsed_seconds() - before.wall_seconds,
                          cpu_seconds() - before.cpu_seconds)
            self._done.append(phase)
            print(f"== {name} took {clock_text(phase.wall_seconds)}", flush=True)

    def table(self) -> str:
        rows = [("phase (minutes:seconds)", "wall", "CPU")]
        rows += [(phase.name, clock_text(phase.wall_seconds), clock_text(phase.cpu_seconds))
                 for phase in [*self._done, self._total()]]
        return "\n".join(f"{name:42}{wall:>8}{cpu:>8}" for name, wall, cpu in rows)
