"""The timeline of a run, and the verdict on each error: explained, expected or a failure."""

import collections
import contextlib
import dataclasses
import math
import re
import threading
import time
from collections.abc import Iterator

from expected_failures import EXPECTED_FAILURES, ExpectedFailure

MOUNT_TIMEOUT_SECONDS = 60
TIMED_OUT = "timed out"


@dataclasses.dataclass
class Explanation:
    errors: str  # A regular expression.
    below: str  # It covers the workloads in this directory.
    ended: float = math.inf


class Report:
    """Thread-safe."""

    def __init__(self) -> None:
        self.failures: list[str] = []
        self.fault_phases = 0  # Rises when a fault begins, ends, and has been repaired.
        self._lock = threading.Lock()
        self._counts: dict[str, collections.Counter[str]] = {}
        self._explanations: list[Explanation] = []
        self._fault_ends: dict[str, float] = {}
        self._outage = ("", math.inf)
        self._steps_changed = threading.Condition()
        self._running_steps = 0
        self._holds_steps = False

    def log(self, text: str) -> None:
        print(f"{time.strftime('%T')} {text}\n", end="", flush=True)

    def count(self, kind: str, name: str) -> None:
        with self._lock:
            self._counts.setdefault(kind, collections.Counter())[name] += 1

    def counted(self, kind: str) -> set[str]:
        with self._lock:
            return set(self._counts.get(kind, ()))

    @contextlib.contextmanager
    def injecting(self, fault: str) -> Iterator[None]:
        self.log(f"fault: {fault}")
        self._fault_ends[fault] = math.inf
        self.fault_phases += 1
        yield
        self.fault_phases += 1
        self._fault_ends[fault] = time.monotonic()
        self.count("faults", fault)

    @contextlib.contextmanager
    def stepping(self) -> Iterator[None]:
        with self._steps_changed:
            self._steps_changed.wait_for(lambda: not self._holds_steps)
            self._running_steps += 1
        try:
            yield
        finally:
            with self._steps_changed:
                self._running_steps -= 1
                self._steps_changed.notify_all()

    @contextlib.contextmanager
    def between_steps(self) -> Iterator[None]:
        """No workload runs a step or a check during the block."""
        with self._steps_changed:
            self._holds_steps = True
            self._steps_changed.wait_for(lambda: self._running_steps == 0)
            try:
                yield
            finally:
                self._holds_steps = False
                self._steps_changed.notify_all()

    @contextlib.contextmanager
    def explaining(self, errors: str, below: str = "/") -> Iterator[None]:
        """A step that overlaps this block may fail with one of these errors."""
        explanation = Explanation(errors, below)
        self._explanations.append(explanation)
        try:
            yield
        finally:
            explanation.ended = time.monotonic()

    def explains(self, error: str, directory: str, since: float) -> bool:
        return any(one.ended >= since and directory.startswith(one.below)
                   and re.search(one.errors, error) for one in self._explanations)

    @contextlib.contextmanager
    def unavailable(self, below: str) -> Iterator[None]:
        """Files in this directory may have no copy online during the block."""
        self._outage = (below, time.monotonic())
        try:
            yield
        finally:
            if self.explains_timeout(TIMED_OUT, below):  # A step may report it later.
                self._explanations.append(Explanation(TIMED_OUT, below, time.monotonic()))
            self._outage = ("", math.inf)

    def explains_timeout(self, error: str, directory: str) -> bool:
        below, began = self._outage
        return (TIMED_OUT in error and directory.startswith(below)
                and time.monotonic() - began >= MOUNT_TIMEOUT_SECONDS)

    def fail(self, source: str, error: object, since: float = math.inf) -> bool:
        """Returns false for a failure that is expected of the faults since that time."""
        text = f"{source}: {error}"
        known = next((one.title for one in EXPECTED_FAILURES if self._applies(one, since)
                      and re.match(one.pattern, text, re.DOTALL)), None)
        if known:
            self.count("expected failures", known)
        else:
            self.failures.append(text)
        self.log(f"{'expected failure' if known else 'FAILURE'} in {text}")
        return not known

    def summary(self) -> str:
        lines = [f"{kind}: " + ", ".join(f"{name} {count}" for name, count in sorted(all_.items()))
                 for kind, all_ in self._counts.items()]
        return "\n".join([*lines, *(f"FAIL {text}" for text in self.failures[:10]),
                          f"{len(self.failures)} failures"])

    def _applies(self, failure: ExpectedFailure, since: float) -> bool:
        return not failure.during or any(self._fault_ends.get(fault, -math.inf) >= since
                                         for fault in failure.during)
