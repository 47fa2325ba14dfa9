#!/usr/bin/env python3
"""The programs of a release and the current ones in one cluster.

  mixed_versions_test.py VERSION [CASE...]
"""

import concurrent.futures
import contextlib
import hashlib
import json
import os
import shutil
import signal
import sys
import threading

from released import NEW, NEW_VERSION, RELEASES, can_be_built, old_programs, version_of
from hand_made import mount_processes
from harness import main, run, wait_until
from mixed_cluster import SERVERS, SKIPPED, isolate, mixed_cluster, using
from mounts.lost_session_test import Program
from quota_race import PIECE, race
from sample_features import assert_features_whole, assert_features_work
from sample_tree import assert_tree, describe, make_tree, pattern, write
from snapshots.snapshot_test import read_anew, take
from storage.erasure_coding_test import apply, coded_directory, is_coded, uncached, write_odd_files

RELEASE = next(release for release in RELEASES if release.name == sys.argv[1])
OLD_VERSION = version_of(RELEASE)
STORED = (RELEASE / "tree.txt").read_text().splitlines()
FILE_BUFFER_BYTES = 64 << 20


@contextlib.contextmanager
def verified_load(first, second):
    """The two mounts take turns in writing a file that the other one reads."""
    stop = threading.Event()

    def verify(mount, number):
        found = (mount / f"load/{number}").read_bytes()
        assert found == pattern(f"{number} 0", 6000), f"file {number} differs"

    def work():
        count = 0
        while not stop.is_set():
            writer, reader = (first, second) if count % 2 else (second, first)
            write(writer / f"load/{count}", 6000)
            verify(reader, count)
            count += 1
        return count

    (first / "load").mkdir()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(work)
        try:
            yield
        finally:
            stop.set()
        written = running.result(180)
    assert written > 0
    for number in range(written):
        verify(first, number)
    print(f"     {written} files written and verified")


def exercise(cluster, name):
    """Each of the first two mounts makes every kind of change, and all metaservers agree."""
    first, second = cluster.mounts[:2]
    for writer, reader in ((first, second), (second, first)):
        top = f"{name}-{writer.name}"
        make_tree(writer / top)
        assert_tree(reader / top, describe(writer / top))
        assert (reader / top / "chunk").read_bytes() == pattern("chunk 0", 4097)
    cluster.meta_hash()


def assert_version_stays(cluster, words):
    if OLD_VERSION == NEW_VERSION:
        assert not cluster.upgrade("finalize")["changed"] and cluster.formats() == {OLD_VERSION}
        return
    refused = cluster.cairn("upgrade", "finalize", check=False)
    assert refused.returncode == 6 and words in refused.stderr, refused
    assert not cluster.upgrade("check")["ready"] and cluster.formats() == {OLD_VERSION}


def add_again(cluster, number):
    return cluster.cairn("meta", "add", cluster.frames[number], "--grpc", cluster.grpc[number],
                         check=False)


def start_empty_metaserver(cluster, number, programs):
    shutil.rmtree(cluster.data("meta", number))
    starts = cluster.log("meta", number).count("metaserver started")
    with using(programs):
        cluster.start("meta", number)
    wait_until(lambda: cluster.log("meta", number).count("metaserver started") > starts, 60,
               f"meta{number} to start")


def a_rolling_upgrade_and_the_way_back_lose_nothing():
    old = old_programs(RELEASE)
    with mixed_cluster() as cluster:
        cluster.open_stored(RELEASE, old)
        with verified_load(cluster.mount_with(old), cluster.mount_with(NEW)):
            exercise(cluster, "old-servers")
            cluster.replace("meta", 1, NEW)
            cluster.replace("chunk", 1, NEW)
            for leader in (1, 2):
                cluster.lead(leader)
                exercise(cluster, f"mixed-leader{leader}")
                assert_version_stays(cluster, "metaserver 2 on 127.0.0.1 runs an older release")
            for server in (("meta", 2), ("meta", 3), ("chunk", 2)):
                cluster.replace(*server, NEW)
            assert_version_stays(cluster, "runs an older release")
            cluster.replace("chunk", 3, NEW)
            exercise(cluster, "new-servers")
            cluster.cairn("upgrade", "check")
            for server in reversed(SERVERS):
                cluster.replace(*server, old)
                cluster.meta_hash()
            exercise(cluster, "back")
        fresh = cluster.mount_with(old)
        assert_tree(fresh / "stored", STORED)
        assert_tree(fresh / "load", describe(cluster.mounts[1] / "load"))
        if OLD_VERSION >= 3:
            assert_features_whole(fresh / "features", RELEASE)
        with using(old):
            cluster.cairn("fsck")


