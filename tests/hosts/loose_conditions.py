"""Prints the conditions in Ansible's files that newer versions of ansible-core may refuse.

  /usr/bin/python3 loose_conditions.py FILE...    Debian's Python has the modules of Ansible.
"""

import pathlib
import sys

import jinja2
import yaml
from jinja2 import nodes

CONDITION_KEYS = {"when", "that", "until", "changed_when", "failed_when"}


def conditions_in(tree):
    if isinstance(tree, list):
        for item in tree:
            yield from conditions_in(item)
    elif isinstance(tree, dict):
        for key, value in tree.items():
            if key in CONDITION_KEYS:
                yield from value if isinstance(value, list) else [value]
            else:
                yield from conditions_in(value)


def is_boolean(node):
    if isinstance(node, (nodes.And, nodes.Or)):
        return is_boolean(node.left) and is_boolean(node.right)
    if isinstance(node, nodes.Filter):
        return node.name == "bool"
    return isinstance(node, (nodes.Compare, nodes.Not, nodes.Test))


def is_strict(condition):
    """Since 2.19, ansible-core refuses a condition that holds a template or yields no boolean."""
    if not isinstance(condition, str):
        return isinstance(condition, bool)
    return "{{" not in condition and is_boolean(
        jinja2.Environment().parse("{{ " + condition + " }}").body[0].nodes[0])


if __name__ == "__main__":
    for file in sys.argv[1:]:
        for each in conditions_in(yaml.safe_load(pathlib.Path(file).read_text())):
            if not is_strict(each):
                print(each)
