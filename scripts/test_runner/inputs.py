"""Hashes what the result of a suite depends on. It needs no git, and it sees uncommitted edits."""

import hashlib
import json
import os
import re
import stat
from collections.abc import Iterable, Iterator
from pathlib import Path

from test_runner.python_reads import PythonReads
from test_runner.suite import SETTING_PREFIXES, Suite

# Any other script than a .py file that looks for its own folder may read anything in the checkout.
FINDS_ITS_FOLDER = re.compile(rb"__file__|dirname|BASH_SOURCE|\$\{0%")
SHIPPED_PROGRAM = re.compile(r"cairn(-\w+)?")
SCHEDULING_PROPERTIES = {"COST", "LABELS", "PROCESSORS", "RESOURCE_LOCK"}


class Inputs:
    def __init__(self, root: Path) -> None:
        self._root = root
        self._python = PythonReads(root, self._files_below(root))
        self._digests: dict[tuple[Path, int, int], str] = {}

    def fingerprint(self, suite: Suite) -> str:
        """A variable such as GTEST_FILTER changes what a suite proves, so it is an input too."""
        properties = {name: value for name, value in suite.properties.items()
                      if name not in SCHEDULING_PROPERTIES}
        return self._hash([suite.command, properties, settings_of(suite)], self.files(suite))

    def build_fingerprint(self) -> str:
        """Covers every file that a build may read."""
        return self._hash([], (path for path in self._files_below(self._root)
                               if path.suffix not in (".md", ".py")))

    def files(self, suite: Suite) -> set[Path]:
        settings = settings_of(suite)
        settings.pop("PYTHONPATH", None)  # Modules are found by name, in any folder.
        words = [*suite.command, *settings.values(), *suite.values("REQUIRED_FILES"),
                 suite.properties.get("WORKING_DIRECTORY", "")]
        named = {Path(os.path.normpath(part)) for word in words
                 for part in [word, *re.split(r"[=:,\s]", word)] if part.startswith("/")}
        sources, strings = self._follow(named)
        programs = {path for name, folder in settings.items() if name.endswith("_BIN")
                    for path in Path(folder).glob("*")
                    if SHIPPED_PROGRAM.fullmatch(path.name) or path.name in strings}
        return sources | programs | set(filter(os.path.isfile, named))

    def _follow(self, named: set[Path]) -> tuple[set[Path], set[str]]:
        """Returns the sources that these paths lead to, and the strings in their Python files."""
        files: set[Path] = set()
        strings: set[str] = set()
        pending = list(named)
        while pending:
            path = pending.pop()
            if self._root.is_relative_to(path):
                return set(self._files_below(self._root)), set()
            if path in files or not self._is_source(path):
                continue
            files.add(path)
            if path.is_dir():
                pending += self._files_below(path)
            elif path.suffix == ".py":
                script = self._python.analyze(path)
                pending += script.reads
                strings |= script.strings
            elif is_executable_script(path) and FINDS_ITS_FOLDER.search(path.read_bytes()):
                pending.append(self._root)
        return files, strings

    def _is_source(self, path: Path) -> bool:
        return path.is_relative_to(self._root) and not path.is_relative_to(self._root / "build")

    def _files_below(self, top: Path) -> Iterator[Path]:
        """Leaves out what tools write into the checkout."""
        for folder, folders, names in os.walk(top):
            folders[:] = [name for name in folders
                          if not name.startswith(".")
                          and name not in ("node_modules", "__pycache__")
                          and not (folder == str(self._root) and name.startswith("build"))]
            yield from (Path(folder, name) for name in names)

    def _hash(self, facts: object, files: Iterable[Path]) -> str:
        contents = {str(path): self._digest(path) for path in files}
        return hashlib.sha256(json.dumps([facts, contents], sort_keys=True).encode()).hexdigest()

    def _digest(self, path: Path) -> str:
        try:
            status = path.stat()
            key = (path, status.st_ctime_ns, status.st_size)
            if stat.S_ISREG(status.st_mode) and key not in self._digests:
                with path.open("rb") as file:
                    self._digests[key] = hashlib.file_digest(file, "sha256").hexdigest()
        except OSError:
            return "unreadable"
        return f"{status.st_mode:o} {self._digests.get(key)}"


def is_executable_script(path: Path) -> bool:
    return path.is_file() and (path.suffix == ".sh" or os.access(path, os.X_OK))


def settings_of(suite: Suite) -> dict[str, str]:
    inherited = {name: value for name, value in os.environ.items()
                 if name.startswith(SETTING_PREFIXES)}
    return inherited | dict(each.partition("=")[::2] for each in suite.values("ENVIRONMENT"))
