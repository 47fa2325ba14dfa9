#!/usr/bin/env python3
"""Runs mount_bench and small_file_bench on two builds that take turns. For each figure it prints
the medians, and the mean ratio of the pairs with two standard errors. Above 1, AFTER is better.

  bench/compare_builds.py [--seconds 600] BEFORE_BIN_DIRECTORY AFTER_BIN_DIRECTORY
"""

import argparse
import importlib
import math
import os
import statistics
import time

Figures = dict[str, float]


def measure(build: str) -> Figures:
    os.environ["CAIRN_BIN"] = os.path.abspath(build)
    os.sync()
    figures: Figures = importlib.import_module("mount_bench").measure(3, 256, 300)
    figures.update(importlib.import_module("small_file_bench").measure(150, 4))
    return figures


def summary(logarithms: list[float]) -> str:
    error = 2 * statistics.stdev(logarithms) / math.sqrt(len(logarithms))
    return f"{math.exp(statistics.mean(logarithms)):6.3f} +- {error:.3f}"


def report(before: list[Figures], after: list[Figures]) -> None:
    print(f"{len(before)} rounds")
    rows = []
    for name in before[0]:
        old, new = [each[name] for each in before], [each[name] for each in after]
        if min(old + new) == 0:  # CPU time is counted in ticks, and this took none.
            continue
        sign = -1 if name.endswith(("_us", "_cpu_s")) else 1
        rows.append([sign * math.log(b / a) for a, b in zip(old, new)])
        print(f"{name:18}{statistics.median(old):10.1f}{statistics.median(new):10.1f} "
              f"{summary(rows[-1])}")
    print(f"{'all figures':38} {summary([statistics.mean(pair) for pair in zip(*rows)])}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=600, help="no round starts after this time")
    parser.add_argument("builds", nargs=2)
    arguments = parser.parse_args()
    end = time.monotonic() + arguments.seconds
    results: list[list[Figures]] = [[], []]
    while (number := len(results[0])) < 2 or time.monotonic() < end:
        for side in (number % 2, 1 - number % 2):
            results[side].append(measure(arguments.builds[side]))
    report(*results)


if __name__ == "__main__":
    main()
