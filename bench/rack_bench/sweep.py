"""The sweep over link speeds, numbers of mounts and file sizes: its options, racks and output."""

import argparse
import contextlib
import dataclasses
import itertools
import json
import re
from collections.abc import Generator

from .hosts import MIB, Rack
from .sweep_cell import Cell, CellRun, Outcome
from .targets import TARGETS
from .traffic import PayloadCounter

UNITS = {"M": MIB, "K": 1024, "": 1}
# What was buffered before a drop drains twenty times as long, so only these run by default.
SAMPLE_DROPS = (Cell(10, 4, MIB, True), Cell(100, 1, MIB, True), Cell(100, 16, 16 << 10, True),
                Cell(400, 4, 64 * MIB, True))
COLUMNS = {"MiB": ".1f", "sync_s": ".1f", "payload": ".3f", "wire": ".3f", "servers": ".3f",
           "fair": ".0%", "busy": ".0%", "total": ".0%"}


def numbers(text: str) -> list[int]:
    matches = [re.fullmatch(r"([1-9]\d*)([KM]?)", word) for word in text.split(",")]
    if not all(matches):
        raise argparse.ArgumentTypeError(f"invalid list '{text}' (examples: 1,4 or 16K,1M)")
    return sorted({int(match[1]) * UNITS[match[2]] for match in matches if match})


def add_options(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("options of --sweep").add_argument
    add("--links", type=numbers, default="10,100,400", help="in Mbit/s (%(default)s)")
    add("--mounts", type=numbers, default="1,4,16", help="numbers of mounts (%(default)s)")
    add("--sizes", type=numbers, default="16K,1M,64M", help="file sizes (%(default)s)")
    add("--drop", choices=("none", "sample", "all", "only"), default="sample",
        help="which cells are repeated with a link that drops to a twentieth (%(default)s)")
    add("--seconds", type=float, default=10, help="how long each mount writes (%(default)s)")
    add("--sync-timeout", type=float, default=180, metavar="SECONDS",
        help="a cell fails if its sync takes longer (%(default)s)")


def choose_cells(options: argparse.Namespace, mbit: int) -> list[Cell]:
    steady = [Cell(mbit, mounts, size, False)
              for mounts, size in itertools.product(options.mounts, options.sizes)]
    drops = [dataclasses.replace(cell, drop=True) for cell in steady]
    return {"none": steady, "sample": steady + [cell for cell in drops if cell in SAMPLE_DROPS],
            "all": steady + drops, "only": drops}[options.drop]


def run_cells(options: argparse.Namespace, name: str, mbit: int) -> Generator[Outcome, None, None]:
    """The cells share a rack, until one leaves it in a state that would affect the next."""
    cells = choose_cells(options, mbit)
    while cells:
        with Rack(mbit, options.delay, clients=max(options.mounts), logs=options.logs) as rack:
            rack.connect()
            counter = PayloadCounter(rack)
            target = TARGETS[name](rack, options.bin.resolve())
            target.start()
            while cells:
                cell_run = CellRun(target, counter, cells.pop(0))
                outcome = cell_run.run(options.seconds, options.sync_timeout)
                yield outcome
                if not outcome.leaves_cluster_healthy():
                    break


def print_line(columns: list[object], result: str) -> None:
    print(*(f"{column:>7}" for column in columns), "", result, flush=True)


def print_outcome(name: str, outcome: Outcome) -> None:
    cell, failed = outcome.cell, outcome.failed_checks()
    size = next(f"{cell.file_bytes // factor}{unit}" for unit, factor in UNITS.items()
                if cell.file_bytes % factor == 0)
    figures = [format(outcome.figures[column], style) if column in outcome.figures else "-"
               for column, style in COLUMNS.items()]
    result = [f"FAILED({','.join(failed)})" if failed else "ok",
              *(f"{code}={count}" for code, count in outcome.events.items()), outcome.error]
    print_line([outcome.began, name, cell.mbit, cell.mounts, size,
                "drop" if cell.drop else "steady", *figures], " ".join(result).strip())


def run_sweep(options: argparse.Namespace) -> bool:
    """Returns whether every cell has passed."""
    print_line(["began   ", "target", "Mbit/s", "mounts", "files", "link", *COLUMNS], "result")
    records = []
    for name, mbit in itertools.product(options.targets, options.links):
        with contextlib.closing(run_cells(options, name, mbit)) as outcomes:
            for outcome in outcomes:
                print_outcome(name, outcome)
                records.append({"target": name, "failed": outcome.failed_checks(),
                                **dataclasses.asdict(outcome)})
                if options.json:
                    options.json.write_text(json.dumps(records, indent=1))
    failed = sum(bool(record["failed"]) for record in records)
    print(f"{len(records) - failed} passed, {failed} failed")
    return failed == 0
