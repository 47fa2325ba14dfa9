"""Which suites have passed on the present sources."""

import hashlib
import os
import pathlib
from collections.abc import Iterator


def sources(root: pathlib.Path) -> Iterator[pathlib.Path]:
    """Yields the files of a checkout in a fixed order, without those that tools leave there."""
    for folder, folders, names in os.walk(root):
        folders[:] = sorted(name for name in folders
                            if not name.startswith(".")
                            and name not in ("node_modules", "__pycache__")
                            and not (folder == str(root) and name.startswith("build")))
        yield from (pathlib.Path(folder, name) for name in sorted(names))


def fingerprint(root: pathlib.Path) -> str:
    """Hashes the names and contents of the sources. It needs no git, and it sees edits. A variable
    such as GTEST_FILTER changes what a suite proves, so it counts as a source too."""
    digest = hashlib.sha256()
    for name in sorted(os.environ):
        if name.startswith(("CAIRN_", "GTEST_")):
            digest.update(os.fsencode(f"{name}={os.environ[name]}\0"))
    for path in filter(pathlib.Path.is_file, sources(root)):
        digest.update(os.fsencode(path.relative_to(root)) + b"\0")
        digest.update(hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()[:16]


class Record:
    """One empty file for each suite that passed, so an interrupted run loses nothing."""

    def __init__(self, root: pathlib.Path) -> None:
        self._root = root
        self._directory = root / "build/passed" / fingerprint(root)

    def has_passed(self, suite: str) -> bool:
        return (self._directory / suite).exists()

    def note(self, suite: str, passed: bool) -> None:
        path = self._directory / suite
        # After an edit during the run, it is not known which sources have passed.
        if passed and fingerprint(self._root) == self._directory.name:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch()
        else:
            path.unlink(missing_ok=True)
