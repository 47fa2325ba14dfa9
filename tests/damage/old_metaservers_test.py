#!/usr/bin/env python3
"""Metaservers start from old images or as clones (rule M9)."""

import shutil

from damage_cluster import SERVERS, run, wait_until
from isolated_cases import main
from metaservers import a_follower, members


def take_image(cluster, number):
    run("cp", "-a", cluster.data("meta", number), cluster.root / f"image{number}")


def put_image_back(cluster, number):
    shutil.rmtree(cluster.data("meta", number))
    run("cp", "-a", cluster.root / f"image{number}", cluster.data("meta", number))


def write_with_images_taken(cluster):
    for number in (1, 2, 3):
        take_image(cluster, number)
    cluster.start_all()
    cluster.wait_full()
    cluster.attach()
    cluster.write_round()
    cluster.meta_hash()


def wait_for(cluster, code):
    return wait_until(lambda: [item for item in cluster.health() if item["code"] == code], 30, code)


def refill(cluster, later_starts):
    write_with_images_taken(cluster)
    old = a_follower(cluster)
    for _ in range(later_starts):
        cluster.stop("meta", old)
        cluster.start("meta", old)
        cluster.wait_full()
    cluster.kill("meta", old)
    put_image_back(cluster, old)
    cluster.start("meta", old)
    assert cluster.frames[old] in wait_for(cluster, "META_DAMAGED")[0]["subject"]
    cluster.meta_hash()
    cluster.kill("meta", 6 - old - cluster.leader())
    cluster.write_round()
    cluster.assert_files_whole()


def one_that_repeats_its_incarnation_is_refilled(cluster):
    refill(cluster, 0)


def one_with_a_smaller_incarnation_is_refilled(cluster):
    refill(cluster, 2)


def two_old_images_do_not_outvote_the_third(cluster):
    write_with_images_taken(cluster)
    cluster.detach()
    for server in reversed(SERVERS):
        cluster.stop(*server)
    for number in (1, 2):
        put_image_back(cluster, number)
    cluster.start("meta", 3)
    wait_for(cluster, "META_NO_QUORUM")
    cluster.pause("meta", 3)
    for number in (1, 2):
        cluster.start("meta", number)
    cluster.resume("meta", 3)
    for number in (1, 2, 3):
        cluster.start("chunk", number)
    cluster.attach()
    cluster.assert_files_whole()
    cluster.meta_hash()


def has_committed_in_new_term(cluster):
    return any(row["role"] == "leader" and row["applied_index"] == row["last_index"]
               for row in members(cluster))


def a_third_that_returns_to_old_images_is_not_overwritten(cluster):
    write_with_images_taken(cluster)
    cluster.detach()
    for server in reversed(SERVERS):
        cluster.stop(*server)
    for number in (1, 2):
        put_image_back(cluster, number)
        cluster.start("meta", number)
    wait_until(lambda: has_committed_in_new_term(cluster), 30, "the old images to go on")
    cluster.start("meta", 3)
    assert "old images" in wait_for(cluster, "META_CONFLICT")[0]["text"]
    wait_for(cluster, "META_NO_LEADER")
    # The way out that the manual gives: the old images are put back once more.
    for number in (1, 2, 3):
        cluster.stop("meta", number)
    for number in (1, 2):
        put_image_back(cluster, number)
    for server in reversed(SERVERS):
        cluster.start(*server)
    cluster.attach()
    cluster.assert_files_whole()


def a_clone_takes_no_part_and_is_named(cluster):
    write_with_images_taken(cluster)
    original = cluster.leader()
    cluster.write_config("meta4", 'listen = "127.0.0.1:17404"\ngrpc_listen = "127.0.0.1:17504"\n')
    for suffix in ("crt", "key"):
        tls = cluster.directory / "tls"
        shutil.copy(tls / f"meta{original}.{suffix}", tls / f"meta4.{suffix}")
    run("cp", "-a", cluster.root / f"image{original}", cluster.data("meta", 4))
    cluster.start("meta", 4)
    assert cluster.frames[original] in wait_for(cluster, "META_CLONED")[0]["subject"]
    log = cluster.root / "log/meta4.log"
    wait_until(lambda: "is a clone of" in log.read_text(), 30, "the clone to say what it is")
    cluster.kill("meta", original)
    cluster.write_round()
    cluster.assert_files_whole()
    assert "elected leader" not in log.read_text()


if __name__ == "__main__":
    main({case.__name__: case for case in (
        one_that_repeats_its_incarnation_is_refilled, one_with_a_smaller_incarnation_is_refilled,
        two_old_images_do_not_outvote_the_third,
        a_third_that_returns_to_old_images_is_not_overwritten,
        a_clone_takes_no_part_and_is_named)})
