"""One run of a tier: which suites it chooses, and what became of them."""

import contextlib
import dataclasses
import itertools
import os
import subprocess
from collections.abc import Callable

from test_runner.build_tree import BuildError, BuildTree, Result
from test_runner.phases import Phases
from test_runner.record import Record
from test_runner.tiers import Stage

LINT = "lint"


@dataclasses.dataclass(frozen=True)
class Choice:
    """Narrows a run. By default every suite of the tier runs."""

    words: list[str] = dataclasses.field(default_factory=list)
    skips_passed: bool = False
    seconds: float = float("inf")


class Run:
    """A suite is lint, or a test of CTest in one build tree: "release/cluster_smoke"."""

    def __init__(self, choice: Choice, record: Record, phases: Phases) -> None:
        self._choice = choice
        self._record = record
        self._phases = phases
        self._results: dict[str, Result] = {}

    def suites(self, stage: Stage) -> list[str]:
        tree = BuildTree(stage.preset)
        names = []
        for label in stage.labels:
            if not (found := tree.tests(label)):
                raise BuildError(f"{tree.directory} has no test with the label {label}")
            names += found
        return [f"{stage.preset}/{name}" for name in dict.fromkeys(names)]

    def run_stages(self, stages: list[Stage]) -> None:
        finish_early_build: Callable[[], None] | None = None
        with contextlib.ExitStack() as builds:
            for stage, following in itertools.zip_longest(stages, stages[1:]):
                if not (chosen := self._chosen(stage)):
                    continue
                with self._phases.timed(f"build: {stage.title}"):
                    if finish_early_build:
                        finish_early_build()
                    else:
                        BuildTree(stage.preset).build(stage.targets)
                finish_early_build = None
                if following and following.builds_early and self._chosen(following):
                    finish_early_build = builds.enter_context(
                        BuildTree(following.preset).early_build(following.targets))
                with self._phases.timed(f"test: {stage.title}"):
                    self._test(stage, chosen)

    def run_lint(self) -> None:
        if not self._is_chosen(LINT):
            return
        with self._phases.timed("lint"):
            BuildTree("release").build(["cairn_proto_sources"])
            lint = subprocess.run(["scripts/lint.sh"], text=True, errors="replace",
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            print(lint.stdout, end="")
            verdict = "Passed" if lint.returncode == 0 else "Failed"
            self._note(LINT, Result(LINT, verdict, lint.stdout.splitlines()))

    def failures(self) -> dict[str, Result]:
        return {suite: result for suite, result in self._results.items()
                if result.verdict not in ("Passed", "Skipped")}

    def closing_line(self) -> str:
        verdicts = [result.verdict for result in self._results.values()]
        skipped = f", {verdicts.count('Skipped')} skipped" if "Skipped" in verdicts else ""
        return f"{verdicts.count('Passed')} passed, {len(self.failures())} failed{skipped}"

    def _chosen(self, stage: Stage) -> list[str]:
        if stage.is_long and self._is_late():
            return []
        return [suite for suite in self.suites(stage) if self._is_chosen(suite)]

    def _test(self, stage: Stage, suites: list[str]) -> None:
        for batch in [[suite] for suite in suites] if stage.is_long else [suites]:
            if not (stage.is_long and self._is_late()):
                self._run_batch(BuildTree(stage.preset), batch, stage.needs_root)

    def _run_batch(self, tree: BuildTree, suites: list[str], needs_root: bool) -> None:
        names = [suite.partition("/")[2] for suite in suites]
        # Unit tests spend about half their time waiting. Tests on real clusters run alone anyway.
        for result in tree.run(names, 2 * len(os.sched_getaffinity(0)), needs_root):
            # A test may print lines of a CTest of its own.
            if result.name in names:
                self._note(f"{tree.preset}/{result.name}", result)
        for suite in suites:
            if suite not in self._results:
                self._note(suite, Result(suite, "Failed", ["CTest reported no result"]))

    def _note(self, suite: str, result: Result) -> None:
        self._results[suite] = result
        self._record.note(suite, result.verdict == "Passed")

    def _is_chosen(self, suite: str) -> bool:
        words = self._choice.words
        return (suite not in self._results
                and (not words or any(word in suite for word in words))
                and not (self._choice.skips_passed and self._record.has_passed(suite)))

    def _is_late(self) -> bool:
        return self._phases.elapsed_seconds() >= self._choice.seconds
