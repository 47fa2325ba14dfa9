"""Real programs on a mount: what they keep there is what they would have on a local disk.

  programs_test.py [CASE...] [--without CASE...] [--on MOUNT MOUNT] [--faults]
"""

import pathlib
import sys
import time
import typing

import program_databases as databases
import program_loads as loads
import program_trees as trees
from clusters import Clock, options, places, small_chunks

CASES = [trees.git_clones_commits_and_packs, loads.a_program_is_built_and_runs,
         loads.this_project_is_built,
         databases.sqlite_takes_two_writers, databases.sqlite_takes_writers_on_two_mounts,
         databases.postgres_keeps_its_promises, trees.tar_brings_back_everything,
         trees.rsync_brings_back_everything, loads.dbench_sees_no_error,
         loads.fio_verifies_with_every_engine]


class Place(typing.NamedTuple):
    mounts: list  # one directory, as each mount sees it
    local: pathlib.Path

    @property
    def mount(self):
        return self.mounts[0]


def passes(case, place):
    started = time.monotonic()
    print(f"{case.__name__}: {' '.join(case.__doc__.split())}", flush=True)
    try:
        case(place)
    except Exception as error:  # told, counted, and the next case runs
        print(f"FAIL {case.__name__}: {type(error).__name__}: {error}"[:3000], flush=True)
        return False
    print(f"ok   {case.__name__} ({time.monotonic() - started:.1f} s)", flush=True)
    return True


def main():
    parser = options(__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE")
    parser.add_argument("--without", nargs="+", default=[], metavar="CASE")
    chosen = parser.parse_args()
    wanted = [case for case in CASES if case.__name__ not in chosen.without
              and (not chosen.cases or case.__name__ in chosen.cases)]
    clock, results = Clock(chosen.seconds), []
    with places(chosen) as (mounts, local):
        place = Place(small_chunks(mounts, chosen), local)
        for case in wanted:
            if not clock.is_over():
                results.append(passes(case, place))
    print(f"{sum(results)} passed, {len(results) - sum(results)} failed, "
          f"{len(wanted) - len(results)} not begun")
    sys.exit(0 if results and all(results) else 1)


if __name__ == "__main__":
    main()
