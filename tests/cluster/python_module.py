"""The module `cairn` of this tree, for a test and for the programs that it starts."""

import contextlib
import importlib
import os
import subprocess
import sys

from harness import SOURCE

sys.path.insert(0, str(SOURCE / "python"))
cairn = importlib.import_module("cairn")


def start_python(*words, **options):
    paths = filter(None, [str(SOURCE / "python"), os.environ.get("PYTHONPATH")])
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(paths)}
    return subprocess.Popen([sys.executable, *map(str, words)], text=True, env=environment,
                            **{"stdout": subprocess.PIPE, **options})


@contextlib.contextmanager
def running_python(*words, **options):
    with start_python(*words, **options) as process:
        try:
            yield process
        finally:
            process.kill()
