"""The kinds of files that servers keep, and the ways in which each can be damaged."""

import os
import stat

# For each kind of server, the name of each kind of file and where such files lie.
FILES = {
    "meta": {
        "identity": "identity", "lock": "lock", "ballast": "reserve/ballast",
        "facts": "log/facts", "segment": "log/*.log",
        "wal": "state/*.log", "table": "state/*.ldb", "manifest": "state/MANIFEST-*",
        "current": "state/CURRENT",
    },
    "chunk": {
        "identity": "identity", "spare": "spare/identity", "lock": "lock",
        "chunk": "chunks/**/*",
        "wal": "index/*.log", "table": "index/*.ldb", "manifest": "index/MANIFEST-*",
        "current": "index/CURRENT", "mark": "index/SYNCED",
    },
}


def newest(directory, pattern):
    """The file of this kind that was written last, which is the one with the most to lose."""
    paths = [path for path in directory.glob(pattern) if path.is_file()]
    assert paths, f"{directory} has no {pattern}"
    return max(paths, key=lambda path: (path.stat().st_mtime_ns, path.name))


def used_bytes(path):
    """Logs are padded with zeros, and damage to the padding would prove nothing."""
    return len(path.read_bytes().rstrip(b"\0")) or path.stat().st_size


def overwrite(path, offset, data):
    """In place, so that a server which has the file open sees it."""
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


def flip_at(share):
    def flip(path, _):
        offset = int((used_bytes(path) - 1) * share)
        overwrite(path, offset, bytes([path.read_bytes()[offset] ^ 0x10]))
    return flip


def go_back(path, earlier_versions):
    present = path.read_bytes()
    older = next((version for version in earlier_versions if version != present), present)
    overwrite(path, 0, older)
    os.truncate(path, len(older))


# Each gets the file, and earlier contents of it or of its predecessor, the latest first.
DAMAGES = {
    "first-bit": flip_at(0),
    "middle-bit": flip_at(0.5),
    "last-bit": flip_at(1),
    "zeros": lambda path, _: overwrite(path, 0, bytes(used_bytes(path))),
    "cut": lambda path, _: os.truncate(path, used_bytes(path) // 2),
    "missing": lambda path, _: path.unlink(),
    "older": go_back,
    "eio": lambda path, _: path.chmod(path.stat().st_mode | stat.S_ISVTX),  # See bad_sectors.c.
}
