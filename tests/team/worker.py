"""Runs one workload, and judges its errors."""

import collections
import random
import subprocess
import threading
import time
import traceback

from report import Report
from workload import ProgramError, Workload


class Worker:
    def __init__(self, workload: Workload, report: Report, pause_factor: float) -> None:
        self.workload = workload
        self._report = report
        self._mean_pause = workload.pause_seconds * pause_factor
        self._pauses = random.Random(workload.random.random())
        self._steps = 0
        self._last_starts = collections.deque([time.monotonic()], maxlen=2)
        self._was_excused = False
        self._is_broken = False  # It has stopped, so that its files can be examined.

    def work_until(self, stop: threading.Event) -> None:
        checked_phases = self._report.fault_phases
        while not self._is_broken:
            self.step()
            if stop.wait(self._pauses.uniform(0, 2 * self._mean_pause)):
                return
            # The next step may replace the data that a fault has damaged.
            if self._report.fault_phases > checked_phases:
                checked_phases = self._report.fault_phases
                self.verify(is_cold=True)

    def step(self) -> None:
        name, began = self.workload.name, time.monotonic()
        self._steps += 1
        self._last_starts.append(began)
        self._was_excused = False
        try:
            with self._report.stepping():
                self.workload.step(self._steps)
            self._report.count("steps", name)
        except (Exception, SystemExit) as error:
            self._judge(error, began)
        self.verify()

    def audit(self) -> None:
        """A workload whose last error was explained must show that it works without the fault."""
        if self._was_excused and not self._is_broken:
            self.step()
        self.verify(is_cold=True)

    def verify(self, is_cold: bool = False) -> None:
        if self._is_broken:
            return
        try:
            with self._report.stepping():
                if is_cold:
                    self.workload.evict_pages()
                self.workload.verify()
        except (Exception, SystemExit) as error:
            self._judge(error, step_began=None)

    def _judge(self, error: BaseException, step_began: float | None) -> None:
        if isinstance(error, BaseExceptionGroup):
            for each in error.exceptions:
                self._judge(each, step_began)
        elif isinstance(error, ProgramError) and self._is_explained(error, step_began):
            self._was_excused = True
            self._report.count("explained errors", self.workload.name)
            self._report.log(f"explained error in {self.workload.name}: {error}")
        else:
            self._fail(error)

    def _is_explained(self, error: ProgramError, step_began: float | None) -> bool:
        report, directory = self._report, self.workload.directory
        return report.explains_timeout(error.message, directory) or (
            step_began is not None and report.explains(error.message, directory, step_began))

    def _fail(self, error: BaseException) -> None:
        is_clear = isinstance(error, (AssertionError, ProgramError, subprocess.TimeoutExpired))
        if self._report.fail(self.workload.name, error if is_clear else traceback.format_exc(),
                             since=self._last_starts[0]):
            self._is_broken |= not isinstance(error, ProgramError)
