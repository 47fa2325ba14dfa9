"""A suite, and the result of running it."""

import dataclasses
import re
from typing import Any

# The variables of the caller's environment that suites read.
SETTING_PREFIXES = ("CAIRN_", "GTEST_", "ASAN_", "LSAN_", "TSAN_", "UBSAN_")

CAUSE_LINE = re.compile(r": Failure$|ended the program|(ERROR|WARNING): \w+Sanitizer"
                        r"|runtime error:|broken promise|^FAIL |: warning: ")
CAUSE_CONTEXT_LINES = 12
MAX_CAUSE_LINES = 40


@dataclasses.dataclass(frozen=True)
class Suite:
    """Lint, or a test of CTest in one build tree."""

    name: str  # "lint" or "release/cluster_smoke"
    command: list[str]  # Empty until its program is built.
    properties: dict[str, Any] = dataclasses.field(default_factory=dict)

    @property
    def weight(self) -> int:
        """The load in quarters of a core."""
        return int(self.properties.get("PROCESSORS", 1))

    @property
    def is_serial(self) -> bool:
        return bool(self.properties.get("RUN_SERIAL"))

    def values(self, name: str) -> list[str]:
        """Returns a property that is a list."""
        return list(self.properties.get(name, []))


@dataclasses.dataclass(frozen=True)
class Result:
    verdict: str  # CTest's word: Passed, Skipped, Failed, Timeout, Exception or Not (run)
    output: list[str]

    @property
    def has_failed(self) -> bool:
        return self.verdict not in ("Passed", "Skipped")

    def causes(self) -> list[str]:
        """Returns the failed assertions and sanitizer reports, which a long output would bury."""
        lines = [line for line in self.output if not re.match(r"\[ +(RUN|OK) +\]", line)]
        shown = {number for first, line in enumerate(lines) if CAUSE_LINE.search(line)
                 for number in range(first, min(first + CAUSE_CONTEXT_LINES, len(lines)))}
        causes = [lines[number] for number in sorted(shown)] or lines[-CAUSE_CONTEXT_LINES:]
        return causes[:MAX_CAUSE_LINES]
