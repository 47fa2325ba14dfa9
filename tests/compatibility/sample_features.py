"""Snapshots, clones, trash, quotas, a queue and the other state of cluster version 3.

`make_features` stores them. `describe_features` only reads, and its result is kept as features.txt.
`assert_features_work` uses each of them, so it can run only once on a cluster.
"""

import errno
import json
import os

from harness import binaries, run, wait_until
from sample_tree import MIB, describe, make_tree, pattern, write

USER, GROUP = 4001, 4002
SNAPSHOTS = ["first", "second"]


def cairn(*words, **options):
    return run(binaries() / "cairn", *words, **options).stdout


def assert_refused(code, function, *arguments):
    try:
        function(*arguments)
    except OSError as error:
        assert error.errno == code, error
    else:
        raise AssertionError(f"{function.__name__}{arguments} was not refused")


def make_snapshots_and_clones(top):
    project = top / "project"
    make_tree(project)
    os.truncate(project / "sparse", 2 * MIB)  # Each description reads it four times.
    cairn("snapshot", "create", project, "first")
    write(project / "large", 9000, offset=4000)
    os.truncate(project / "cut", 5000)
    (project / "empty").unlink()
    (project / "a/b").rename(project / "moved")
    cairn("snapshot", "create", project, "second")
    write(project / "large", 9000, offset=8000)
    cairn("clone", project / ".snapshots/first", top / "cloned-tree")
    cairn("clone", project / "large", top / "cloned-file")
    write(top / "cloned-file", 100, offset=12000)
    (top / "scheduled").mkdir()
    cairn("snapshot", "schedule", top / "scheduled", "--every", "1d", "--keep", "7d,4w")


def make_trash(place):
    (place / "tree").mkdir(parents=True)
    cairn("trash", "set", place, "--keep", "7d")  # Time counts only while the cluster runs.
    for name, size in (("tree/inline", 100), ("tree/chunk", 70000), ("replaced", 9000), ("new", 5)):
        write(place / name, size)
    (place / "new").rename(place / "replaced")
    run("rm", "-r", place / "tree")


def make_quotas(cluster, top):
    (top / "limited").mkdir()
    cluster.cairn("quota", "set", top / "limited", "--bytes", "4M", "--inodes", 3)
    cluster.cairn("quota", "set", "--user", USER, "--inodes", 1)
    cluster.cairn("quota", "set", "--group", GROUP, "--inodes", 1, "--soft-bytes", "1G")
    write(top / "limited/file", MIB)
    os.chown(top / "limited/file", USER, GROUP)


def make_queue(queue):
    cairn("queue", "create", queue, "--attempts", 1)
    cairn("queue", "put", queue, "--name", "failed", "failed")
    cairn("queue", "work", queue, "--until-empty", "--", "false")
    wait_until((queue / ".dead/failed").exists, 60, "the dead letter")
    for name in ("one", "two", "three"):
        cairn("queue", "put", queue, "--name", name, name)


def make_features(cluster, top):
    (top / "inbox").mkdir(parents=True)
    cairn("watch", top / "inbox", "--cursor", top / "cursor", "--no-follow")
    write(top / "inbox/letter", 10)
    make_snapshots_and_clones(top)
    make_trash(top / "removals")
    make_quotas(cluster, top)
    make_queue(top / "queue")
    (top / "frozen").mkdir()
    write(top / "frozen/file", 9000)
    cairn("freeze", top / "frozen", "--notice", "1s")


def describe_features(top):
    lines = describe(top)
    for name in SNAPSHOTS:
        lines += [f"{name}: {line}" for line in describe(top / "project/.snapshots" / name)]
    return lines


def assert_features_whole(top, release):
    found, expected = describe_features(top), (release / "features.txt").read_text().splitlines()
    assert found == expected, "\n".join(sorted(set(found) ^ set(expected)))


def assert_snapshots_and_clones_work(top):
    project, snapshots = top / "project", top / "project/.snapshots"
    assert sorted(os.listdir(snapshots)) == SNAPSHOTS
    assert "7d,4w" in cairn("snapshot", "schedule", top / "scheduled", "--json")
    changes = map(json.loads, cairn("snapshot", "diff", project, *SNAPSHOTS, "--json").splitlines())
    assert {(change["kind"], os.path.basename(change["path"])) for change in changes} >= {
        ("modified", "large"), ("modified", "cut"), ("removed", "empty"), ("renamed", "moved")}
    assert_refused(errno.EROFS, write, snapshots / "first/large", 1)

    writable = [project / "large", top / "cloned-file", top / "cloned-tree/large"]
    expected = {path: bytearray(path.read_bytes())
                for path in [*writable, snapshots / "second/large"]}
    cairn("snapshot", "create", project, "third")
    expected[snapshots / "third/large"] = (project / "large").read_bytes()
    cairn("snapshot", "restore", project / "large", "first", "--to", top / "restored")
    expected[top / "restored"] = (snapshots / "first/large").read_bytes()
    cairn("snapshot", "rm", project, "first")
    for offset, path in enumerate(writable, 6000):
        write(path, 5000, offset)
        expected[path][offset:offset + 5000] = pattern(f"{path.name} {offset}", 5000)
    for path, contents in expected.items():
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            assert file.read() == contents, path


def assert_trash_works(place):
    (place / "replaced").rename(place / "new")
    (place / "new").unlink()
    for name in ("tree", "replaced", "new"):
        cairn("trash", "restore", place / name)
    for name, size in (("tree/inline", 100), ("tree/chunk", 70000), ("replaced", 9000), ("new", 5)):
        assert (place / name).read_bytes() == pattern(f"{os.path.basename(name)} 0", size), name


def assert_quotas_work(cluster, place):
    quotas = json.loads(cluster.cairn("quota", "ls", "--json").stdout)["quotas"]
    assert [int(quota["used_bytes"]) for quota in quotas] == [MIB] * 3, quotas
    write(place / "second", MIB)
    assert_refused(errno.EDQUOT, os.chown, place / "second", USER, -1)
    assert_refused(errno.EDQUOT, os.chown, place / "second", -1, GROUP)
    assert_refused(errno.EDQUOT, os.mkdir, place / "third")
    assert_refused(errno.EDQUOT, write, place / "second", 3 * MIB, MIB)


def assert_queue_works(queue):
    def work():
        return cairn("queue", "work", queue, "--until-empty", "--", "cat").replace("\n", "")
    cairn("queue", "put", queue, "four")
    assert work() == "onetwothreefour"
    (queue / ".dead/failed").rename(queue / "failed")
    assert work() == "failed"


def assert_features_work(cluster, top):
    assert_snapshots_and_clones_work(top)
    assert_trash_works(top / "removals")
    assert_quotas_work(cluster, top / "limited")
    assert_queue_works(top / "queue")
    changes = cairn("watch", top / "inbox", "--cursor", top / "cursor", "--no-follow")
    assert f"created {top}/inbox/letter" in changes, changes
    assert_refused(errno.EPERM, write, top / "frozen/file", 1)
    cairn("thaw", top / "frozen")
    write(top / "frozen/file", 1)
    cluster.cairn("fsck")
    cluster.meta_hash()
