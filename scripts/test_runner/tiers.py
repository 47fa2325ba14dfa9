"""What each tier builds and runs. The CMake files give the tests their labels."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Stage:
    """A build, and the tests that it makes possible. Later builds run beside these tests."""

    title: str
    preset: str
    targets: list[str]
    labels: list[str]
    needs_root: bool = True
    # A time limit applies only to long stages.
    is_long: bool = False


UNIT = [Stage("unit tests", "release", ["unit_tests"], ["unit"], needs_root=False)]

# The suites that wait most come first, while builds remain to use the idle time.
CI = [
    Stage("programs", "release", ["ci_tests"], ["ci"]),
    Stage("unit tests", "release", ["unit_tests"], ["unit", "unit_as_root"]),
    Stage("simulators", "release", ["simulator_tests"], ["simulator"]),
    Stage("warnings", "release", ["ci_tests", "unit_tests", "simulator_tests"], ["warnings"]),
    Stage("fuzzers", "asan", ["fuzzers"], ["fuzz", "warnings"]),
]

SANITIZED_CLUSTER = Stage("clusters, asan", "asan", ["programs"], ["sanitized_cluster"],
                          is_long=True)

# Some long suites run Ninja in build/release, so no later stage may have work left in that tree.
FULL = [*CI, Stage("long suites", "release", ["all"], ["full"], is_long=True), SANITIZED_CLUSTER]

# The measurements come last, when no build runs beside them.
NIGHTLY = [
    *CI,
    Stage("long suites", "release", ["all", "nightly_tests"], ["full"], is_long=True),
    SANITIZED_CLUSTER,
    Stage("unit tests, asan", "asan", ["unit_tests"], ["unit", "unit_as_root", "unit_warnings"],
          is_long=True),
    *(Stage(f"long clusters, {preset}", preset, ["programs"], ["sanitized_cluster_nightly"],
            is_long=True) for preset in ("asan", "tsan")),
    Stage("simulators, asan", "asan", ["simulator_tests"], ["sanitized_simulator"], is_long=True),
    # In the other presets, clang compiles the tests.
    Stage("unit tests, g++", "debug", ["unit_tests", "simulator_tests"], ["unit", "gcc_warnings"],
          is_long=True),
    Stage("nightly suites", "release", ["all", "nightly_tests"], ["nightly"], is_long=True),
]

STAGES = {"unit": UNIT, "ci": CI, "full": FULL, "nightly": NIGHTLY}
