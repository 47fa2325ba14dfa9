"""Finds and installs the Debian packages that a comparison needs, without starting a service."""

import contextlib
import os
import pathlib
import subprocess
from collections.abc import Iterable

POLICY = pathlib.Path("/usr/sbin/policy-rc.d")


def is_installed(package: str) -> bool:
    result = subprocess.run(["dpkg-query", "-W", "-f", "${db:Status-Abbrev}", package],
                            capture_output=True, text=True, timeout=60, check=False)
    return result.stdout.startswith("ii")


def missing(packages: Iterable[str]) -> list[str]:
    return [package for package in sorted(set(packages)) if not is_installed(package)]


def apt_get(*words: str) -> None:
    subprocess.run(["apt-get", "-qq", *words], stdout=2, timeout=1800, check=True,
                   env=dict(os.environ, DEBIAN_FRONTEND="noninteractive"))


def install(packages: Iterable[str]) -> None:
    """Installs what is missing. A policy that the machine already has stays as it is."""
    wanted = missing(packages)
    if not wanted:
        return
    with contextlib.ExitStack() as cleanup:
        if not POLICY.exists():
            # While this file exists, no package starts its service.
            cleanup.callback(POLICY.unlink, missing_ok=True)
            POLICY.write_text("#!/bin/sh\nexit 101\n")
            POLICY.chmod(0o755)
        apt_get("update")
        apt_get("install", "-y", "--no-install-recommends", *wanted)
