"""One directory below build/, driven through CMake and CTest."""

import contextlib
import dataclasses
import json
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable, Iterator

from test_runner.privileges import as_root, return_files

RESULT_LINE = re.compile(r" *\d+/\d+ Test +#\d+: (\S+) \.* *(?:\*\*\*)?(\w+)")
CAUSE_LINE = re.compile(r": Failure$|ended the program|ERROR: \w+Sanitizer|runtime error:|^FAIL "
                        r"|: warning: ")
CAUSE_CONTEXT_LINES = 12
MAX_CAUSE_LINES = 40


class BuildError(Exception):
    pass


@dataclasses.dataclass
class Result:
    name: str
    verdict: str  # CTest's word: Passed, Skipped, Failed, Timeout, Exception or Not (run)
    output: list[str] = dataclasses.field(default_factory=list)

    def causes(self) -> list[str]:
        """Returns the failed assertions and sanitizer reports, which a long output would bury."""
        lines = [line for line in self.output if not re.match(r"\[ +(RUN|OK) +\]", line)]
        shown = {number for first, line in enumerate(lines) if CAUSE_LINE.search(line)
                 for number in range(first, min(first + CAUSE_CONTEXT_LINES, len(lines)))}
        causes = [lines[number] for number in sorted(shown)] or lines[-CAUSE_CONTEXT_LINES:]
        return causes[:MAX_CAUSE_LINES]


class BuildTree:
    def __init__(self, preset: str) -> None:
        self.preset = preset
        self.directory = pathlib.Path("build") / preset

    def configure(self) -> None:
        command = ["cmake", "--preset", self.preset]
        cmake = subprocess.run(command, capture_output=True, text=True, errors="replace")
        if "require your cache to be deleted" in cmake.stderr:
            # When the compiler has changed, CMake forgets the other variables of the preset.
            cmake = subprocess.run(command, capture_output=True, text=True, errors="replace")
        print(cmake.stderr, end="", file=sys.stderr)
        if cmake.returncode != 0:
            raise BuildError(f"CMake could not configure {self.directory}")

    def build(self, targets: list[str]) -> None:
        self._check_build(subprocess.run(self._build_command(targets)).returncode)

    @contextlib.contextmanager
    def early_build(self, targets: list[str]) -> Iterator[Callable[[], None]]:
        """Builds silently, with the processor time that nothing else wants. Yields a function that
        shows the output and waits for the end."""
        with subprocess.Popen(["chrt", "--idle", "0", *self._build_command(targets)],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              errors="replace") as build:
            def finish() -> None:
                for line in build.stdout or []:
                    print(line, end="", flush=True)
                self._check_build(build.wait())

            yield finish

    def tests(self, label: str) -> list[str]:
        """Returns the tests that have this label. They need not be built yet."""
        listing = subprocess.run(self._ctest("--show-only=json-v1", "--label-regex", f"^{label}$"),
                                 check=True, capture_output=True).stdout
        return [test["name"] for test in json.loads(listing)["tests"]]

    def run(self, names: list[str], jobs: int, root: bool) -> Iterator[Result]:
        """Shows CTest's output, and yields each result as it arrives. The output of a failed test
        follows its result, so `Result.output` is complete only when the run has ended."""
        command = self._ctest("--output-on-failure", "--parallel", str(jobs), "--tests-regex",
                              "^(" + "|".join(map(re.escape, names)) + ")$")
        try:
            with subprocess.Popen(as_root(command) if root else command, text=True,
                                  errors="replace", stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT) as ctest:
                assert ctest.stdout is not None
                output: list[str] = []
                for line in ctest.stdout:
                    print(line, end="", flush=True)
                    if match := RESULT_LINE.match(line):
                        output = []
                        yield Result(match[1], match[2], output)
                    else:
                        output.append(line.rstrip())
        finally:
            if root:
                return_files(self.directory)

    def _build_command(self, targets: list[str]) -> list[str]:
        return ["cmake", "--build", "--preset", self.preset, "--target", *targets]

    def _check_build(self, exit_code: int) -> None:
        if exit_code != 0:
            raise BuildError(f"the build of {self.directory} failed")

    def _ctest(self, *options: str) -> list[str]:
        return ["ctest", "--test-dir", str(self.directory), *options]
