"""The change feed of a directory."""

import contextlib
import dataclasses
import errno
import itertools
import operator
import os
import pathlib
import time
from collections.abc import Iterable, Iterator

from ._errors import TooLate
from ._messages import CHANGE_KINDS, FILES_READ_CHANGES
from ._mount import Directory, Path, reachable
from ._wire import Message

_KIND_NAMES = {number: name for name, number in CHANGE_KINDS.items()}

# Older arrivals are fetched again, because their files may have been removed or reopened.
_ARRIVAL_LIFETIME_SECONDS = 0.25


@dataclasses.dataclass(frozen=True)
class Change:
    revision: int
    kind: str
    path: str  # It is relative to the directory that is watched.
    source: str | None  # A rename or an exchange has one.
    inode: int
    mode: int
    size: int
    time: float
    is_moved: bool  # It has come from, or gone to, where the watcher cannot see it.
    is_cut: bool  # A path was longer than 64 KiB.


def _change_of(told: Message) -> Change:
    time = told.get("time", {})
    return Change(told["revision"], _KIND_NAMES.get(told["kind"], "unknown"),
                  os.fsdecode(told["path"]), os.fsdecode(told.get("from", b"")) or None,
                  told.get("inode", 0), told.get("mode", 0), told.get("size", 0),
                  time.get("seconds", 0) + time.get("nanoseconds", 0) / 1e9,
                  "is_moved" in told, "is_cut" in told)


def _with_checksum(fields: bytes) -> bytes:
    """The checksum is a CRC-32C."""
    crc = 0xFFFFFFFF
    for byte in fields:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return b"%s %08x" % (fields, crc ^ 0xFFFFFFFF)


def _sync_directory(path: pathlib.Path) -> None:
    with contextlib.suppress(PermissionError):
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


class _Cursor:
    """It has the format of `cairn watch --cursor`, so either can go on where the other ended."""

    def __init__(self, path: Path, watched: Path) -> None:
        self.path = pathlib.Path(path).resolve()
        if self.path.is_relative_to(os.path.realpath(watched)):
            raise ValueError(f"the cursor {path} must be outside the watched directory")
        self.path = pathlib.Path(reachable(str(self.path)))
        self.saved: tuple[bytes, int, int] | None = None  # They are cluster, inode and revision.
        try:
            with open(self.path, "rb") as file:
                words = file.read(4096).split()
        except FileNotFoundError:
            words = []
        if not words:
            return
        is_whole = len(words) == 6 and _with_checksum(b" ".join(words[:5])) == b" ".join(words)
        if not is_whole or words[:2] != [b"cairn-cursor", b"1"]:
            raise ValueError(f"{path} is corrupt or is not a cursor file")
        self.saved = words[2], int(words[3]), int(words[4])

    def save(self, page: Message, revision: int) -> None:
        place = page["cluster_id"], page["inode"], revision
        if place == self.saved:
            return
        fresh = self.path.with_name(f".{self.path.name}.new")
        with open(fresh, "wb") as file:
            file.write(_with_checksum(b"cairn-cursor 1 %s %d %d" % place) + b"\n")
            file.flush()
            os.fsync(file.fileno())
        fresh.replace(self.path)
        if self.saved is None:  # Without its cursor, a watch would skip changes after a crash.
            _sync_directory(self.path.parent)
        self.saved = place


def _read(directory: Directory, request: Message, waits: bool) -> Message:
    try:
        return (directory.wait if waits else directory.call)(FILES_READ_CHANGES, request)
    except OSError as error:
        if error.errno == errno.ERANGE:
            raise TooLate(error.strerror) from None
        raise


def _follow(directory: Directory, request: Message, page: Message, cursor: _Cursor | None,
            follow: bool) -> Iterator[Change]:
    last = page.get("newest", 0)
    with directory:
        while True:
            fresh_until = time.monotonic() + _ARRIVAL_LIFETIME_SECONDS
            # The two arrivals of an exchange share a revision.
            for revision, changes in itertools.groupby(page.get("changes", []),
                                                       operator.itemgetter("revision")):
                yield from map(_change_of, changes)
                if cursor:
                    cursor.save(page, revision)
                if (page.get("reports_arrivals") and time.monotonic() > fresh_until
                        and revision != page["changes"][-1]["revision"]):
                    page["through"] = revision
                    break
            request.update(after=page.get("through", 0), cluster_id=page["cluster_id"])
            if cursor:
                cursor.save(page, request["after"])
            if not follow and request["after"] >= last:
                return
            page = _read(directory, request, waits=follow)


def watch(path: Path, *, since: int | None = None, cursor: Path | None = None,
          only: Iterable[str] = (), follow: bool = True) -> Iterator[Change]:
    """Yields changes from all mounts below a directory, starting now, after revision `since`, or at
    the position saved in the file `cursor`. A change counts as handled when the next is requested.
    With `follow=False`, stops after reporting past changes."""
    kinds = [only] if isinstance(only, str) else list(only)
    if unknown := set(kinds) - set(CHANGE_KINDS):
        raise ValueError(f"invalid kind {min(unknown)!r} (valid kinds: {', '.join(CHANGE_KINDS)})")
    if since is not None and cursor is not None:
        raise ValueError("since and cursor are mutually exclusive")
    request: Message = {"after": since, "only": [CHANGE_KINDS[kind] for kind in kinds]}
    place = None if cursor is None else _Cursor(cursor, path)
    if place and place.saved:
        request.update(cluster_id=place.saved[0], after=place.saved[2])
    directory = Directory(path)
    page = _read(directory, request, waits=False)
    if "arrived" in kinds and "reports_arrivals" not in page:
        raise OSError(errno.EOPNOTSUPP, "'arrived' needs cluster version 4", os.fspath(path))
    if place and place.saved and place.saved[1] != page["inode"]:
        raise ValueError(f"{cursor} is the cursor of another directory")
    if place and not place.saved:
        place.save(page, page.get("through", 0))
    return _follow(directory, request, page, place, follow)
