#!/usr/bin/env python3
"""Creates and removes small files in the everyday cases of decision 0044, in interleaved rounds.
Each rate is told as a share of root's alone in a small directory, in the same round. In the large
directory, the removals pick their files out of all others. Its `rm -rf` is measured at the end.

  bench/names_bench.py [--files 10000] [--large 100000] [--rounds 5]
"""

import argparse
import os
import pathlib
import statistics
import sys
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/cluster"))
from harness import Cluster, cluster, run  # noqa: E402
from name_cases import Place, mounts_by_kind  # noqa: E402

Rates = dict[tuple[str, str], float]


def rate(action: Callable[[list[str]], None], names: list[str]) -> float:
    began = time.perf_counter()
    action(names)
    return len(names) / (time.perf_counter() - began)


def take_away(made: Cluster, place: Place) -> None:
    """Another mount looks into the directory, so each measurement begins without a delegation."""
    (made.mounts[1] / "work" / place.directory.name / "absent").exists()


def seconds_to_remove(made: Cluster, place: Place) -> float:
    take_away(made, place)
    began = time.perf_counter()
    run("rm", "-rf", place.directory)
    return time.perf_counter() - began


def measure(made: Cluster, places: dict[str, Place], names: list[str]) -> Rates:
    rates: Rates = {}
    for case, place in places.items():
        take_away(made, place)
        rates[case, "create"] = rate(place.create, names)
        take_away(made, place)
        if case == "listed":
            for entry in os.scandir(made.mounts[1] / "work" / place.directory.name):
                entry.stat()
        rates[case, "remove"] = rate(place.remove, names)
    return rates


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--files", type=int, default=10_000)
    parser.add_argument("--large", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=5)
    words = parser.parse_args()
    with cluster(mounts=2) as made:
        makers = mounts_by_kind(made)
        large = makers["root"]("large")
        large.create([f"old{number}" for number in range(words.large)])
        rounds = []
        for turn in range(words.rounds):
            places = {kind: make(f"{kind}{turn}") for kind, make in makers.items()}
            places |= {"listed": makers["root"](f"listed{turn}"), "large": large}
            rounds.append(measure(made, places, [f"{turn}-{n}" for n in range(words.files)]))
        small = [makers["root"](f"small{number}") for number in range(3)]
        for place in small:
            place.create([str(number) for number in range(words.files)])
        whole = [words.files / seconds_to_remove(made, place) for place in small[:2]]
        whole_large = words.large / seconds_to_remove(made, large)
        whole.append(words.files / seconds_to_remove(made, small[2]))
    print(f"{'case':10}{'call':8}{'per second':>12}{'of root':>9}  each round")
    for case, call in rounds[0]:
        shares = [rates[case, call] / rates["root", call] for rates in rounds]
        median = statistics.median(rates[case, call] for rates in rounds)
        print(f"{case:10}{call:8}{median:12,.0f}{statistics.median(shares):9.0%} ",
              *(f"{share:.0%}" for share in shares))
    print(f"{'large':10}{'rm -rf':8}{whole_large:12,.0f}"
          f"{whole_large / statistics.median(whole):9.0%}")


if __name__ == "__main__":
    main()