def a_new_mount_survives_its_crashes_beside_old_servers():
    old = old_programs(RELEASE)
    with mixed_cluster() as cluster:
        cluster.open_stored(RELEASE, old)
        new, other = cluster.mount_with(NEW), cluster.mount_with(old)
        log = cluster.directory / f"log/{new.name}.log"

        def crash(count):
            worker, = mount_processes(new)
            os.kill(worker, signal.SIGKILL)
            wait_until(lambda: log.read_text().count("recovered from the crash") == count, 90,
                       "the recovery")

        with contextlib.closing(Program(new)) as writer:
            write(other / "file", 100_000)
            writer.do("(file := at('file', os.O_RDWR | os.O_APPEND))",
                      "fcntl.flock(file, fcntl.LOCK_EX)", "os.write(file, b'kept')",
                      "os.fsync(file)")
            run(NEW / "cairn", "sync", new)
            crash(1)
            assert run("flock", "-n", other / "file", "true", check=False).returncode == 1
            for number in (1, 2, 3):
                cluster.pause("chunk", number)
            writer.do("os.write(file, b'lost')")
            crash(2)
            for number in (1, 2, 3):
                cluster.resume("chunk", number)
            assert writer.ask("os.fsync(file)") == "EIO"
        assert 'lost writes path="/file"' in log.read_text()
        run("flock", "-w", "90", other / "file", "true")
        assert (other / "file").read_bytes()[100_000:] in (b"kept", b"keptlost")
        run(NEW / "cairn", "resume", new)
        exercise(cluster, "recovered")


def stored_features_work_through_a_mount_of_one_release_and_a_leader_of_the_other():
    old = old_programs(RELEASE)
    for client, leader in ((old, 1), (NEW, 2)):
        with mixed_cluster() as cluster:
            cluster.open_stored(RELEASE, old)
            cluster.replace("meta", 1, NEW)
            cluster.replace("chunk", 1, NEW)
            cluster.lead(leader)
            top = cluster.mount_with(client) / "features"
            with using(client):
                assert_features_whole(top, RELEASE)
                assert_features_work(cluster, top)


def snapshots_travel_between_the_releases():
    old = old_programs(RELEASE)
    with mixed_cluster() as cluster:
        cluster.open_stored(RELEASE)
        cluster.stop("meta", 2)
        with using(old):
            cluster.start("meta", 2)
        cluster.meta_hash()
        # The old release hands the lead to a newcomer too early, so it is not asked to.
        for leader, number, programs in ((2, 3, NEW), (1, 2, old)):
            cluster.lead(leader)
            cluster.cairn("meta", "remove", number)
            cluster.stop("meta", number)
            start_empty_metaserver(cluster, number, programs)
            added = add_again(cluster, number)
            assert added.returncode == 0, added
            cluster.meta_hash()
            assert (cluster.data("meta", number) / "state-current").exists(), "no snapshot was sent"
        assert cluster.formats() == {OLD_VERSION}


def assert_old_server_ends(cluster, kind, number, words):
    with using(old_programs(RELEASE)):
        cluster.start(kind, number)
    assert cluster.processes[f"{kind}{number}"].wait(60) != 0
    assert words in cluster.log(kind, number), words


