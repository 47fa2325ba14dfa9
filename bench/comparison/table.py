"""Turns results into a Markdown table, and puts that into a page."""

from .file_systems import NAMES
from .processes import Failure
from .results import Results
from .workloads import TREE_FILES, scaled

BEGIN = "<!-- table begin -->"
END = "<!-- table end -->"
ROWS = {
    "create": ("create 4 KiB files", "op/s"),
    "create_cpu": ("CPU of all processes per created 4 KiB file", "µs"),
    "rename": ("rename", "op/s"),
    "unlink": ("unlink", "op/s"),
    "mkdir": ("mkdir", "op/s"),
    "rmdir": ("rmdir", "op/s"),
    "take_turns": ("two mounts take turns creating files in one directory", "op/s"),
    "untar": ("untar {files:,} files", "s"),
    "remove": ("rm -rf", "s"),
    "git_commit": ("git init+add+commit", "s"),
    "git_status": ("git status", "s"),
    "grep": ("grep -r, warm", "s"),
    "import_warm": ("import pandas, warm, not as root", "s"),
    "make_warm": ("make with nothing to do, {files:,} sources, not as root", "s"),
    "stat_warm": ("stat, warm", "op/s"),
    "stat_cold": ("stat, cold", "op/s"),
    "list_cold": ("ls -l, cold", "entries/s"),
    "append_p50": ("append 4 KiB and fsync, median", "ms"),
    "append_p99": ("append 4 KiB and fsync, 99th percentile", "ms"),
    "sqlite": ("sqlite transactions", "op/s"),
    "random_write_synced": ("random 4 KiB write, fsync each", "op/s"),
    "random_write": ("random 4 KiB write, fsync at the end", "op/s"),
    "write": ("sequential write and fsync", "MiB/s"),
    "write_cpu": ("CPU of all processes per written GiB", "s"),
    "read_cold": ("sequential read, cold", "MiB/s"),
    "random_read": ("random 4 KiB read, cold", "op/s"),
    "random_read_8": ("random 4 KiB read, cold, 8 jobs", "op/s"),
}


def number(value: float | None) -> str:
    if value is None:
        return "-"
    digits = 0 if value >= 100 else 1 if value >= 10 else 2 if value >= 0.1 else 3
    return f"{value:,.{digits}f}"


def ratio(results: Results, row: str) -> float | None:
    """Above 1, Cairn is better than the pass-through, whether the row is a rate or a cost."""
    cairn, fuse = results.median("cairn", row), results.median("fuse", row)
    if not cairn or not fuse:
        return None
    return cairn / fuse if ROWS[row][1].endswith("/s") else fuse / cairn


def render(results: Results) -> str:
    targets = [name for name in NAMES if name in results.figures]
    lines = [["workload", "unit", *targets, "cairn vs fuse (above 1 is better)"],
             ["---", "---", *["---:"] * (len(targets) + 1)]]
    for row, (title, unit) in ROWS.items():
        medians = [results.median(target, row) for target in targets]
        if any(median is not None for median in medians):
            lines.append([title.format(files=scaled(TREE_FILES, results.scale)), unit,
                          *map(number, medians), number(ratio(results, row))])
    return "".join(f"| {' | '.join(cells)} |\n" for cells in lines)


def replace_table(page: str, table: str) -> str:
    lines = page.split("\n")
    if lines.count(BEGIN) != 1 or lines.count(END) != 1 or lines.index(BEGIN) > lines.index(END):
        raise Failure(f"the page needs one line {BEGIN} and, after it, one line {END}")
    # Without the empty lines, some renderers take the table for a part of the comments.
    return "\n".join([*lines[:lines.index(BEGIN) + 1], "", table, *lines[lines.index(END):]])
