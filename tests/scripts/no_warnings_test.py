"""Fails if the compiler had anything to say about an object of these targets.

    no_warnings_test.py BUILD_DIRECTORY TARGET...

cmake/compile.sh keeps its messages, so it does not matter which build made the object. The messages
about other targets may be older than their sources.
"""

import pathlib
import shlex
import subprocess
import sys


def kept_messages(build, targets):
    listing = subprocess.check_output(["ninja", "-t", "commands", *targets], cwd=build, text=True)
    for command in listing.splitlines():
        if "cmake/compile.sh" in command:
            words = shlex.split(command)
            path = build / (words[words.index("-o") + 1] + ".warnings")
            yield path.read_text(errors="replace")


if __name__ == "__main__":
    messages = list(kept_messages(pathlib.Path(sys.argv[1]), sys.argv[2:]))
    print("".join(messages), end="")
    print(f"{len(messages)} objects, {sum(map(bool, messages))} with warnings")
    sys.exit(0 if messages and not any(messages) else 1)