def after_finalizing_old_servers_are_refused_and_old_clients_are_not():
    old = old_programs(RELEASE)
    with mixed_cluster() as cluster:
        cluster.open_stored(RELEASE)
        with verified_load(cluster.mount_with(old), cluster.mount_with(NEW)):
            assert cluster.upgrade("finalize") == {
                "changed": True, "previous_version": OLD_VERSION, "cluster_version": NEW_VERSION}
            cluster.cairn("export", "set", "test", "--path", "/stored", "--ro")
            exercise(cluster, "finalized")
        assert_tree(cluster.mount_with(old) / "stored", STORED)
        with using(old):
            assert len(cluster.status()["chunkservers"]) == 3
        wait_until(lambda: cluster.formats() == {NEW_VERSION}, 60, "all directories to be raised")
        cluster.lead(1)
        for kind in ("meta", "chunk"):
            cluster.stop(kind, 3)
            assert_old_server_ends(cluster, kind, 3,
                                   f"has format {NEW_VERSION}, this program knows format")

        cluster.cairn("meta", "remove", 3)
        start_empty_metaserver(cluster, 3, old)
        refused = add_again(cluster, 3)
        assert refused.returncode == 1 and "runs an older release" in refused.stderr, refused
        cluster.stop("meta", 3)
        start_empty_metaserver(cluster, 3, NEW)
        added = add_again(cluster, 3)
        assert added.returncode == 0 and cluster.formats() == {NEW_VERSION}, added
        cluster.meta_hash()

        shutil.rmtree(cluster.data("chunk", 3))
        assert_old_server_ends(cluster, "chunk", 3,
                               f"this chunkserver supports only version {OLD_VERSION}")


def an_old_mount_passes_a_quota_by_at_most_its_buffer():
    with mixed_cluster() as cluster:
        cluster.open_stored(RELEASE)
        refused = cluster.cairn("quota", "set", "--user", 1, "--bytes", "1G", check=False)
        assert refused.returncode != 0 and "cairn upgrade finalize" in refused.stderr, refused
        mounts = [cluster.mount_with(each) for each in (NEW, NEW, NEW, old_programs(RELEASE))]
        cluster.upgrade("finalize")
        wait_until(lambda: cluster.cairn("quota", "ls", check=False).returncode == 0, 60, "sums")
        used, errors = race(cluster, mounts, 1024, lambda: cluster.kill("meta", cluster.leader()))
        assert errors == ["EDQUOT"] * 3 + ["ENOSPC"]
        assert 0.99 * 1024 * PIECE <= used <= 1024 * PIECE + FILE_BUFFER_BYTES


def a_cluster_with_an_old_founder_begins_at_its_version():
    with mixed_cluster() as cluster:
        cluster.write_files()
        for number, programs in ((1, NEW), (2, NEW), (3, old_programs(RELEASE))):
            with using(programs):
                cluster.start("meta", number)
        cluster.found()
        assert cluster.upgrade("check")["cluster_version"] == OLD_VERSION
        cluster.meta_hash()


def an_old_mount_writes_through_snapshots_and_reads_them():
    with mixed_cluster() as cluster:
        cluster.write_files()
        for server in SERVERS:
            cluster.start(*server)
        cluster.found()
        cluster.wait_full()
        old, new = cluster.mount_with(old_programs(RELEASE)), cluster.mount_with(NEW)
        (old / "top").mkdir()
        model, past = bytearray(), []
        with open(old / "top/file", "w+b", buffering=0) as file:
            for number in range(5):
                for at in (len(model), 100):
                    data = os.urandom(100_000)
                    os.pwrite(file.fileno(), data, at)
                    model[at:at + len(data)] = data
                take(new / "top", str(number))
                past.append(bytes(model))
                os.fsync(file)
                assert read_anew(file.fileno(), len(model), 0) == model
        for mount in (old, new):
            for number, contents in enumerate(past):
                assert (mount / f"top/.snapshots/{number}/file").read_bytes() == contents


def what_an_old_mount_writes_is_mirrored():
    with mixed_cluster() as cluster:
        cluster.write_files()
        for server in SERVERS:
            cluster.start(*server)
        cluster.found()
        cluster.wait_full()
        old, new = cluster.mount_with(old_programs(RELEASE)), cluster.mount_with(NEW)
        make_tree(old / "top")
        run(NEW / "cairn", "mirror", "add", new / "top", "m")
        with open(old / "top/image", "w+b", buffering=0) as file:
            for size in (5 << 20, 5000):
                os.pwrite(file.fileno(), os.urandom(size), 100)
                os.fsync(file)
                run(NEW / "cairn", "mirror", "run", new / "top", "m", new / "copy")
                run("cmp", old / "top/image", old / "copy/image")
        run(NEW / "cairn", "mirror", "verify", new / "top", "m", new / "copy")
        run(NEW / "cairn", "mirror", "add", new / "top", "tape")
        run(NEW / "cairn", "mirror", "run", new / "top", "tape", "--",
            "cmp", "image", old / "top/.snapshots/mirror-tape/image")


