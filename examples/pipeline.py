#!/usr/bin/python3
"""Compresses each file that any host finishes writing in INBOX into OUTBOX. After a restart it
resumes where it stopped.

  pipeline.py INBOX OUTBOX
"""

import gzip
import pathlib
import stat
import sys

import cairn

inbox, outbox = map(pathlib.Path, sys.argv[1:])
changes = cairn.watch(inbox, cursor=outbox / ".cursor")
print("watching", flush=True)
for change in changes:
    # A file is finished when its writer closes it, or when it is moved to its name.
    is_finished = change.kind in ("written", "renamed") or change.is_moved
    source, target = inbox / change.path, outbox / f"{change.path}.gz"
    if not is_finished or not stat.S_ISREG(change.mode) or source.name.startswith("."):
        continue
    try:
        data = source.read_bytes()
    except FileNotFoundError:
        continue  # It has been removed or renamed since.
    target.parent.mkdir(parents=True, exist_ok=True)
    cairn.put(target, gzip.compress(data))  # Readers see all of it or nothing.
    print("compressed", change.path, flush=True)
