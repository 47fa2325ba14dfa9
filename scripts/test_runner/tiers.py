"""What each tier builds and runs. The CMake files give the tests their labels."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Stage:
    """A build, and the tests that it makes possible."""

    title: str
    preset: str
    targets: list[str]
    labels: list[str]
    needs_root: bool = True
    # Long suites run one by one, so that a time limit can end the run between two of them.
    is_long: bool = False
    # The tests of the stage before this one mostly wait, so this build runs beside them.
    builds_early: bool = False


UNIT = [Stage("unit tests", "release", ["unit_tests"], ["unit"], needs_root=False)]

CI = [
    Stage("clusters and simulators", "release", ["ci_tests"], ["ci", "warnings"]),
    Stage("unit tests and fuzzers, sanitized", "asan", ["unit_tests", "fuzzers"],
          ["unit", "unit_as_root", "fuzz", "warnings"], builds_early=True),
]

FULL = CI + [
    Stage("unit tests, optimised", "release", ["unit_tests"], ["unit", "unit_as_root"]),
    Stage("simulators, sanitized", "asan", ["simulator_tests"], ["simulator"]),
    Stage("long suites", "release", ["all", "full_tests"], ["full"], is_long=True),
]
