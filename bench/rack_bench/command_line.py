"""Measures file systems on six servers and four clients, whose links are the limit.

Targets take turns within each round, and the table shows medians. Measuring needs root.

  bench/rack --install
  bench/rack --targets cairn --only write,read --rounds 1
  bench/rack --targets cairn --only repair --servers 12
  bench/rack --targets cairn,ceph --only coding
  bench/rack --sweep --links 100 --mounts 4,16 --sizes 1M
  bench/rack --up --mbit 50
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
from collections.abc import Generator, Iterator

from comparison import packages
from comparison.command_line import STOP_SIGNALS, names_from
from comparison.processes import Failure

from . import coding, interactive, sweep
from .ceph import Ceph
from .coded_target import CodedCairn, CodedTarget
from .copying import COPYING
from .disks import SlowDisks
from .hosts import SERVER_COUNT, Rack
from .ingest import ingest
from .targets import TARGETS, Cairn, Target
from .tree_copy import PACKAGES as COPY_PACKAGES
from .tree_copy import tree_copy
from .workloads import WORKLOADS, Bench, Row

PACKAGES = ("e2fsprogs", "iproute2", "util-linux")
DELAY_PACKAGES = ("vde-switch", "vde-wirefilter")
QUICK_SCALE = 0.05
DEFAULT_MBIT = 200
CAIRN_WORKLOADS = {**COPYING, "copy": tree_copy}  # Each starts a cluster of its own.
ALL_WORKLOADS: dict[str, object] = {**WORKLOADS, **CAIRN_WORKLOADS, "ingest": ingest,
                                    "coding": coding}
CODED_TARGETS: dict[str, type[CodedTarget]] = {"cairn": CodedCairn, "ceph": Ceph}
ALL_TARGETS: dict[str, type[Target]] = {**TARGETS, "ceph": Ceph}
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
    parser.add_argument("--targets", type=functools.partial(names_from, ALL_TARGETS),
                        help="cairn,moosefs by default, and cairn with --sweep or --up; "
                             "ceph runs only the workload coding")
    parser.add_argument("--only", type=functools.partial(names_from, ALL_WORKLOADS),
                        default="all", metavar="WORKLOADS")
    parser.add_argument("--servers", type=int, choices=range(SERVER_COUNT, 25), metavar="COUNT",
                        default=SERVER_COUNT, help=f"for {', '.join(COPYING)}, ingest and --up")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mbit", type=int, default=DEFAULT_MBIT, help="the speed of each link")
    parser.add_argument("--fixed-sizes", action="store_true",
                        help="do not scale the amounts of data with --mbit")
    parser.add_argument("--source", type=pathlib.Path, default="/usr/share", metavar="DIRECTORY",
                        help="the tree that the workload ingest copies (%(default)s)")
    parser.add_argument("--delay", type=int, default=0, metavar="MS",
                        help="delay each packet between clients and servers, in both directions")
    parser.add_argument("--quick", action="store_true", help="only show that everything runs")
    parser.add_argument("--install", action="store_true", help="install missing Debian packages")
    parser.add_argument("--json", type=pathlib.Path, help="save every single figure there")
    parser.add_argument("--logs", type=pathlib.Path, metavar="DIRECTORY",
                        help="keep the logs of servers and mounts there")
    modes = parser.add_mutually_exclusive_group()
    modes.add_argument("--sweep", action="store_true",
                       help="check copies over a range of links, mounts and file sizes")
    modes.add_argument("--up", action="store_true",
                       help="start Cairn, print how to reach it, and wait until terminated")
    sweep.add_options(parser)
    return parser


def make_bench(options: argparse.Namespace, target: Target, disks: SlowDisks | None) -> Bench:
    return Bench(target, QUICK_SCALE if options.quick else 1, disks,
                 1 if options.fixed_sizes else options.mbit / DEFAULT_MBIT)


def measure(options: argparse.Namespace, name: str, workloads: list[str]) -> Rows:
    with Rack(options.mbit, options.delay, logs=options.logs) as rack:
        rack.connect()
        disks = SlowDisks(rack) if "disks" in workloads else None
        target = TARGETS[name](rack, options.bin.resolve())
        target.start()
        bench = make_bench(options, target, disks)
        for workload in workloads:
            yield from WORKLOADS[workload](bench)


@contextlib.contextmanager
def unstarted_cairn(options: argparse.Namespace) -> Iterator[Cairn]:
    with Rack(options.mbit, options.delay, options.servers, logs=options.logs) as rack:
        rack.connect()
        yield Cairn(rack, options.bin.resolve())


def measure_ingest(options: argparse.Namespace) -> Rows:
    with unstarted_cairn(options) as cairn:
        yield from ingest(cairn, options.source.resolve(strict=True))


def measure_copying(options: argparse.Namespace, workload: str) -> Rows:
    with unstarted_cairn(options) as cairn:
        yield from CAIRN_WORKLOADS[workload](cairn, QUICK_SCALE if options.quick else 1)


def measure_coding(options: argparse.Namespace, name: str, part: coding.Part) -> Rows:
    with Rack(options.mbit, options.delay, coding.SERVER_COUNT, logs=options.logs) as rack:
        rack.connect()
        target = CODED_TARGETS[name](rack, options.bin.resolve())
        target.start()
        yield from part(target, make_bench(options, target, None))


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
    needed = [*PACKAGES, *(each for name in options.targets for each in ALL_TARGETS[name].packages)]
    if options.delay:
        needed += DELAY_PACKAGES
    if "copy" in options.only and not (options.sweep or options.up):
        needed += COPY_PACKAGES
    if options.install:
        packages.install(needed)
    if missing := packages.missing(needed):
        raise Failure(f"{', '.join(missing)} must be installed: add --install")


def run_rounds(options: argparse.Namespace, figures: Figures) -> None:
    chosen = [name for name in WORKLOADS if name in options.only]
    racks = ([name for name in chosen if name != "disks"], ["disks"] if "disks" in chosen else [])
    for target in options.targets * options.rounds:
        runs = [measure(options, target, workloads) for workloads in racks
                if workloads and target in TARGETS]
        if target == "cairn":
            runs += [measure_copying(options, name) for name in CAIRN_WORKLOADS
                     if name in options.only]
            if "ingest" in options.only:
                runs.append(measure_ingest(options))
        if "coding" in options.only:
            runs += [measure_coding(options, target, part) for part in coding.PARTS.get(target, [])]
        for rows in runs:
            with contextlib.closing(rows):
                for row in rows:
                    print(f"{target:8} {row.what:56} {cell([row])}", file=sys.stderr, flush=True)
                    figures[row.what].setdefault(target, []).append(row)


def stop(received: int, _: object) -> None:
    for number in STOP_SIGNALS:  # A second signal must not interrupt the cleanup.
        signal.signal(number, signal.SIG_IGN)
    sys.exit(128 + received)


def main() -> int:
    parser = make_parser()
    options = parser.parse_args()
    if not options.targets:
        options.targets = ["cairn"] if options.sweep or options.up else list(TARGETS)
    if options.up and options.targets != ["cairn"]:
        parser.error("--up starts only Cairn")
    if "ceph" in options.targets and (options.sweep or "coding" not in options.only):
        parser.error("ceph runs only the workload coding")
    for number in STOP_SIGNALS:
        signal.signal(number, stop)
    figures: Figures = collections.defaultdict(dict)
    try:
        prepare(options)
        if options.sweep:
            return 0 if sweep.run_sweep(options) else 1
        if options.up:
            with unstarted_cairn(options) as cairn:
                interactive.serve(cairn)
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
