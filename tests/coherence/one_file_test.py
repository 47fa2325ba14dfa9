"""A million random reads, writes, truncations, mappings, punches and copies on one file, each
compared with bytes in memory; two mounts take turns, and now and then write at the same time. What
differs is made small and printed.

  one_file_test.py [--runs N] [--steps N] [--seed S] [--seconds S] [--mounts 1|2] [--faults]
  one_file_test.py --without map_read map_write punch ...
  one_file_test.py --replay FILE [--on MOUNT MOUNT]
"""

import os
import random
import sys

from clusters import RangeCount, options, places, small_chunks
from hunt import Difference, compare, explore, play_isolated, replay
from one_file import RACE_RECORDS, Memory, OneFile
from steps import Step

MOST_BYTES = 5 << 19  # two and a half chunks
WEIGHTS = {"read": 20, "map_read": 15, "write": 20, "append": 4, "map_write": 15, "truncate": 5,
           "allocate": 2, "reserve": 2, "punch": 5, "zero": 4, "copy": 5, "size": 10, "reopen": 4,
           "fsync": 1, "forget": 3, "race": 4}


class Turns:
    """Chooses steps; a mount keeps its turn for a few of them."""

    def __init__(self, seed, mounts, calls):
        self._chance = random.Random(seed)
        self._mounts = mounts
        self._calls = list(calls)
        self._weights = [WEIGHTS[call] for call in self._calls]
        self._mount = 0

    def steps(self, count):
        steps = []
        while len(steps) < count:
            steps.append(self._next(len(steps)))
            if steps[-1].call == "race" and "write" in self._calls:
                steps += self._writes_after(steps[-1], len(steps))
        return steps[:count]

    def _writes_after(self, race: Step, tag: int) -> list[Step]:
        """The mounts still hold ranges. These writes fall into them or behind them."""
        offset, length, _ = race.arguments
        return [Step(self._chance.randrange(self._mounts), "root", "write",
                     [offset + self._chance.randrange(2 * RACE_RECORDS * length),
                      self._chance.randint(1, 2 * length), tag + number])
                for number in range(self._chance.randrange(6))]

    def _next(self, tag):
        if self._chance.random() < 0.3:
            self._mount = self._chance.randrange(self._mounts)
        call = self._chance.choices(self._calls, self._weights)[0]
        return Step(self._mount, "root", call, self._arguments(call, tag))

    def _arguments(self, call, tag):
        offset, length = self._range()
        if call == "append":
            return [length // 8, tag]
        if call == "race":
            return [offset, max(1, length // 4), tag]
        if call in ("write", "map_write"):
            return [offset, length, tag]
        if call == "truncate":
            return [offset]
        if call == "copy":
            source, _ = self._range()
            if source == offset:
                source += length
            return [source, offset, min(length, abs(source - offset))]  # they never overlap
        return [] if call in ("size", "reopen", "fsync", "forget") else [offset, length]

    def _range(self):
        """Often at the edge of a page or a chunk, mostly in the file's first part."""
        most = self._chance.choice([10000, 200000, MOST_BYTES])
        offset, length = self._chance.randrange(most), self._chance.randint(1, 65536)
        edge = self._chance.choice([1, 1, 1, 4096, 1 << 20])
        offset = offset // edge * edge
        if self._chance.random() < 0.2:
            length = max(4096, length // 4096 * 4096)
        return offset, length


class OneFileGame:
    def __init__(self, directories, calls):
        self._directories = directories
        self._calls = calls
        self._count = 0

    def choose(self, seed, count):
        return Turns(seed, len(self._directories), self._calls).steps(count)

    def play(self, steps):
        self._count += 1
        paths = [directory / f"file{self._count}" for directory in self._directories]

        def run(progress):
            memory, sides = Memory(), [OneFile(path) for path in paths]
            for side in sides:
                side.all_mounts = sides
            try:
                return compare(steps, [memory] * len(sides), sides, progress) or \
                    self._compare_at_end(len(steps), memory, sides, paths)
            finally:
                os.unlink(paths[0])
        return play_isolated(run)

    def _compare_at_end(self, at, memory, sides, paths):
        for side in sides:
            side.close()
        for path in paths:
            if (found := path.read_bytes()) != memory.content:
                return Difference(at, bytes(memory.content), found)
        return None


def main():
    parser = options(__doc__)
    parser.add_argument("--runs", type=int, default=500)
    parser.add_argument("--steps", type=int, default=2000)
    parser.add_argument("--without", nargs="+", default=[], choices=list(WEIGHTS), metavar="CALL")
    chosen = parser.parse_args()
    calls = [call for call in WEIGHTS if call not in chosen.without]
    ranges = RangeCount()
    with places(chosen, ranges) as (mounts, _):
        game = OneFileGame(small_chunks(mounts, chosen), calls)
        same = replay(game, chosen.replay) if chosen.replay else \
            explore(game, chosen.runs, chosen.steps, chosen.seed, chosen.seconds)
    if ranges.count is not None and chosen.mounts > 1 and "race" in calls and not chosen.replay:
        print(f"the mounts got {ranges.count} leases on ranges")
        same = same and ranges.count > 0
    sys.exit(0 if same else 1)


if __name__ == "__main__":
    main()
