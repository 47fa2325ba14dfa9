"""Lets an ordinary user run the tests that need root. Everything else runs as that user."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator

from test_runner.suite import SETTING_PREFIXES

# sudo forgets a password after some minutes, and a build takes longer.
SUDO_REFRESH_SECONDS = 60


def as_root(command: list[str]) -> list[str]:
    """Returns a command that runs `command` as root, with the settings that the tests read."""
    if os.geteuid() == 0:
        return command
    settings = [f"{name}={value}" for name, value in os.environ.items()
                if name.startswith(SETTING_PREFIXES)]
    # sudo resets PATH, but the user's Node.js may be known only there.
    path = f"/usr/local/sbin:/usr/sbin:/sbin:{os.environ['PATH']}"
    return ["sudo", "env", f"PATH={path}", "PYTHONDONTWRITEBYTECODE=1", *settings, *command]


@contextlib.contextmanager
def root_available() -> Iterator[None]:
    """Asks for the password at once, or ends the program with the reason why it cannot go on."""
    advice = "'scripts/test.sh --unit' runs the tests that need neither root nor /dev/fuse"
    if not os.path.exists("/dev/fuse"):
        sys.exit(f"these tests mount file systems, and there is no /dev/fuse; {advice}")
    if os.geteuid() == 0:
        yield
        return
    if not shutil.which("sudo") or subprocess.run(["sudo", "true"]).returncode != 0:
        sys.exit(f"these tests need root, and sudo did not grant it; {advice}")
    done = threading.Event()

    def refresh() -> None:
        while not done.wait(SUDO_REFRESH_SECONDS):
            subprocess.run(["sudo", "--non-interactive", "true"], capture_output=True)

    threading.Thread(target=refresh, daemon=True).start()
    try:
        yield
    finally:
        done.set()


def return_files(build: pathlib.Path) -> None:
    """Gives the user what root has written into the checkout. Images of hosts keep their owners."""
    if os.geteuid() != 0:
        places = [path for path in (str(build), "ansible", "dashboard") if os.path.exists(path)]
        subprocess.run(as_root(["find", *places, "-name", "host_image*", "-prune", "-o",
                                "-user", "0", "-exec", "chown", "--no-dereference",
                                f"{os.getuid()}:{os.getgid()}", "{}", "+"]))
