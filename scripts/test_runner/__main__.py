"""The command line of scripts/test.sh, and the order of a run."""

import argparse
import contextlib
import os
import pathlib
import subprocess
import sys
import textwrap

from test_runner import tiers
from test_runner.build_tree import BuildError, BuildTree
from test_runner.phases import Phases
from test_runner.privileges import root_available
from test_runner.record import Record
from test_runner.run import LINT, Choice, Run


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/test.sh", allow_abbrev=False,
        description="Installs what is missing, builds, and runs the tests of the ci tier. They "
                    "need root or sudo.")
    tier = parser.add_mutually_exclusive_group()
    tier.add_argument("--unit", action="store_true",
                      help="run only the unit tests that need neither root nor /dev/fuse")
    tier.add_argument("--full", action="store_true",
                      help="run every suite that has not yet passed on these sources")
    parser.add_argument("names", nargs="*", metavar="NAME",
                        help="run only the suites whose names contain one of these words")
    full = parser.add_argument_group("with --full")
    full.add_argument("--minutes", type=float, metavar="N",
                      help="start no long suite after N minutes; the next run goes on from there")
    full.add_argument("--again", action="store_true", help="also run the suites that have passed")
    full.add_argument("--status", action="store_true",
                      help="run nothing; list the suites that have not passed, and fail if any")
    arguments = parser.parse_args()
    if not arguments.full and (arguments.minutes is not None or arguments.again
                               or arguments.status):
        parser.error("--minutes, --again and --status need --full")
    return arguments


def stages_of(arguments: argparse.Namespace) -> list[tiers.Stage]:
    return tiers.UNIT if arguments.unit else tiers.FULL if arguments.full else tiers.CI


def configure(arguments: argparse.Namespace, run: Run) -> list[str]:
    """Configures the build trees of the tier, and returns all its suites."""
    stages = stages_of(arguments)
    for preset in dict.fromkeys(stage.preset for stage in stages):
        BuildTree(preset).configure()
    suites = [suite for stage in stages for suite in run.suites(stage)]
    suites += [] if arguments.unit else [LINT]
    for word in arguments.names:
        if not any(word in suite for suite in suites):
            raise BuildError(f"no suite of this tier has '{word}' in its name")
    return list(dict.fromkeys(suites))


def report_missing(suites: list[str], record: Record) -> bool:
    """Returns whether all of them have passed."""
    missing = [suite for suite in suites if not record.has_passed(suite)]
    if not missing:
        print(f"== all {len(suites)} suites have passed on these sources")
        return True
    print(f"== {len(missing)} of {len(suites)} suites have not passed on these sources")
    print(textwrap.fill(" ".join(missing), 100, break_on_hyphens=False))
    return False


def run_tier(arguments: argparse.Namespace, run: Run, record: Record, phases: Phases) -> bool:
    with phases.timed("install"):
        tier = ["--unit"] if arguments.unit else ["--full"] if arguments.full else []
        if subprocess.run(["scripts/install_packages.sh", *tier]).returncode != 0:
            raise BuildError("the packages could not be installed")
    with phases.timed("configure"):
        suites = configure(arguments, run)
    try:
        if not arguments.unit:
            run.run_lint()
        run.run_stages(stages_of(arguments))
    finally:
        for suite, result in run.failures().items():
            print(f"== failed: {suite} ({result.verdict})", *result.causes(), sep="\n")
        print(phases.table())
        if arguments.full:
            report_missing(suites, record)
    print(run.closing_line())
    return not run.failures()


def main() -> int:
    arguments = parse_arguments()
    phases = Phases(float(os.environ.pop("CAIRN_SECONDS_BEFORE", 0)))
    record = Record(pathlib.Path.cwd())
    seconds = float("inf") if arguments.minutes is None else arguments.minutes * 60
    choice = Choice(arguments.names, arguments.full and not arguments.again, seconds)
    run = Run(choice, record, phases)
    try:
        if arguments.status:
            return 0 if report_missing(configure(arguments, run), record) else 1
        with contextlib.nullcontext() if arguments.unit else root_available():
            return 0 if run_tier(arguments, run, record, phases) else 1
    except BuildError as error:
        print(f"scripts/test.sh: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
