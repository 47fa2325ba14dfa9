#!/usr/bin/env python3
"""The current programs open what each release has stored, and finalize the upgrade from it."""

import json

from released import NEW, NEW_VERSION, RELEASES, version_of
from harness import main, run, wait_until
from mixed_cluster import SERVERS, isolate, mixed_cluster
from sample_features import assert_features_whole, assert_features_work
from sample_tree import assert_tree, make_tree

READY = """\
SERVER         HOST       SUPPORTS VERSION
metaserver 1   127.0.0.1  {new}
metaserver 2   127.0.0.1  {new}
metaserver 3   127.0.0.1  {new}
chunkserver 1  127.0.0.1  {new}
chunkserver 2  127.0.0.1  {new}
chunkserver 3  127.0.0.1  {new}
the cluster has version {old}; 'cairn upgrade finalize' raises it to {new}
"""


def assert_whole(cluster, release):
    mount = cluster.mount_with(NEW)
    assert_tree(mount / "stored", (release / "tree.txt").read_text().splitlines())
    cluster.cairn("scrub", "start", "--wait")
    for server in cluster.status()["chunkservers"]:
        damage = server["checksum_errors"], server["scrub"]["differing_chunks"]
        assert damage == ("0", "0"), server
    cluster.cairn("fsck")
    where = json.loads(cluster.cairn("where", mount / "stored/two-copies/file", "--json").stdout)
    assert (where["copies"], len(where["chunks"])) == (2, 3), where
    if version_of(release) >= 2:
        assert "/stored/a" in cluster.cairn("export", "ls").stdout
    make_tree(mount / "new")
    cluster.meta_hash()


def assert_not_finalized(cluster, old):
    assert cluster.cairn("upgrade", "check").stdout == READY.format(old=old, new=NEW_VERSION)
    assert cluster.upgrade("check") == {
        "cluster_version": old, "target_version": NEW_VERSION, "finalized": False, "ready": True,
        "blockers": [],
        "servers": [{"kind": f"{kind}server", "id": number, "host": "127.0.0.1", "answers": True,
                     "supports": NEW_VERSION} for kind, number in SERVERS]}
    if old == 1:
        refused = cluster.cairn("export", "set", "web", "--path", "/", check=False)
        assert refused.returncode == 1 and "cairn upgrade finalize" in refused.stderr, refused
    if old < 3:
        path = cluster.mount / "too-early"
        for words in (["put", path, "x"], ["lock", "run", path, "true"],
                      ["trash", "set", cluster.mount, "--keep", "1d"]):
            refused = run(NEW / "cairn", *words, check=False)
            assert refused.returncode == 1 and "cairn upgrade finalize" in refused.stderr, refused
    for words in ([], ["check", "now"], ["finalize", "--force"]):
        assert cluster.cairn("upgrade", *words, check=False).returncode == 2, words


def assert_absent_server_blocks(cluster, old):
    follower = cluster.leader() % 3 + 1
    cluster.stop("meta", follower)
    for verb in ("check", "finalize"):
        refused = cluster.cairn("upgrade", verb, check=False)
        assert refused.returncode == 6, refused
        assert (refused.stdout + refused.stderr).endswith(
            f"the cluster has version {old} and cannot be raised to {NEW_VERSION} yet:\n"
            f"  metaserver {follower} on 127.0.0.1 is unreachable: start it or remove it\n")
    cluster.start("meta", follower)
    cluster.wait_full()
    assert cluster.formats() == {old}


def assert_finalizes(cluster, old):
    new = NEW_VERSION
    assert cluster.cairn("upgrade", "finalize").stdout == \
        f"raised the cluster version from {old} to {new}; older servers are refused from now on\n"


def assert_finalized(cluster):
    new = NEW_VERSION
    assert cluster.cairn("upgrade", "finalize").stdout == \
        f"the cluster has version {new} already\n"
    assert cluster.upgrade("finalize") == {
        "changed": False, "previous_version": new, "cluster_version": new}
    assert cluster.cairn("upgrade", "check").stdout.endswith(
        f"the cluster has version {new}; there is nothing to finalize\n")
    wait_until(lambda: cluster.formats() == {new}, 60, "all directories to have the new format")
    cluster.cairn("export", "set", "web", "--path", "/stored")
    cluster.meta_hash()


def assert_counts_once(cluster):
    wait_until(lambda: "FILES_COUNTED" in cluster.cairn("events").stdout, 60, "the count to end")
    kept, walked = (json.loads(cluster.cairn("du", "-s", "--json", cluster.mount, *more).stdout)
                    for more in ([], ["--walk"]))
    assert kept.pop("allocated_bytes") and kept == walked, (kept, walked)
    assert "sums" not in json.loads(cluster.cairn("fsck", "--json").stdout)


def assert_trash_is_off_until_it_is_set(cluster):
    assert "are not kept" in run(NEW / "cairn", "trash", "ls", cluster.mount).stdout
    run(NEW / "cairn", "trash", "set", cluster.mount, "--keep", "1d")
    path = cluster.mount / "stored/two-copies/file"
    before = path.read_bytes()
    run("rm", "-r", path.parent)
    run(NEW / "cairn", "trash", "restore", path.parent)
    assert path.read_bytes() == before


def every_stored_cluster_opens_whole_and_can_be_finalized():
    assert RELEASES
    for release in RELEASES:
        with mixed_cluster() as cluster:
            cluster.open_stored(release)
            assert_whole(cluster, release)
            old = version_of(release)
            if old < NEW_VERSION:
                assert_not_finalized(cluster, old)
                assert_absent_server_blocks(cluster, old)
                assert_finalizes(cluster, old)
            assert_finalized(cluster)
            if old < 3:
                assert_counts_once(cluster)
                assert_trash_is_off_until_it_is_set(cluster)
            else:
                assert_features_whole(cluster.mount / "features", release)
                assert_features_work(cluster, cluster.mount / "features")


if __name__ == "__main__":
    isolate()
    main(every_stored_cluster_opens_whole_and_can_be_finalized)
