"""One run of a tier.

The stages are built one after the other, and the suites of a stage can start as soon as it is
built. Lint, and every build beside which suites run, take only the CPU time that is left idle.
"""

import dataclasses
import os
import pathlib
import subprocess
from collections.abc import Callable

from test_runner import schedule
from test_runner.build_tree import BuildError, BuildTree, parse_result
from test_runner.inputs import Inputs
from test_runner.jobs import Exit, Jobs
from test_runner.phases import Phases, clock_text
from test_runner.privileges import as_root, return_files
from test_runner.record import Record
from test_runner.suite import Result, Suite
from test_runner.tiers import Stage

LOGS = pathlib.Path("build/logs")


@dataclasses.dataclass(frozen=True)
class Choice:
    """The suites that a run takes."""

    stages: list[Stage]
    has_lint: bool
    words: list[str]  # If there are any, a suite's name must contain one.
    skips_passed: bool
    seconds: float  # No long suite starts later.

    def matches(self, name: str) -> bool:
        return not self.words or any(word in name for word in self.words)


class Run:
    def __init__(self, choice: Choice, phases: Phases) -> None:
        root = pathlib.Path.cwd()
        self._choice = choice
        self._phases = phases
        self._inputs = Inputs(root)
        self._record = Record(root)
        self._jobs = Jobs()
        self._lint = Suite("lint", ["scripts/lint.sh"], {"WORKING_DIRECTORY": str(root)})
        self._stage_of: dict[str, Stage] = {}
        self._unbuilt = list(choice.stages)
        self._build_error: BuildError | None = None
        self._waiting: list[Suite] = []
        self._running: list[Suite] = []
        self.results: dict[str, Result] = {}

    def configure(self) -> None:
        """Configures the build trees of the tier, and finds its suites."""
        for preset in dict.fromkeys(stage.preset for stage in self._choice.stages):
            BuildTree(preset).configure()
        for stage in self._choice.stages:
            tree = BuildTree(stage.preset)
            unused = set(stage.labels)
            for suite in tree.suites(stage.labels):
                self._stage_of.setdefault(suite.name, stage)
                unused -= set(suite.values("LABELS"))
            if unused:
                raise BuildError(f"{tree.directory} has no test with the label {min(unused)}")
        for word in self._choice.words:
            if not any(word in name for name in self.names()):
                raise BuildError(f"no suite of this tier has '{word}' in its name")

    def names(self) -> list[str]:
        return [*self._stage_of, *([self._lint.name] if self._choice.has_lint else [])]

    def missing(self) -> list[str]:
        """Returns the suites that are not known to pass on these sources. Builds nothing."""
        sources = self._inputs.build_fingerprint()
        built = [suite for stage in self._choice.stages
                 if self._record.is_built(stage.title, sources) for suite in self._suites(stage)]
        passed = {suite.name for suite in [*built, self._lint] if self._has_passed(suite)}
        return [name for name in self.names() if name not in passed]

    def execute(self) -> None:
        """After a failed build, the suites of the earlier stages still run to their end."""
        try:
            if self._choice.has_lint and self._is_due(self._lint):
                self._start_lint()
            self._start_next_build()
            while self._jobs.finish_one():
                self._start_suites()
        finally:
            self._jobs.stop_idle_jobs()
            for preset in {stage.preset for stage in self._choice.stages if stage.needs_root}:
                return_files(BuildTree(preset).directory)
        if self._build_error:
            raise self._build_error

    def _start_lint(self) -> None:
        with self._phases.timed("build: generated headers"):
            if subprocess.call(BuildTree("release").build_command(["cairn_proto_sources"])) != 0:
                raise BuildError("the build of build/release failed")
        self._start(self._lint, self._lint.command, "lint",
                    lambda code, lines: Result("Passed" if code == 0 else "Failed", lines))

    def _start_next_build(self) -> None:
        wanted = [stage for name, stage in self._stage_of.items() if self._choice.matches(name)]
        self._unbuilt = [stage for stage in self._unbuilt
                         if stage in wanted and not self._is_too_late(stage)]
        if not self._unbuilt:
            return
        stage = self._unbuilt.pop(0)
        tree = BuildTree(stage.preset)
        sources = self._inputs.build_fingerprint()

        def on_exit(job: Exit) -> None:
            self._phases.add(f"build: {stage.title}", job.started, job.ended, job.cpu_seconds)
            if job.code != 0:
                self._build_error = BuildError(f"the build of {tree.directory} failed")
                return
            self._record.note_build(stage.title, sources)
            due = list(filter(self._is_due, self._suites(stage)))
            self._waiting += schedule.in_starting_order(due)
            self._start_next_build()

        print(f"== build: {stage.title}", flush=True)
        self._jobs.start(tree.build_command(stage.targets), on_exit,
                         is_idle=bool(self._waiting or self._running))

    def _start_suites(self) -> None:
        self._running = [suite for suite in self._running if suite.name not in self.results]
        self._waiting = [suite for suite in self._waiting
                         if not self._is_too_late(self._stage_of[suite.name])]
        cores = len(os.sched_getaffinity(0))
        while suite := schedule.next_suite(self._waiting, self._running, cores):
            self._waiting.remove(suite)
            self._running.append(suite)
            self._start_test(suite, self._stage_of[suite.name])

    def _start_test(self, suite: Suite, stage: Stage) -> None:
        command = BuildTree(stage.preset).test_command(suite)
        self._start(suite, as_root(command) if stage.needs_root else command,
                    f"test: {stage.title}", lambda _, lines: parse_result(suite, lines))

    def _start(self, suite: Suite, command: list[str], phase: str,
               parse: Callable[[int, list[str]], Result]) -> None:
        log = LOGS / f"{suite.name}.log"
        log.parent.mkdir(parents=True, exist_ok=True)
        fingerprint = self._inputs.fingerprint(suite)

        def on_exit(job: Exit) -> None:
            lines = log.read_bytes().decode(errors="replace").rstrip("\n").split("\n")
            result = self.results[suite.name] = parse(job.code, lines)
            # After an edit during the suite, it is not known which inputs have passed.
            passed = result.verdict == "Passed" and self._inputs.fingerprint(suite) == fingerprint
            self._record.note(suite.name, fingerprint, passed)
            self._phases.add(phase, job.started, job.ended, job.cpu_seconds)
            self._report(suite, f"{result.verdict:9} {job.ended - job.started:7.1f} s, "
                                f"CPU {job.cpu_seconds:6.1f} s")
            if result.has_failed:
                print(*result.output, sep="\n", flush=True)

        self._report(suite, "started")
        self._jobs.start(command, on_exit, log, is_idle=suite is self._lint)

    def _report(self, suite: Suite, event: str) -> None:
        print(f"{clock_text(self._phases.elapsed_seconds()):>6} {suite.name:48}", event, flush=True)

    def _suites(self, stage: Stage) -> list[Suite]:
        """A test with the labels of several stages belongs to the first of them."""
        return [suite for suite in BuildTree(stage.preset).suites(stage.labels)
                if self._stage_of.setdefault(suite.name, stage) == stage]

    def _has_passed(self, suite: Suite) -> bool:
        return self._record.has_passed(suite.name, self._inputs.fingerprint(suite))

    def _is_due(self, suite: Suite) -> bool:
        return (self._choice.matches(suite.name)
                and not (self._choice.skips_passed and self._has_passed(suite)))

    def _is_too_late(self, stage: Stage) -> bool:
        return stage.is_long and self._phases.elapsed_seconds() >= self._choice.seconds
