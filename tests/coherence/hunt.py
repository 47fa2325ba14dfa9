"""Plays random sequences until one shows a difference, makes that one small and prints it.

A game has choose(seed, count) -> steps, the same for the same seed, and play(steps) -> the first
Difference or None.
"""

import tempfile
import typing

from clusters import Clock
from isolated import Lost, isolated
from shrink import shrink
from steps import parse_steps, simpler

MOST_KINDS = 5   # of differences, then it ends
SHRINKING_SECONDS = 120.0
SECONDS = 150.0  # for one sequence; a call may wait for servers up to the mount's timeout


class Difference(typing.NamedTuple):
    at: int  # number of the step; behind the last one it is what is there at the end
    expected: object
    found: object

    def sign(self, steps):
        """Sequences that fail for one reason mostly have the same."""
        call = steps[self.at].call if self.at < len(steps) else "the end"
        return call, _shape(self.expected), _shape(self.found)


def _shape(outcome):
    return outcome if isinstance(outcome, str) else type(outcome).__name__


def play_isolated(run):
    """A crash or a call that hangs is a difference too."""
    try:
        return isolated(run, SECONDS)
    except Lost as lost:
        return Difference(lost.at, "an answer", str(lost))


def is_equal(_, expected, found):
    return expected == found


def compare(steps, expected_sides, sides, progress, agree=is_equal):
    """Makes each step on both; a side is one mount, and has call(person, name, arguments)."""
    for number, (mount, person, call, arguments) in enumerate(steps):
        progress.note(number)
        expected = expected_sides[mount].call(person, call, arguments)
        found = sides[mount].call(person, call, arguments)
        if not agree(person, expected, found):
            return Difference(number, expected, found)
    progress.note(len(steps))
    return None


def short(outcome):
    text = repr(outcome)
    return text if len(text) < 120 else f"{text[:70]} ... {text[-40:]}"


def tell(difference):
    """Two strings of bytes are told by where they part."""
    expected, found = difference.expected, difference.found
    if not (isinstance(expected, bytes) and isinstance(found, bytes)):
        return f"expected {short(expected)}\n#   found {short(found)}"
    both = min(len(expected), len(found))
    at = next((i for i in range(both) if expected[i] != found[i]), both)
    return (f"expected {len(expected)} bytes, at {at} {expected[at:at + 8].hex()}\n"
            f"#   found {len(found)} bytes, at {at} {found[at:at + 8].hex()}")


def script(steps, difference):
    at = "at the end" if difference.at >= len(steps) else f"line {difference.at + 1}"
    return "\n".join([*map(str, steps), f"# {at}: {tell(difference)}", ""])


def smallest(game, steps, difference):
    """A short sequence with the same kind of difference, that difference, and a remark."""
    sign, clock = difference.sign(steps), Clock(SHRINKING_SECONDS)

    def fails(candidate):
        found = None if clock.is_over() else game.play(candidate)
        return found is not None and found.sign(candidate) == sign

    if difference.at < len(steps):
        steps = steps[:difference.at + 1]
    if not any(fails(steps) for _ in range(3)):
        return steps, difference, "it did not differ again"
    steps = shrink(steps, fails, simpler)
    remark = "made short for a while" if clock.is_over() else "made as short as possible"
    return steps, game.play(steps) or difference, remark


def report(game, steps, difference, title):
    steps, difference, remark = smallest(game, steps, difference)
    with tempfile.NamedTemporaryFile("w", prefix="cairn-steps-", dir="/var/tmp",
                                     delete=False) as file:
        file.write(f"# {title}; {remark}\n{script(steps, difference)}")
    print(f"DIFFERENT: {title}; {remark}\n{script(steps, difference)}# --replay {file.name}\n",
          flush=True)


def explore(game, runs, steps_per_run, seed, seconds):
    """True if no sequence differed."""
    clock, kinds, done = Clock(seconds), {}, 0
    while done < runs and not clock.is_over() and len(kinds) < MOST_KINDS:
        steps = game.choose(f"{seed}/{done}", steps_per_run)
        difference = game.play(steps)
        if difference is not None:
            sign = difference.sign(steps)
            kinds[sign] = kinds.get(sign, 0) + 1
            if kinds[sign] == 1:
                report(game, steps, difference, f"--seed {seed}, run {done}")
        done += 1
    print(f"{done} sequences of {steps_per_run} calls in {clock.passed():.0f} s, "
          f"{sum(kinds.values())} differed, in {len(kinds)} ways (--seed {seed})")
    return not kinds


def replay(game, path):
    with open(path, encoding="utf-8") as file:
        steps = parse_steps(file.read())
    difference = game.play(steps)
    print(script(steps, difference) if difference else "every call answers as it should")
    return difference is None
