#!/usr/bin/env python3
"""The current programs open what each release has stored, and finalize the upgrade from it."""

import json

from released import NEW, RELEASES
from harness import main, wait_until
from mixed_cluster import SERVERS, isolate, mixed_cluster
from sample_tree import assert_tree, make_tree

READY = """\
SERVER         HOST       SUPPORTS VERSION
metaserver 1   127.0.0.1  2
metaserver 2   127.0.0.1  2
metaserver 3   127.0.0.1  2
chunkserver 1  127.0.0.1  2
chunkserver 2  127.0.0.1  2
chunkserver 3  127.0.0.1  2
the cluster has version 1; 'cairn upgrade finalize' raises it to 2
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
    make_tree(mount / "new")
    cluster.meta_hash()


def assert_not_finalized(cluster):
    assert cluster.cairn("upgrade", "check").stdout == READY
    assert cluster.upgrade("check") == {
        "cluster_version": 1, "target_version": 2, "finalized": False, "ready": True,
        "blockers": [],
        "servers": [{"kind": f"{kind}server", "id": number, "host": "127.0.0.1", "answers": True,
                     "supports": 2} for kind, number in SERVERS]}
    refused = cluster.cairn("export", "set", "web", "--path", "/", check=False)
    assert refused.returncode == 1 and "cairn upgrade finalize" in refused.stderr, refused
    for words in ([], ["check", "now"], ["finalize", "--force"]):
        assert cluster.cairn("upgrade", *words, check=False).returncode == 2, words


def assert_absent_server_blocks(cluster):
    follower = cluster.leader() % 3 + 1
    cluster.stop("meta", follower)
    for verb in ("check", "finalize"):
        refused = cluster.cairn("upgrade", verb, check=False)
        assert refused.returncode == 6, refused
        assert (refused.stdout + refused.stderr).endswith(
            "the cluster has version 1 and cannot be raised to 2 yet:\n"
            f"  metaserver {follower} on 127.0.0.1 does not answer: start it or remove it\n")
    cluster.start("meta", follower)
    cluster.wait_full()
    assert cluster.formats() == {1}


def assert_finalizes_once(cluster):
    assert cluster.cairn("upgrade", "finalize").stdout == \
        "raised the cluster version from 1 to 2; older servers are refused from now on\n"
    assert cluster.cairn("upgrade", "finalize").stdout == "the cluster has version 2 already\n"
    assert cluster.upgrade("finalize") == {
        "changed": False, "previous_version": 2, "cluster_version": 2}
    assert cluster.cairn("upgrade", "check").stdout.endswith(
        "the cluster has version 2; there is nothing to finalize\n")
    wait_until(lambda: cluster.formats() == {2}, 60, "all directories to have format 2")
    cluster.cairn("export", "set", "web", "--path", "/stored")
    cluster.meta_hash()


def every_stored_cluster_opens_whole_and_can_be_finalized():
    assert RELEASES
    for release in RELEASES:
        with mixed_cluster() as cluster:
            cluster.open_stored(release)
            assert_whole(cluster, release)
            assert_not_finalized(cluster)
            assert_absent_server_blocks(cluster)
            assert_finalizes_once(cluster)


if __name__ == "__main__":
    isolate()
    main(every_stored_cluster_opens_whole_and_can_be_finalized)
