"""One directory below build/, driven through CMake and CTest."""

import json
import pathlib
import re
import subprocess
import sys

from test_runner.suite import Result, Suite

RESULT_LINE = re.compile(r" *\d+/\d+ Test +#\d+: (\S+) \.* *(?:\*\*\*)?(\w+)")
OUTPUT_LINE = re.compile(r"\d+: (.*)")


class BuildError(Exception):
    pass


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

    def build_command(self, targets: list[str]) -> list[str]:
        return ["cmake", "--build", "--preset", self.preset, "--target", *targets]

    def suites(self, labels: list[str]) -> list[Suite]:
        """Returns the tests that have one of these labels. They need not be built yet."""
        command = self._ctest("--show-only=json-v1", "--label-regex", f"^({'|'.join(labels)})$")
        listing = subprocess.run(command, check=True, capture_output=True).stdout
        return [Suite(f"{self.preset}/{test['name']}", test.get("command", []),
                      {each["name"]: each["value"] for each in test["properties"]})
                for test in json.loads(listing)["tests"]]

    def test_command(self, suite: Suite) -> list[str]:
        return self._ctest("--verbose", "--tests-regex", f"^{re.escape(ctest_name(suite))}$")

    def _ctest(self, *options: str) -> list[str]:
        return ["ctest", "--test-dir", str(self.directory), *options]


def ctest_name(suite: Suite) -> str:
    return suite.name.partition("/")[2]


def parse_result(suite: Suite, lines: list[str]) -> Result:
    """Reads the output of `BuildTree.test_command`."""
    output = [match[1] for match in map(OUTPUT_LINE.match, lines) if match]
    for match in map(RESULT_LINE.match, lines):
        if match and match[1] == ctest_name(suite):
            return Result(match[2], lines if match[2] == "Not" else output)
    return Result("Failed", [*lines, "CTest reported no result"])
