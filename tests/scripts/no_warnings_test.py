"""Fails if the compiler had anything to say about an object of the build directory in the argument.

cmake/compile.sh keeps its messages, so it does not matter which build made the object.
"""

import json
import pathlib
import shlex
import sys


def kept_messages(build):
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        path = build / (words[words.index("-o") + 1] + ".warnings")
        if path.exists():
            yield path.read_text(errors="replace")


if __name__ == "__main__":
    messages = list(kept_messages(pathlib.Path(sys.argv[1])))
    print("".join(messages), end="")
    print(f"{len(messages)} objects, {sum(map(bool, messages))} with warnings")
    sys.exit(0 if messages and not any(messages) else 1)
