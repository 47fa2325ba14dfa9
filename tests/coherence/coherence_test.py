"""What one mount has completed, the other sees at once: 10,000 handovers of every kind, from A to B
and back in turn. The time of a handover runs from the last call on one mount until the other has
answered.

  coherence_test.py [CASE...] [--handovers N] [--seed S] [--seconds S] [--faults] [--on DIR DIR]
"""

import errno
import os
import statistics
import sys
import time

import handovers_of_names as names
import handovers_of_bytes as contents
import handovers_between_processes as processes
from clusters import Clock, options, places, small_chunks

AIM = 0.005  # seconds, median of a handover on one machine

# The case, and its share of all handovers.
CASES = [(contents.closed_bytes_are_read, 10),
         (contents.written_bytes_are_read_before_the_close, 10),
         (contents.a_new_end_is_read_while_others_stat, 5),
         (contents.a_mapping_that_was_synced_is_read, 5),
         (contents.a_mapping_shows_what_was_written, 5),
         (contents.what_was_stored_in_a_mapping_stays_beside_what_others_write, 5),
         (contents.a_truncated_file_is_short, 5), (contents.a_longer_file_has_no_old_bytes, 5),
         (names.a_created_name_is_found_and_an_unlinked_one_is_not, 10),
         (names.a_renamed_file_has_its_new_name_only, 7), (names.a_list_has_what_was_made, 5),
         (names.a_mode_is_seen, 4), (names.a_right_taken_away_is_refused, 2),
         (names.a_new_owner_of_a_grown_file_may_set_its_times, 2), (names.an_attribute_is_seen, 2),
         (processes.appends_of_both_are_all_there, 6), (processes.a_ball_goes_to_and_fro, 6),
         (processes.a_counter_under_flock, 3), (processes.a_counter_under_fcntl_locks, 3)]


class Handovers:
    """What a case saw: how long each took, and which ones showed something old."""

    def __init__(self, directories, count, clock):
        self.directories = directories
        self.count = count
        self.seconds = []
        self.wrong = []
        self._clock = clock

    def turns(self):
        """(number, directory here, the same one there), the mounts in turn."""
        for number in range(self.count):
            if self._clock.is_over():
                return
            here, there = self.directories[::-1] if number % 2 else self.directories
            yield number, here, there

    def check(self, number, began, look, expected):
        """look() is the first call on the other mount. Errors are told by their name."""
        try:
            found = look()
        except OSError as error:
            found = errno.errorcode.get(error.errno)
        self.seconds.append(time.perf_counter() - began)
        if found != expected:
            self.wrong.append(f"handover {number}: expected {expected!r:.60}, found {found!r:.60}")

    def summary(self):
        if not self.seconds:
            return "nothing changed hands"
        ordered = sorted(self.seconds)
        return (f"{len(ordered)} handovers, median {statistics.median(ordered) * 1000:.2f} ms, "
                f"p99 {ordered[len(ordered) * 99 // 100] * 1000:.2f} ms")


def run(case, handovers):
    try:
        case(handovers)
    except Exception as error:  # told, counted, and the next case runs
        handovers.wrong.append(f"{type(error).__name__}: {error}")
    word = "FAIL" if handovers.wrong else "ok  "
    print(f"{word} {case.__name__}: {handovers.summary()}", flush=True)
    if handovers.wrong:
        print(f"     {len(handovers.wrong)} wrong, first: {handovers.wrong[0]}", flush=True)
    return not handovers.wrong


def main():
    parser = options(__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE")
    parser.add_argument("--handovers", type=int, default=10000)
    chosen = parser.parse_args()
    wanted = [(case, share) for case, share in CASES
              if not chosen.cases or case.__name__ in chosen.cases]
    whole, good, seconds = sum(share for _, share in wanted), 0, []
    with places(chosen) as (mounts, _):
        roots = small_chunks(mounts, chosen)
        for case, share in wanted:
            directories = [root / case.__name__ for root in roots]
            os.mkdir(directories[0])
            clock = Clock(chosen.seconds * share / whole)
            handovers = Handovers(directories, chosen.handovers * share // whole, clock)
            good += run(case, handovers)
            seconds += handovers.seconds
    median = statistics.median(seconds) if seconds else 0
    print(f"{good} passed, {len(wanted) - good} failed; {len(seconds)} handovers, median "
          f"{median * 1000:.2f} ms (aim {AIM * 1000:.0f} ms)")
    sys.exit(0 if good == len(wanted) > 0 else 1)


if __name__ == "__main__":
    main()
