"""The kinds of files that servers keep, the ways in which each can be damaged, and which of that
health need not name."""

import fnmatch
import os
import stat

# For each kind of server, the name of each kind of file and where such files lie.
FILES = {
    "meta": {
        "identity": "identity", "lock": "lock", "ballast": "reserve/ballast",
        "facts": "log/facts", "segment": "log/*.log", "pointer": "state-current",
        "wal": "state*/*.log", "table": "state*/*.ldb", "manifest": "state*/MANIFEST-*",
        "current": "state*/CURRENT",
    },
    "chunk": {
        "identity": "identity", "spare": "spare/identity", "lock": "lock",
        "chunk": "chunks/*/*", "sealed": "chunks/*/*",
        "wal": "index/*.log", "table": "index/*.ldb", "manifest": "index/MANIFEST-*",
        "current": "index/CURRENT", "mark": "index/SYNCED",
    },
}

# The other files that a directory may hold.
EXEMPT = (
    "*/LOCK", "*/LOG", "*/LOG.old",  # LevelDB never reads them.
    "*.tmp", "*.dbtmp",  # They are overwritten before they get a name that counts.
    "log/snapshot",  # It exists only until it is installed, and a damaged one is fetched again.
    "disk-failed",  # It exists only on a disk that is out of use already.
    "reserve/ballast*",  # Nobody reads them, and a server makes missing ones.
    "cache-intact",  # It is empty. Without it a start is one after a power cut.
    "probe",  # Nobody reads it, and a server makes a missing one.
    "aside/*", "salvaged/*",  # They are kept for the operator, and are no copies that count.
)

# The pairs of file and damage that do not exist.
IMPOSSIBLE = {
    ("ballast", "zeros"), ("ballast", "older"),  # It has never been anything but zeros.
    ("spare", "older"), ("sealed", "older"),  # They were written once.
}

# The cases in which health may say nothing, as patterns of SERVER-FILE-DAMAGE-MOMENT.
UNNOTICED = {
    "Nobody reads its contents, and a start makes a missing one.":
        ["*-lock-*", "meta-ballast-*"],
    "The server replaces the whole file when it stops, before anybody has read it.":
        ["*-identity-*-running", "meta-facts-*-running"],
    "The server overwrites the mark at its stop, which mends the file if it is still there.":
        ["chunk-mark-*-bit-running", "chunk-mark-zeros-running", "chunk-mark-cut-running"],
    "LevelDB has the table open and cached, and may merge it into a new one before the stop.":
        ["*-table-*-running"],
    "A disk of an earlier release has no such file either, and the mark may lag.":
        ["chunk-spare-missing-*", "chunk-mark-missing-*", "chunk-mark-older-*"],
    "It differs only in how the last start ended, and in a count of starts that no vote needs.":
        ["meta-identity-older-*"],
    "These are the facts that a kill would have left, unless the term has changed.":
        ["meta-facts-older-stopped"],
    "The state's log has no synced mark, so it looks unsynced. The Raft log replays all of it.":
        ["meta-wal-zeros-*", "meta-wal-cut-*", "meta-wal-missing-*", "meta-wal-older-running",
         "meta-wal-older-stopped"],
    "It looks like a tail that was never synced. The other members bring it back.":
        ["meta-segment-last-bit-power", "meta-segment-cut-power", "meta-segment-missing-power",
         "meta-segment-older-power", "chunk-wal-last-bit-power", "chunk-wal-cut-power"],
    "A power cut may leave anything in an unsealed chunk. The journal or a member brings it back.":
        ["chunk-chunk-*-bit-power", "chunk-chunk-zeros-power", "chunk-chunk-cut-power",
         "chunk-chunk-missing-power", "chunk-chunk-older-power"],
}


def matches(name, patterns):
    return any(fnmatch.fnmatchcase(str(name), pattern) for pattern in patterns)


def may_be_unnoticed(case):
    return any(matches(case, patterns) for patterns in UNNOTICED.values())


def assert_kinds_are_known(kind, directory):
    names = [path.relative_to(directory) for path in directory.rglob("*") if path.is_file()]
    unknown = [name for name in names if not matches(name, [*FILES[kind].values(), *EXEMPT])]
    assert not unknown, f"{directory} has files that are in neither FILES nor EXEMPT: {unknown}"


def older_version(directory, name, pattern, images):
    """The latest other contents of a file in `images`, or None. A log, a table or a manifest takes
    the place of one with another number, whose contents count if it has no earlier ones itself."""
    versions = [image[name] for image in images if name in image]
    if name.parts[0] != "chunks":
        versions += [image[other] for image in images for other in sorted(image, reverse=True)
                     if matches(other, [pattern])]
    present = (directory / name).read_bytes()
    return next((version for version in versions if version and version != present), None)


def choose_file(directory, file, paths):
    """The one that was written last has the most to lose, unless it has hardly begun. The oldest
    chunk was sealed by a clean stop."""
    assert paths, f"{directory} has no {file} that can be damaged in this way"
    if file == "sealed":
        return min(paths, key=lambda path: path.stat().st_mtime_ns)
    return max(paths, key=lambda path: (used_bytes(path) > 1024, path.stat().st_mtime_ns, path))


def state_of(path):
    return path.exists() and (path.stat().st_mode, path.read_bytes())


def damage_file(directory, kind, file, damage, images):
    """`images` are earlier contents of the directory, the latest first."""
    pattern = FILES[kind][file]
    older = dict.fromkeys(directory.glob(pattern))
    if damage == "older":
        older = {path: version for path in older if (
            version := older_version(directory, path.relative_to(directory), pattern, images))}
    path = choose_file(directory, file, list(older))
    before = state_of(path)
    DAMAGES[damage](path, older[path])
    assert state_of(path) != before, f"{damage} has not changed {path}"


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


def go_back(path, older):
    overwrite(path, 0, older)
    os.truncate(path, len(older))


# Each gets the file, and `older` also gets its older version.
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
