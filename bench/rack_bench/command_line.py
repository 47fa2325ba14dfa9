"""Measures file systems on six servers and four clients, whose links are the limit.

Targets take turns within each round, and the table shows medians. Measuring needs root.

  bench/rack --install
  bench/rack --targets cairn --only write,read --rounds 1
  bench/rack --targets cairn --only repair --servers 12
"""

import argparse
import collections
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import signal
import statistics
import sys
from collections.abc import Generator

from comparison import packages
from comparison.command_line import STOP_SIGNALS, names_from
from comparison.processes import Failure

from .copying import COPYING
from .disks import SlowDisks
from .hosts import SERVER_COUNT, Rack
from .targets import TARGETS, Cairn
from .workloads import WORKLOADS, Bench, Row

PACKAGES = ("e2fsprogs", "iproute2", "util-linux")
DELAY_PACKAGES = ("vde-wirefilter", "vdeplug")
QUICK_SCALE = 0.05
ALL_WORKLOADS: dict[str, object] = {**WORKLOADS, **COPYING}
# By what was measured, and then by target.
Figures = dict[str, dict[str, list[Row]]]
Rows = Generator[Row, None, None]


def make_parser() -> argparse.ArgumentParser:
    workloads = "".join(f"\n  {name:12}{each.__doc__}" for name, each in ALL_WORKLOADS.items())
    parser = argparse.ArgumentParser(prog="bench/rack", description=__doc__,
                                     epilog="workloads:" + workloads,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=pathlib.Path, default="build/release/bin",
                        help="the directory of Cairn's programs")
    parser.add_argument("--targets", type=functools.partial(names_from, TARGETS), default="all")
    parser.add_argument("--only", type=functools.partial(names_from, ALL_WORKLOADS),
                        default="all", metavar="WORKLOADS")
    parser.add_argument("--servers", type=int, choices=range(SERVER_COUNT, 25), metavar="COUNT",
                        default=SERVER_COUNT, help=f"of the workloads {', '.join(COPYING)}")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mbit", type=int, default=200, help="the speed of each link")
    parser.add_argument("--delay", type=int, default=0, metavar="MS",
                        help="delay each packet between clients and servers, in both directions")
    parser.add_argument("--quick", action="store_true", help="only show that everything runs")
    parser.add_argument("--install", action="store_true", help="install missing Debian packages")
    parser.add_argument("--json", type=pathlib.Path, help="save every single figure there")
    return parser


def measure(options: argparse.Namespace, name: str, workloads: list[str]) -> Rows:
    with Rack(options.mbit, options.delay) as rack:
        rack.connect()
        disks = SlowDisks(rack) if "disks" in workloads else None
        target = TARGETS[name](rack, options.bin.resolve())
        target.start()
        bench = Bench(target, QUICK_SCALE if options.quick else 1, disks)
        for workload in workloads:
            yield from WORKLOADS[workload](bench)


def measure_copying(options: argparse.Namespace, workload: str) -> Rows:
    with Rack(options.mbit, options.delay, options.servers) as rack:
        rack.connect()
        cairn = Cairn(rack, options.bin.resolve())
        yield from COPYING[workload](cairn, QUICK_SCALE if options.quick else 1)


def cell(rows: list[Row]) -> str:
    if not rows:
        return ""
    figure = f"{statistics.median(row.figure for row in rows):,.1f}"
    shares = [row.figure / row.limit for row in rows if row.limit]
    return f"{figure} ({statistics.median(shares) * 100:.0f} %)" if shares else figure


def table(figures: Figures, targets: list[str]) -> str:
    lines = ["| workload | " + " | ".join(targets) + " |", "|---|" + "--:|" * len(targets)]
    for what, by_target in figures.items():
        cells = [cell(by_target.get(target, [])) for target in targets]
        lines.append(f"| {what} | " + " | ".join(cells) + " |")
    return "\n".join(lines)


def prepare(options: argparse.Namespace) -> None:
    if os.geteuid() != 0:
        raise Failure("measuring needs root")
    if "cairn" in options.targets and not (options.bin / "cairn").is_file():
        raise Failure(f"{options.bin} has no program `cairn`: build it, or give --bin")
    needed = [*PACKAGES, *(each for name in options.targets for each in TARGETS[name].packages)]
    if options.delay:
        needed += DELAY_PACKAGES
    if options.install:
        packages.install(needed)
    if missing := packages.missing(needed):
        raise Failure(f"{', '.join(missing)} must be installed: add --install")


def run_rounds(options: argparse.Namespace, figures: Figures) -> None:
    chosen = [name for name in WORKLOADS if name in options.only]
    racks = ([name for name in chosen if name != "disks"], ["disks"] if "disks" in chosen else [])
    for target in options.targets * options.rounds:
        runs = [measure(options, target, workloads) for workloads in filter(None, racks)]
        if target == "cairn":
            runs += [measure_copying(options, name) for name in COPYING if name in options.only]
        for rows in runs:
            with contextlib.closing(rows):
                for row in rows:
                    print(f"{target:8} {row.what:56} {cell([row])}", file=sys.stderr, flush=True)
                    figures[row.what].setdefault(target, []).append(row)


def main() -> int:
    options = make_parser().parse_args()
    for number in STOP_SIGNALS:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    figures: Figures = collections.defaultdict(dict)
    try:
        prepare(options)
        run_rounds(options, figures)
    except (Failure, OSError) as error:
        print(f"bench/rack: {error}", file=sys.stderr)
        return 1
    finally:
        if figures:
            print(table(figures, options.targets))
        if figures and options.json:
            options.json.write_text(json.dumps(figures, indent=1, default=dataclasses.asdict))
    return 0
