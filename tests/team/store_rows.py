"""Reads the LevelDB of a running server."""

import contextlib
import ctypes
import ctypes.util
import os
import pathlib
import shutil
import tempfile
from collections.abc import Iterator

from harness import wait_until


def leveldb_keys(directory: pathlib.Path) -> Iterator[bytes]:
    library = ctypes.CDLL(ctypes.util.find_library("leveldb"))

    def call(name: str, *arguments: object) -> ctypes.c_void_p:
        function = getattr(library, f"leveldb_{name}")
        function.restype = ctypes.c_void_p
        return ctypes.c_void_p(function(*arguments))

    library.leveldb_iter_valid.restype = ctypes.c_bool
    error, size = ctypes.c_char_p(), ctypes.c_size_t()
    database = call("open", call("options_create"), bytes(directory), ctypes.byref(error))
    if error.value:
        raise OSError(error.value.decode())
    rows = call("create_iterator", database, call("readoptions_create"))
    call("iter_seek_to_first", rows)
    while library.leveldb_iter_valid(rows):
        yield ctypes.string_at(call("iter_key", rows, ctypes.byref(size)), size.value)
        call("iter_next", rows)
    call("iter_destroy", rows)
    call("close", database)


def stored_keys(data: pathlib.Path) -> list[bytes]:
    """Reads a copy of the database, and copies again if a compaction interferes."""
    def attempt() -> list[bytes] | None:
        with tempfile.TemporaryDirectory() as copy, contextlib.suppress(OSError):
            current = max([*data.glob("index/CURRENT"), *data.glob("state*/CURRENT")],
                          key=os.path.getmtime)
            shutil.copytree(current.parent, copy, dirs_exist_ok=True)
            return list(leveldb_keys(pathlib.Path(copy)))
        return None

    return wait_until(attempt, 30, f"a readable copy of the database in {data}")
