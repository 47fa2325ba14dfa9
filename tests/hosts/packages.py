"""The Debian packages under test."""

import os
import pathlib
import re
import shutil
import sys

from image import BUILD, SOURCE, run

# Without this, release 0.1.0 waits for a DNS server even for the names in /etc/hosts.
OLD_ENVIRONMENT = "GRPC_DNS_RESOLVER=native"


def current():
    if "CAIRN_PACKAGES" in os.environ:
        return pathlib.Path(os.environ["CAIRN_PACKAGES"]).resolve()
    run(SOURCE / "scripts/build_packages.sh", BUILD, timeout=3600)
    return BUILD / "packages"


def old_programs(release):
    script = SOURCE / "tests/compatibility/released.py"
    said = run(sys.executable, script, release, timeout=3600).stdout
    return pathlib.Path(said.splitlines()[-1])


def edit(path, pattern, replacement):
    text, count = re.subn(pattern, replacement, path.read_text(), flags=re.MULTILINE)
    assert count, f"{path} has no {pattern}"
    path.write_text(text)


def repack_as(release, debs, destination):
    """Makes today's packages with the programs and the version number of a release, such as 0.1.

    The servers of 0.1 know neither sd_notify nor a default configuration file, so the units are
    adapted.
    """
    programs = old_programs(release)
    tree = destination / "tree"
    for deb in debs.glob("cairn-*.deb"):
        run("dpkg-deb", "--raw-extract", deb, tree)
        version = run("dpkg-deb", "--field", deb, "Version").stdout.strip()
        edit(tree / "DEBIAN/control", rf"(^Version: |\(= ){re.escape(version)}",
             rf"\g<1>{release}.0")
        (tree / "DEBIAN/md5sums").unlink(missing_ok=True)
        for program in (tree / "usr/bin").iterdir():
            run("strip", "-o", program, programs / program.name)
        for unit in tree.rglob("cairn-*server.service") if release == "0.1" else ():
            edit(unit, r"^Type=notify$", f"Type=exec\nEnvironment={OLD_ENVIRONMENT}")
            edit(unit, r"^WatchdogSec=.*\n", "")
            edit(unit, r"^ExecStart=.*cairn-(\w+)$", r"\g<0> --config /etc/cairn/\1.toml")
        run("dpkg-deb", "-Znone", "--build", tree, destination)
        shutil.rmtree(tree)
