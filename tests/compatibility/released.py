"""The releases that are kept in releases/, and their programs.

Importing this module also makes the modules of tests/cluster importable. Run as a script, it
builds the programs of the release that it is given, such as 0.1, and prints where they are.
"""

import os
import pathlib
import platform
import shutil
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "cluster"))

from harness import SOURCE, binaries, run  # noqa: E402

RELEASES = sorted((HERE / "releases").iterdir(),
                  key=lambda path: [int(part) for part in path.name.split(".")])
PROGRAMS = ["cairn", "cairn-metaserver", "cairn-chunkserver", "cairn-fuse"]
NEW = binaries().resolve()
NEW_VERSION = 4  # The cluster version of the current programs.


def version_of(release):
    """Its cluster version."""
    return {"0.1": 1, "0.2": 2, "0.3": 3}[release.name]


def missing_in(directory):
    return [name for name in PROGRAMS if not (directory / name).exists()]


def can_be_built(release):
    """Release 0.2 needs an interface that cpp-httplib has in Debian 12 and not in Debian 13."""
    in_debian_12 = platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm"
    return release.name != "0.2" or in_debian_12 or "CAIRN_OLD_BIN" in os.environ


def old_programs(release):
    """$CAIRN_OLD_BIN, or else the release built from git history beside the current programs."""
    if named := os.environ.get("CAIRN_OLD_BIN"):
        directory = pathlib.Path(named).resolve()
        assert not missing_in(directory), f"CAIRN_OLD_BIN={named} lacks {missing_in(directory)}"
        return directory
    commit = (release / "commit").read_text().strip()
    place = NEW.parent / f"release-{commit[:7]}"
    if missing_in(place / "bin"):
        build(commit, place)
    return place / "bin"


def build(commit, place):
    known = run("git", "-C", SOURCE, "cat-file", "-e", commit, check=False).returncode == 0
    assert known, f"commit {commit} is missing: run 'git fetch --unshallow' or set CAIRN_OLD_BIN"
    shutil.rmtree(place, ignore_errors=True)
    source = place / "source"
    source.mkdir(parents=True)
    run("git", "-C", SOURCE, "archive", "-o", source / "source.tar", commit)
    run("tar", "-xf", "source.tar", cwd=source)
    run("cmake", "-S", source, "-B", source / "build", "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug",
        "-DCMAKE_CXX_COMPILER=/usr/bin/g++",  # Releases up to 0.3 were written for Debian's.
        "-DCMAKE_CXX_FLAGS_DEBUG=-O0 -w")  # A newer compiler's warnings must not stop it.
    run("ninja", "-C", source / "build", "-j", len(os.sched_getaffinity(0)), *PROGRAMS,
        timeout=3000)
    (source / "build/bin").rename(place / "bin")
    shutil.rmtree(source)


if __name__ == "__main__":
    print(old_programs(HERE / "releases" / sys.argv[1]))
