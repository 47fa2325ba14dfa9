"""Runs the same workloads on Cairn, on its peers and on libfuse's pass-through of a directory.

Targets take turns within each round, and the table shows medians. Measuring needs root.

  bench/compare --install --write docs/performance.md
  bench/compare --targets cairn,fuse --only small --rounds 1 --json small.json
  bench/compare --rounds 0 --load small.json --load tree.json
"""

import argparse
import functools
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Collection

from . import file_systems, packages, sandbox, table, workloads
from .processes import Failure
from .results import Results, load
from .source_tree import write_archive
from .turn import Turn, take_turn

QUICK_SCALE = 0.02
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def names_from(known: Collection[str], text: str) -> list[str]:
    names = list(known) if text == "all" else list(dict.fromkeys(text.split(",")))
    for name in names:
        if name not in known:
            raise argparse.ArgumentTypeError(f"'{name}' is none of all, {', '.join(known)}")
    return names


def make_parser() -> argparse.ArgumentParser:
    groups = "".join(f"\n  {name:8}{group.__doc__}" for name, group in workloads.GROUPS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog="groups:" + groups,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add, path = parser.add_argument, pathlib.Path
    add("--targets", type=functools.partial(names_from, file_systems.NAMES), metavar="A,B",
        help=f"of {', '.join(file_systems.NAMES)} (default: all but cairn-dirsync, and "
        "cairn-before only with --before)")
    add("--only", type=functools.partial(names_from, workloads.GROUPS), metavar="GROUP,GROUP",
        default=workloads.DEFAULT_GROUPS,
        help=f"these groups, or all (default: {','.join(workloads.DEFAULT_GROUPS)})")
    add("--bin", type=path, default=path(__file__).resolve().parents[2] / "build/release/bin",
        metavar="DIR", help="Cairn's programs (default: build/release/bin)")
    add("--before", type=path, metavar="DIR", help="the programs of cairn-before")
    add("--rounds", type=int, help="0 measures nothing and reports --load (default: 3)")
    add("--scale", type=float, help="multiplies counts and sizes (default: 1, or that of --load)")
    add("--quick", action="store_true", help=f"a trial: one round at scale {QUICK_SCALE}")
    add("--directory", type=path, default=path("/var/tmp"), metavar="DIR",
        help="where the targets keep their data meanwhile (default: /var/tmp)")
    add("--turn-seconds", type=float, default=1800, metavar="N",
        help="the deadline of one target in one round (default: 1800)")
    add("--install", action="store_true", help="installs missing Debian packages first")
    add("--json", type=path, metavar="FILE", help="saves the raw figures after every turn")
    add("--load", type=path, action="append", default=[], metavar="FILE",
        help="merges saved figures as further rounds; may be repeated")
    add("--write", type=path, metavar="PAGE",
        help=f"replaces what stands between the lines {table.BEGIN} and {table.END}")
    return parser


def parse(words: list[str]) -> argparse.Namespace:
    parser = make_parser()
    options = parser.parse_args(words)
    if options.targets is None:
        left_out = ["cairn-dirsync"] + ([] if options.before else ["cairn-before"])
        options.targets = [name for name in file_systems.NAMES if name not in left_out]
    if "cairn-before" in options.targets and not options.before:
        parser.error("the target cairn-before needs --before DIR")
    if options.rounds is None:
        options.rounds = 1 if options.quick else 3
    if options.scale is None and options.quick:
        options.scale = QUICK_SCALE
    if options.rounds < 0 or options.scale is not None and not 0 < options.scale <= 1000:
        parser.error("--rounds is at least 0, and --scale is above 0 and at most 1000")
    return options


def programs_of(options: argparse.Namespace, target: str) -> pathlib.Path:
    return pathlib.Path(options.before if target == "cairn-before" else options.bin).resolve()


def packages_for(options: argparse.Namespace) -> list[str]:
    lists = [sandbox.PACKAGES, *map(file_systems.packages_of, options.targets),
             *(workloads.PACKAGES.get(group, ()) for group in options.only)]
    return [package for each in lists for package in each]


def check_machine(options: argparse.Namespace) -> None:
    for target in options.targets:
        programs = programs_of(options, target)
        if target in file_systems.CAIRN_OPTIONS and not (programs / "cairn").is_file():
            raise Failure(f"{target}: there is no program cairn in {programs}")
    if missing := packages.missing(packages_for(options)):
        raise Failure(f"packages are missing, which --install adds: {' '.join(missing)}")


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def measure_target(options: argparse.Namespace, target: str, archive: pathlib.Path,
                   results: Results) -> str:
    """Adds one turn to the results. Returns the reason if it failed."""
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="", dir=archive.parent) as root:
        turn = Turn(target, options.only, results.scale, root, str(programs_of(options, target)),
                    str(archive))
        figures, failure = take_turn(turn, options.turn_seconds)
    for row, value in figures.items():
        results.add(target, row, value)
    values = "".join(f" {row}={table.number(value)}" for row, value in figures.items())
    say(f"  ended after {time.monotonic() - started:.0f} s:{values} {failure}".rstrip())
    return failure


def measure(options: argparse.Namespace, results: Results) -> list[str]:
    """Returns a line for each turn that failed. The other turns go on."""
    failures = []
    with tempfile.TemporaryDirectory(prefix="compare-", dir=options.directory.resolve()) as work:
        archive = pathlib.Path(work, "source.tar")
        if "tree" in options.only or "user" in options.only:
            write_archive(archive, workloads.scaled(workloads.TREE_FILES, results.scale))
        for number in range(1, options.rounds + 1):
            # Every other round runs backwards, so that no target always follows the same one.
            for target in options.targets[::1 if number % 2 else -1]:
                say(f"round {number} of {options.rounds}: {target}")
                if failure := measure_target(options, target, archive, results):
                    failures.append(f"{target}, round {number}: {failure}")
                if options.json:
                    results.save(options.json)
    return failures


def compare(options: argparse.Namespace) -> int:
    saved = [load(path) for path in options.load]
    results = Results(options.scale or (saved[0].scale if saved else 1.0))
    for each in saved:
        results.merge(each)
    if options.write:
        table.replace_table(options.write.read_text("utf-8"), "")  # A bad page fails early.
    if (options.install or options.rounds) and os.geteuid() != 0:
        raise Failure("installing and measuring need root")
    if options.install:
        packages.install(packages_for(options))
    failures = []
    if options.rounds:
        check_machine(options)
        failures = measure(options, results)
    elif options.json:
        results.save(options.json)
    if results.figures:
        text = table.render(results)
        print(text, end="", flush=True)
        if options.write:
            page = table.replace_table(options.write.read_text("utf-8"), text)
            options.write.write_text(page, "utf-8")
    for failure in failures:
        say(f"compare: {failure}")
    return 1 if failures else 0


def stop(number: int, _frame: object) -> None:
    """Unwinds through all cleanup, which further signals do not interrupt."""
    for each in STOP_SIGNALS:
        signal.signal(each, signal.SIG_IGN)
    sys.exit(128 + number)


def main() -> int:
    options = parse(sys.argv[1:])
    for number in STOP_SIGNALS:
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # See nohup(1).
            signal.signal(number, stop)
    try:
        return compare(options)
    except (Failure, OSError, subprocess.SubprocessError) as error:
        say(f"compare: {error}")
        return 1
