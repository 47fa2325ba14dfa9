"""What the workload `coding` needs of a file system, and how Cairn provides it."""

import abc
import json
import pathlib
from typing import Any

from comparison.processes import run, wait_until

from .copying import PATIENCE_SECONDS, await_quiet, disks_of
from .targets import Cairn, Target

DATA_PARTS, PARITY_PARTS = 4, 2
CODE = f"{DATA_PARTS}+{PARITY_PARTS}"
QUIET_SECONDS = 3


class CodedTarget(Target):
    @abc.abstractmethod
    def make_coded_directory(self, directory: pathlib.Path, when_written: bool) -> None:
        """Unless `when_written` is set, its files may remain replicas until `code_files`."""

    def code_files(self, directory: pathlib.Path) -> None:
        """Returns when all files in the directory are coded."""

    def is_coded(self, path: pathlib.Path) -> bool:
        """Tells it for a synced file in a coded directory."""
        return True

    @abc.abstractmethod
    def stored_bytes(self) -> dict[str, int]:
        """Returns the bytes of files and their parity on each server, as last reported."""

    @abc.abstractmethod
    def postpone_rebuilds(self) -> None:
        """From now on, only `rebuild` replaces what a dead server held."""

    @abc.abstractmethod
    def is_down(self, host: str) -> bool:
        """Tells whether the cluster has noticed the loss, and serves all data without the host."""

    @abc.abstractmethod
    def rebuild(self, host: str) -> None:
        """Gives up the dead host, and returns when all data has its full redundancy again."""

    @abc.abstractmethod
    def await_last_move(self) -> None:
        """Returns when no part is being moved to a better place any more."""


class CodedCairn(Cairn, CodedTarget):
    def make_coded_directory(self, directory: pathlib.Path, when_written: bool) -> None:
        directory.mkdir()
        idle = "1s" if when_written else "1d"
        self._ask("layout", "set", directory, "--code", CODE, "--after", idle)

    def code_files(self, directory: pathlib.Path) -> None:
        run(*self.admin_command("layout", "apply", directory, "-R", "--wait"),
            seconds=PATIENCE_SECONDS)

    def is_coded(self, path: pathlib.Path) -> bool:
        chunks: list[dict[str, Any]] = json.loads(self._ask("where", path, "--json"))["chunks"]
        return bool(chunks) and all(chunk.get("part_groups") for chunk in chunks)

    def stored_bytes(self) -> dict[str, int]:
        return {host: int(disk["stored_bytes"]) for host, disk in disks_of(self).items()}

    def postpone_rebuilds(self) -> None:
        self._ask("repair", "grace", "1h")

    def is_down(self, host: str) -> bool:
        return not disks_of(self)[host]["up"] and bool(self._repair().get("groups_left"))

    def rebuild(self, host: str) -> None:
        self.repair_now()
        wait_until(lambda: self._repair().get("ended"), PATIENCE_SECONDS, "the rebuild")

    def await_last_move(self) -> None:
        await_quiet(self, QUIET_SECONDS)

    def drain(self, host: str) -> None:
        run(*self.admin_command("server", "drain", self.rack.address[host], "--wait"),
            seconds=PATIENCE_SECONDS)

    def _repair(self) -> dict[str, Any]:
        return self.status().get("repair") or {}
