"""Runs scripts as the users of one host."""

import contextlib
import os
import shutil
import subprocess

from accounting.books_test import CAIRN, SMALL
from harness import SOURCE, cluster, run

ADA, BEN, TEAM = 5001, 5002, 6000


def become(uid):
    return ["setpriv", f"--reuid={uid}", f"--regid={uid}", f"--groups={TEAM}"]


def install_for_all(c):
    """The users may have no access to the build directory."""
    c.root.chmod(0o755)
    shutil.copytree(SOURCE / "python", c.root / "lib")
    (c.root / "bin").mkdir()
    shutil.copy(CAIRN, c.root / "bin")
    c.environment = {**os.environ, "PATH": f"{c.root}/bin:/usr/sbin:/usr/bin",
                     "PYTHONPATH": str(c.root / "lib")}


@contextlib.contextmanager
def shared_host(**shape):
    with cluster(**(SMALL | shape)) as c:
        install_for_all(c)
        c.mount.chmod(0o777)
        yield c


def script_as(c, uid, script, cwd=None, check=True):
    return run(*become(uid), "bash", "-ec", script, cwd=cwd or c.mount, env=c.environment,
               check=check, timeout=120)


def refusal_of(c, uid, script, cwd=None):
    result = script_as(c, uid, script, cwd, check=False)
    assert result.returncode != 0, result
    return result.stderr


@contextlib.contextmanager
def started_as(c, uid, script, cwd=None):
    """The script leads a process group."""
    with subprocess.Popen([*become(uid), "bash", "-ec", script], cwd=cwd or c.mount, text=True,
                          env=c.environment, process_group=0, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()
