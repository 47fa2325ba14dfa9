#!/usr/bin/env python3
"""Runs every case on a local file system and on a mount, and compares what each of them told.

  tests/posix/posix_test.py                    all cases, on a cluster and an ext4 made for it
  tests/posix/posix_test.py rename 'open.a*'   a family, or cases by pattern
  --mount DIR   on this directory of a mount   --local DIR   against this directory on ext4
  --list        names the cases                --transcript  prints what each case told
  --without PREFIX   leaves out the cases whose names begin so
Needs root: cases act as several users. README.md says how to add one.
"""

import argparse
import contextlib
import fnmatch
import importlib
import itertools
import os
import pathlib
import signal
import sys
import time

import differences
import places
import transcript
from cases import CASES

HERE = pathlib.Path(__file__).resolve().parent


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*")
    parser.add_argument("--mount", type=pathlib.Path)
    parser.add_argument("--local", type=pathlib.Path)
    parser.add_argument("--without", action="append", default=[], metavar="PREFIX")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--transcript", action="store_true")
    return parser.parse_args()


def wanted_cases(patterns):
    for path in sorted(HERE.glob("*_cases.py")):
        importlib.import_module(path.stem)
    return [case for case in CASES if not patterns or
            any(pattern == case.family or pattern == case.full_name or
                fnmatch.fnmatchcase(case.full_name, pattern) for pattern in patterns)]


class Run:
    def __init__(self, oracles, mount, show_transcripts):
        self.oracles = oracles
        self.mount = mount
        self.show_transcripts = show_transcripts
        self.known = differences.known_differences()

    def run_family(self, family, cases):
        """Returns how many failed."""
        started = time.monotonic()
        failed = sum(not self.run(case) for case in cases)
        print(f"{'FAIL' if failed else 'ok  '} {family}: {len(cases) - failed} of {len(cases)} "
              f"({time.monotonic() - started:.1f} s)", flush=True)
        return failed

    def run(self, case):
        local = transcript.record(case, self.oracles[case.oracle] / case.full_name)
        mount = transcript.record(case, self.mount / case.full_name)
        if self.show_transcripts:
            print(f"--- {case.full_name}", *mount, sep="\n")
        found = differences.compare(local, mount)
        verdict = differences.judge(case.full_name, found, self.known)
        if local[-1] != transcript.END:
            verdict = f"is broken: on {case.oracle}, {local[-1]}"
        if verdict:
            tell(case, verdict, found)
        return not verdict


def tell(case, verdict, found):
    print(f"FAIL {case.full_name} {verdict}")
    for what, local, mount in found:
        print(f"       {what}" if what else "       (another line)")
        print(f"           {case.oracle + ':':6} {local}\n           mount: {mount}")


def main():
    arguments = parse_arguments()
    cases = [case for case in wanted_cases(arguments.patterns)
             if not case.full_name.startswith(tuple(arguments.without))]
    if arguments.list:
        print(*[case.full_name for case in cases], sep="\n")
        return 0
    if os.geteuid() != 0:
        sys.exit("posix_test.py: must run as root, its cases act as several users")
    started = time.monotonic()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))  # leave nothing behind
    with contextlib.ExitStack() as stack:
        def enter(given, otherwise):
            return stack.enter_context(places.inside(given) if given else otherwise())
        oracles = {"ext4": enter(arguments.local, places.local_ext4),
                   "tmpfs": stack.enter_context(places.local_tmpfs())}
        run = Run(oracles, enter(arguments.mount, places.cairn_mount), arguments.transcript)
        failed = sum(run.run_family(family, list(members))
                     for family, members in itertools.groupby(cases, lambda case: case.family))
    print(f"{len(cases) - failed} passed, {failed} failed ({time.monotonic() - started:.0f} s)")
    return 1 if failed or not cases else 0


if __name__ == "__main__":
    sys.exit(main())