def an_old_mount_never_misreads_a_journal():
    def write_journal(path):
        with open(path, "wb", buffering=0) as file:
            file.write(data)
            os.fsync(file)

    def is_inline(path):
        return not json.loads(cluster.cairn("where", path, "--json").stdout)["chunks"]

    def new_journals_use_chunks():
        (new / "b-journal").unlink(missing_ok=True)
        write_journal(new / "b-journal")
        return not is_inline(new / "b-journal")

    data = os.urandom(20_000)
    with mixed_cluster() as cluster:
        cluster.write_files()
        for server in SERVERS:
            cluster.start(*server)
        cluster.found()
        cluster.wait_full()
        leaving, new = cluster.mount_with(NEW), cluster.mount_with(NEW)
        write_journal(leaving / "a-journal")
        run("umount", leaving)
        assert is_inline(new / "a-journal")
        old = cluster.mount_with(old_programs(RELEASE))
        for number in range(20):  # The old mount asks for a delegation of the files.
            (old / str(number)).touch()
            (old / str(number)).unlink()
        assert (old / "a-journal").stat().st_size == len(data)
        refused = run("cat", old / "a-journal", check=False)
        assert refused.returncode == 1 and not refused.stdout, refused
        assert (new / "a-journal").read_bytes() == data
        wait_until(new_journals_use_chunks, 10, "the new mount to hear of the old one")
        assert (old / "b-journal").read_bytes() == data


def an_old_mount_reads_and_overwrites_coded_files():
    def assert_contents():
        for mount in (old, new):
            for name, model in models.items():
                assert uncached(mount / "cold" / name) == hashlib.sha256(model).hexdigest(), name

    with mixed_cluster() as cluster:
        cluster.write_files()
        for server in SERVERS:
            cluster.start(*server)
        cluster.found()
        cluster.wait_full()
        new = cluster.mount_with(NEW)
        cold = coded_directory(cluster)
        models = {path.name: bytearray(path.read_bytes()) for path in write_odd_files(cold)}
        apply(cluster, cold)
        assert all(is_coded(cluster, cold / name) for name in models)
        old = cluster.mount_with(old_programs(RELEASE))
        assert_contents()

        for name, model in models.items():
            with open(old / "cold" / name, "r+b", buffering=0) as file:
                # Within a block, across two chunks, and at the end.
                for at, size in ((5000, 100), ((4 << 20) - 70_000, 300_000), (len(model), 5000)):
                    model[at:at + size] = data = os.urandom(size)
                    os.pwrite(file.fileno(), data, at)
                os.fsync(file)
        for size in (3_000_001, 6_000_000):
            os.truncate(old / "cold/cut", size)
            models["cut"] = models["cut"][:size].ljust(size, b"\0")
        assert_contents()
        refused = cluster.cairn("layout", "apply", cold, "--less-safe", check=False)
        assert refused.returncode != 0 and "0.3 or older" in refused.stderr, refused

        run("umount", old)
        apply(cluster, cold)
        old = cluster.mount_with(old_programs(RELEASE))
        assert_contents()
        cluster.cairn("fsck")


if __name__ == "__main__":
    if not can_be_built(RELEASE):
        print(f"skipped: release {RELEASE.name} does not compile on this system")
        sys.exit(SKIPPED)
    isolate()
    del sys.argv[1]
    cases = [a_rolling_upgrade_and_the_way_back_lose_nothing, snapshots_travel_between_the_releases,
             an_old_mount_writes_through_snapshots_and_reads_them,
             an_old_mount_never_misreads_a_journal, what_an_old_mount_writes_is_mirrored,
             a_cluster_with_an_old_founder_begins_at_its_version]
    if OLD_VERSION < NEW_VERSION:
        cases.append(after_finalizing_old_servers_are_refused_and_old_clients_are_not)
    if OLD_VERSION < 3:
        cases.append(an_old_mount_passes_a_quota_by_at_most_its_buffer)
    else:
        cases.append(stored_features_work_through_a_mount_of_one_release_and_a_leader_of_the_other)
        cases.append(an_old_mount_reads_and_overwrites_coded_files)
        cases.append(a_new_mount_survives_its_crashes_beside_old_servers)
    main(*cases)
