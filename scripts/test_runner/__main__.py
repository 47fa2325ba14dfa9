"""The command line of scripts/test.sh, and the order of a run."""

import argparse
import contextlib
import os
import signal
import subprocess
import sys
import textwrap

from test_runner import tiers
from test_runner.build_tree import BuildError
from test_runner.phases import Phases
from test_runner.privileges import root_available
from test_runner.run import Choice, Run

PACKAGE_OPTIONS: dict[str, list[str]] = {
    "unit": ["--unit"], "ci": [], "full": ["--full"], "nightly": ["--full"]}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/test.sh", allow_abbrev=False,
        description="Installs what is missing, builds, and runs the tests of the ci tier. They "
                    "need root or sudo.")
    tier = parser.add_mutually_exclusive_group()
    tier.add_argument("--unit", dest="tier", action="store_const", const="unit", default="ci",
                      help="run only the unit tests that need neither root nor /dev/fuse")
    tier.add_argument("--full", dest="tier", action="store_const", const="full",
                      help="add the long suites and a sanitized cluster; skip those that have "
                           "passed on the same inputs")
    tier.add_argument("--nightly", dest="tier", action="store_const", const="nightly",
                      help="like --full, and add the long seed runs and the measurements")
    parser.add_argument("names", nargs="*", metavar="NAME",
                        help="run only the suites whose names contain one of these words")
    full = parser.add_argument_group("with --full or --nightly")
    full.add_argument("--minutes", type=float, metavar="N",
                      help="start no long suite after N minutes; the next run goes on from there")
    full.add_argument("--again", action="store_true", help="also run the suites that have passed")
    full.add_argument("--status", action="store_true",
                      help="run nothing; list the suites that have not passed, and fail if any")
    arguments = parser.parse_args()
    arguments.resumes = arguments.tier in ("full", "nightly")
    if not arguments.resumes and (arguments.minutes is not None or arguments.again
                                  or arguments.status):
        parser.error("--minutes, --again and --status need --full or --nightly")
    return arguments


def report_missing(run: Run) -> bool:
    """Returns whether all suites of the tier have passed."""
    missing = run.missing()
    if not missing:
        print(f"== all {len(run.names())} suites have passed on these sources")
        return True
    print(f"== {len(missing)} of {len(run.names())} suites have not passed on these sources")
    print(textwrap.fill(" ".join(missing), 100, break_on_hyphens=False))
    return False


def run_tier(arguments: argparse.Namespace, run: Run, phases: Phases) -> bool:
    with phases.timed("install"):
        if subprocess.call(["scripts/install_packages.sh", *PACKAGE_OPTIONS[arguments.tier]]) != 0:
            raise BuildError("the packages could not be installed")
    with phases.timed("configure"):
        run.configure()
    try:
        run.execute()
    finally:
        failures = {name: result for name, result in run.results.items() if result.has_failed}
        for name, result in failures.items():
            print(f"== failed: {name} ({result.verdict})", *result.causes(), sep="\n")
        print(phases.table())
        if arguments.resumes:
            report_missing(run)
    verdicts = [result.verdict for result in run.results.values()]
    skipped = f", {verdicts.count('Skipped')} skipped" if "Skipped" in verdicts else ""
    print(f"{verdicts.count('Passed')} passed, {len(failures)} failed{skipped}")
    return not failures


def main() -> int:
    arguments = parse_arguments()
    phases = Phases(float(os.environ.pop("CAIRN_SECONDS_BEFORE", 0)))
    is_unit = arguments.tier == "unit"
    seconds = float("inf") if arguments.minutes is None else arguments.minutes * 60
    run = Run(Choice(tiers.STAGES[arguments.tier], has_lint=not is_unit, words=arguments.names,
                     skips_passed=arguments.resumes and not arguments.again, seconds=seconds),
              phases)
    for number in (signal.SIGHUP, signal.SIGTERM):
        if signal.getsignal(number) == signal.SIG_DFL:
            signal.signal(number, signal.default_int_handler)
    try:
        if arguments.status:
            run.configure()
            return 0 if report_missing(run) else 1
        with contextlib.nullcontext() if is_unit else root_available():
            return 0 if run_tier(arguments, run, phases) else 1
    except BuildError as error:
        print(f"scripts/test.sh: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
