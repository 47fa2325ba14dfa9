"""Which suites have passed, and on which inputs."""

import pathlib


class Record:
    """One empty file for each pass, so an interrupted run loses nothing."""

    def __init__(self, root: pathlib.Path) -> None:
        self._passed = root / "build/passed"
        self._built = root / "build/built"

    def has_passed(self, suite: str, fingerprint: str) -> bool:
        return (self._passed / suite / fingerprint).exists()

    def note(self, suite: str, fingerprint: str, passed: bool) -> None:
        path = self._passed / suite / fingerprint
        if passed:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch()
        else:
            path.unlink(missing_ok=True)

    def is_built(self, stage: str, fingerprint: str) -> bool:
        """Returns whether the last build of the stage had these sources. Otherwise its programs
        may be out of date, and a pass with them proves nothing about the sources."""
        path = self._built / stage
        return path.exists() and path.read_text() == fingerprint

    def note_build(self, stage: str, fingerprint: str) -> None:
        self._built.mkdir(parents=True, exist_ok=True)
        (self._built / stage).write_text(fingerprint)
