"""Runs each case of a test in namespaces of its own, several at once, from one template."""

import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile
import time

from damage_cluster import copy_of_template, make_template
from harness import SOURCE

SKIPPED = 77
AT_ONCE = int(os.environ.get("CAIRN_AT_ONCE", 3))


def run_isolated(workspace, name):
    started = time.monotonic()
    result = subprocess.run([SOURCE / "scripts/isolated.sh", sys.executable, sys.argv[0]],
                            env=dict(os.environ, CAIRN_WORKSPACE=workspace, CAIRN_CASE=name),
                            text=True, capture_output=True, timeout=800, check=False)
    passed = result.returncode == 0
    print(f"{'ok  ' if passed else 'FAIL'} {name} ({time.monotonic() - started:.1f} s)",
          result.stdout.strip() if passed else f"\n{result.stderr}{result.stdout}", flush=True)
    return passed


def main(cases, choose=list):
    """`cases` maps names to functions of a cluster. Without names on the command line, `choose`
    picks the ones to run."""
    if name := os.environ.get("CAIRN_CASE"):
        workspace = pathlib.Path(os.environ["CAIRN_WORKSPACE"])
        if name == "template":
            return make_template(workspace)
        with copy_of_template(workspace, name) as cluster:
            return cases[name](cluster)
    if os.geteuid() != 0:
        print("skipped: needs root, for a disk image and namespaces")
        sys.exit(SKIPPED)
    names = [word for word in sys.argv[1:] if not word.startswith("--")] or choose(cases)
    assert set(names) <= set(cases), f"no such cases: {set(names) - set(cases)}"
    with tempfile.TemporaryDirectory(prefix="cairn-") as workspace:
        if not run_isolated(workspace, "template"):
            sys.exit(1)
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            passed = sum(pool.map(lambda case: run_isolated(workspace, case), names))
    print(f"{passed} passed, {len(names) - passed} failed")
    sys.exit(0 if passed == len(names) else 1)
