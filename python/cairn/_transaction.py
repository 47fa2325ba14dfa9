"""Conditions and steps that take effect together or not at all."""

import contextlib
import dataclasses
import errno
import math
import os
import pathlib

from ._durable import sync_at_or_below
from ._duration import Seconds, seconds_of
from ._errors import ConditionFailed
from ._messages import CONDITION_KINDS, FILES_TRANSACT, STEP_KINDS
from ._mount import Directory, Path
from ._wire import Message

MOST_STEPS = 128
MOST_STEP_BYTES = 4096
_FAILURES = ["does not exist", "exists", "has a different tag", "is not locked with this token"]


@dataclasses.dataclass(frozen=True)
class Result:
    """The state of one step's file after the whole transaction."""
    tag: str
    name: str  # Only a sequential file has one.


def checked(number: int | None, least: int, what: str) -> int | None:
    """A server would keep only the low 32 bits of a larger number."""
    if number is not None and not least <= number < 1 << 32:
        raise ValueError(f"{what} must be from {least} to {(1 << 32) - 1}, not {number}")
    return number


def whole_seconds(time: Seconds | None, what: str) -> int | None:
    return None if time is None else checked(math.ceil(seconds_of(time)), 1, what)


def _sources_of(step: Message, top: int) -> list[bytes]:
    if step["kind"] == STEP_KINDS["SYMLINK"]:
        # An earlier step may make the link's directory, and ".." may follow another link.
        named = os.path.join(os.path.dirname(step["path"]), step["data"])
        return [named if os.access(named, os.F_OK, dir_fd=top) else os.path.normpath(named)]
    if step["kind"] == STEP_KINDS["EXCHANGE"]:
        return [step["source"], step["path"]]
    return [step["source"]] if "source" in step else []


def _umask() -> int:
    """os.umask() cannot read it without changing it for all threads."""
    with contextlib.suppress(OSError), open("/proc/self/status", "rb", buffering=0) as status:
        return int(status.read(512).split(b"\nUmask:")[1].split()[0], 8)
    return 0o077


