"""Finds the executable steps in the README and the manual."""

import dataclasses
import re
import textwrap

from image import SOURCE
from machines import NAMES

MARKUP = re.compile(r"^ *(?:```(?P<language>\w*)\n(?P<script>.*?)^ *```"
                    r"|<!-- test: (?P<action>[^\n]*) -->)$", re.MULTILINE | re.DOTALL)


@dataclasses.dataclass
class Block:
    line: int
    hosts: list
    script: str


@dataclasses.dataclass
class Action:
    line: int
    name: str
    arguments: list


def pages():
    return [SOURCE / "README.md", *sorted((SOURCE / "docs/operations").glob("*.md"))]


def hosts_of(script):
    named = re.match(r"# on (.*)", script)
    hosts = named[1].split(", ") if named else ["node1"]
    assert set(hosts) <= set(NAMES), f"'{named[0]}' must list some of {', '.join(NAMES)}"
    return hosts


def parse(text):
    steps = []
    skip = False
    for match in MARKUP.finditer(text):
        line = text.count("\n", 0, match.start()) + 1
        if match["action"]:
            name, *arguments = match["action"].split()
            steps.append(Action(line, name, arguments))
            skip = name == "skip"
        elif skip:
            skip = False
        elif match["language"] == "sh":
            script = textwrap.dedent(match["script"])
            steps.append(Block(line, hosts_of(script), script))
    return steps
