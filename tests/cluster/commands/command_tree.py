"""The verbs and options of `cairn`, as its own help lists them."""

import functools
import re

from harness import binaries, run


@functools.cache
def help_of(verb):
    return run(binaries() / "cairn", *verb, "--help").stdout


def verbs_below(verb):
    return re.findall(r"^  ([a-z][a-z-]*)", help_of(verb), re.MULTILINE)


def options_of(verb):
    lines = re.findall(r"^  (-[-\w,]+)", help_of(verb), re.MULTILINE)
    return [name for line in lines for name in line.split(",")]


def all_commands(verb=()):
    """Yields (), ("server",), ("server", "ls") and so on."""
    yield verb
    for name in verbs_below(verb):
        yield from all_commands((*verb, name))