class Transaction:
    """An atomic set of conditions and steps. Paths are relative to the transaction's directory,
    must not contain "..", and do not follow symbolic links. As a context manager, commits at the
    end of the block unless an exception is raised."""

    def __init__(self, directory: Directory, sync: bool = True) -> None:
        self._directory = directory
        self._syncs = sync
        self._conditions: list[Message] = []
        self._steps: list[Message] = []
        self.results: list[Result] = []  # After the commit there is one for each step.
        self.revision = 0  # The change feed has all of the transaction up to here.

    def __enter__(self) -> "Transaction":
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None and (self._conditions or self._steps):
            self.commit()

    def if_exists(self, path: Path) -> "Transaction":
        return self._condition("EXISTS", path)

    def if_absent(self, path: Path) -> "Transaction":
        return self._condition("ABSENT", path)

    def if_tag(self, path: Path, tag: str) -> "Transaction":
        return self._condition("TAG", path, tag=tag.encode())

    def if_locked(self, path: Path, token: int) -> "Transaction":
        return self._condition("LOCKED", path, token=token)

    def put(self, path: Path, data: bytes | str, *, mode: int | None = None,
            ttl: Seconds | None = None, sequential: bool = False) -> "Transaction":
        """Creates or replaces `path`, preserving existing permissions. The file expires after `ttl`
        seconds. With `sequential`, a sequence number is appended to its name."""
        contents = data.encode() if isinstance(data, str) else bytes(memoryview(data))
        return self._step("PUT", path, data=contents, mode=checked(mode, 0, "mode"),
                          seconds=whole_seconds(ttl, "ttl"), is_sequential=sequential or None)

    def mkdir(self, path: Path, mode: int | None = None) -> "Transaction":
        return self._step("MKDIR", path, mode=checked(mode, 0, "mode"))

    def symlink(self, target: Path, path: Path) -> "Transaction":
        """Creates a symbolic link, replacing anything at `path` except a directory."""
        return self._step("SYMLINK", path, data=os.fsencode(target))

    def link(self, source: Path, path: Path) -> "Transaction":
        return self._step("LINK", path, source=os.fsencode(source))

    def rename(self, source: Path, path: Path) -> "Transaction":
        return self._step("RENAME", path, source=os.fsencode(source))

    def exchange(self, source: Path, path: Path) -> "Transaction":
        return self._step("EXCHANGE", path, source=os.fsencode(source))

    def remove(self, path: Path) -> "Transaction":
        """Removes a file or an empty directory."""
        return self._step("REMOVE", path)

    def keep(self, path: Path, ttl: Seconds | None) -> "Transaction":
        """Sets the file to expire `ttl` seconds from now. None disables expiry."""
        return self._step("KEEP", path, seconds=whole_seconds(ttl, "ttl"))

    def commit(self) -> list[Result]:
        """Applies the transaction atomically. ConditionFailed and OSError mean that nothing
        changed; OutcomeUnknown means that it may have been applied. The transaction is always empty
        afterwards, so rebuild it before retrying."""
        if not self._conditions and not self._steps:
            raise ValueError("the transaction has no conditions or steps (commit() clears them)")
        self.results = [Result(each.get("tag", b"").decode(), os.fsdecode(each.get("name", b"")))
                        for each in self._run()]
        return self.results

    def _condition(self, kind: str, path: Path, **more: object) -> "Transaction":
        self._conditions.append({"kind": CONDITION_KINDS[kind], "path": os.fsencode(path), **more})
        return self

    def _step(self, kind: str, path: Path, **more: object) -> "Transaction":
        self._steps.append({"kind": STEP_KINDS[kind], "path": os.fsencode(path), **more})
        return self

    def _run(self) -> list[Message]:
        conditions, steps, self._conditions, self._steps = self._conditions, self._steps, [], []
        request: Message = {"conditions": conditions, "steps": steps}
        kinds = {step["kind"] for step in steps}
        if kinds & {STEP_KINDS["PUT"], STEP_KINDS["MKDIR"]}:
            request["umask"] = _umask()
        # A name that survives a power cut must not stand for bytes that did not.
        for source in {path for step in steps if self._syncs
                       for path in _sources_of(step, self._directory.fileno())}:
            sync_at_or_below(os.path.join(self._directory.current_path(), os.fsdecode(source)))
        with contextlib.ExitStack() as staged:
            for number, step in enumerate(steps):
                if step["kind"] == STEP_KINDS["PUT"] and len(step["data"]) > MOST_STEP_BYTES:
                    self._stage(step, steps[:number], staged)
            changes = bool(kinds - {STEP_KINDS["GET"]})
            response = self._directory.call(FILES_TRANSACT, request, changes)
            if not response.get("has_succeeded"):
                index = response.get("failed_condition", 0)
                path, kind = os.fsdecode(conditions[index]["path"]), conditions[index]["kind"]
                raise ConditionFailed(f"{path} {_FAILURES[kind]}", index)
            staged.pop_all()
        self.revision = response.get("revision", 0)
        return list(response.get("results", []))

    def _stage(self, step: Message, earlier: list[Message], staged: contextlib.ExitStack) -> None:
        """The bytes are on disk under a hidden name before the step gives them their own."""
        path, top = os.fsdecode(step["path"]), self._directory.fileno()
        if os.path.isabs(path) or ".." in path.split("/"):
            raise OSError(errno.EINVAL, "path is outside the directory of the transaction", path)
        parent = pathlib.PurePath(os.path.dirname(path))
        for folder in (parent, *parent.parents):
            present = _path_before(folder, earlier)
            if present and os.access(present, os.F_OK, dir_fd=top):
                break
        source = (present or folder) / f".cairn-put-{os.urandom(8).hex()}"
        is_new = step["is_sequential"] or folder != parent or not os.access(
            source.parent / os.path.basename(path), os.F_OK, dir_fd=top)
        mode = 0o666 if is_new and step["mode"] is None else 0o600
        descriptor = os.open(source, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode, dir_fd=top)
        staged.callback(_discard, source, top)
        with open(descriptor, "wb") as file:
            file.write(step.pop("data"))
            file.flush()
            os.fsync(descriptor)
        step["source"] = os.fsencode(folder / source.name)


def _path_before(folder: pathlib.PurePath, steps: list[Message]) -> pathlib.PurePath | None:
    """Returns where a directory is before the steps run, or None if one of them makes it."""
    for step in reversed(steps):
        target, source = os.fsdecode(step["path"]), os.fsdecode(step.get("source", b""))
        is_exchange = step["kind"] == STEP_KINDS["EXCHANGE"]
        if folder.is_relative_to(target):
            if step["kind"] == STEP_KINDS["MKDIR"]:
                return None
            if is_exchange or step["kind"] == STEP_KINDS["RENAME"]:
                folder = source / folder.relative_to(target)
        elif is_exchange and folder.is_relative_to(source):
            folder = target / folder.relative_to(source)
    return folder


def _discard(path: Path, directory: int) -> None:
    with contextlib.suppress(OSError):
        os.unlink(path, dir_fd=directory)


def transaction(directory: Path, *, sync: bool = True) -> Transaction:
    """Begins a transaction on the files below a directory of a mount. With `sync`, a commit first
    syncs what it moves, links or points a symbolic link at."""
    return Transaction(Directory(directory), sync)
