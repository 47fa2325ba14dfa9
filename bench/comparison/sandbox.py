"""Runs a command in PID, mount and network namespaces of its own.

When the first process of a PID namespace ends, the kernel kills all others in it, and the mounts
and addresses go with them. So nothing outlives the command, not even a daemon that it started.
"""

import contextlib
import os
import signal
import subprocess

from .processes import Failure, children_of

PACKAGES = ("util-linux", "iproute2")
# MooseFS refuses all of 127.0.0.0/8, so the loopback interface gets a second address.
ADDRESS = "10.77.0.1"

# The first process is a shell that never touches a mount, so a hung mount cannot keep it alive.
FIRST_PROCESS = f"""
trap 'exit 143' TERM
ip link set lo up && ip address add {ADDRESS}/32 dev lo || exit
"$@" &
wait $!
"""
UNSHARE = ["setpriv", "--pdeathsig", "KILL", "unshare", "--pid", "--mount", "--net", "--fork",
           "--kill-child", "--mount-proc", "sh", "-c", FIRST_PROCESS, "sandbox"]


def end(unshare: "subprocess.Popen[bytes]") -> None:
    """`unshare` exits only after the last process of the namespace has gone."""
    for number, seconds in ((signal.SIGTERM, 10), (signal.SIGKILL, 60)):
        if unshare.poll() is not None:
            return
        for pid in children_of(unshare.pid) or [unshare.pid]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
        with contextlib.suppress(subprocess.TimeoutExpired):
            unshare.wait(seconds)
    if unshare.poll() is None:
        raise Failure(f"the processes below pid {unshare.pid} cannot be ended")


def run_isolated(command: list[str], environment: dict[str, str], seconds: float) -> int:
    """Returns the exit code. What the command prints goes to standard error."""
    unshare = subprocess.Popen(UNSHARE + command, env=environment, stdin=subprocess.DEVNULL,
                               stdout=2, start_new_session=True)
    try:
        return unshare.wait(seconds)
    except subprocess.TimeoutExpired as error:
        raise Failure(f"did not finish within {seconds:g} s") from error
    finally:
        end(unshare)
