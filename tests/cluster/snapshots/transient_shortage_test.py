"""A shortage that the cluster can end by other means costs no trash entry and fails no write."""

import contextlib
import os
import subprocess

from accounting.books_test import CAIRN, SMALL
from harness import cluster, main, run, wait_until
from snapshots.retained_space_test import stored_mib, write_at
from snapshots.trash_test import (MIB, assert_large_files_stay, fill, free_mebibytes, held, listed,
                                  trash)
from storage.near_full_test import filled_up

THESIS = b"thesis\n" * 100_000


def remove_thesis(path):
    write_at(path, 0, THESIS)
    path.unlink()
    run(CAIRN, "sync", path.parent)


def assert_restorable(path):
    trash("restore", path)
    assert path.read_bytes() == THESIS


def chunks_deleted_during_an_outage_do_not_displace_the_trash():
    """On a smaller disk, aside/ would give way before the trash does."""
    with cluster(meta=1) as c:
        c.give_disks(1400)
        capacity = wait_until(lambda: free_mebibytes(c.mount), 20, "df to know the space")
        third = capacity // 3
        fill(c.mount / "ballast", int(capacity * 0.75) - third)
        fill(c.mount / "old", third)
        remove_thesis(c.mount / "thesis")
        c.kill("chunk", 2)
        (c.mount / "old").unlink()
        trash("empty", c.mount / "old")
        wait_until(lambda: stored_mib(c) < capacity * 0.45, 60, "the old chunks to go")
        fill(c.mount / "new", third)
        c.start("chunk", 2)
        c.wait_healthy(ignore=["TRASH_PURGED_EARLY"])
        assert_large_files_stay(c, ["thesis"])
        assert os.listdir(c.directory / "chunk2/aside")
        assert capacity * 0.2 < free_mebibytes(c.mount) < capacity * 0.3
        assert_restorable(c.mount / "thesis")
        write_at(c.mount / "rest", 0, b"x" * (capacity // 5 * MIB))


def the_repairs_during_a_reboot_do_not_displace_the_trash():
    with cluster(meta=1, chunkservers=4) as c:
        c.give_disks(500)
        capacity = wait_until(lambda: free_mebibytes(c.mount), 20, "df to know the space")
        for number in range(int(capacity * 0.7)):
            write_at(c.mount / str(number), 0, b"x" * MIB)
        remove_thesis(c.mount / "thesis")
        c.kill("chunk", 2)
        wait_until(lambda: free_mebibytes(c.mount) < capacity * 3 / 4 * 0.14, 120, "the repairs")
        assert_large_files_stay(c, ["thesis"])
        c.start("chunk", 2)
        assert_large_files_stay(c, ["thesis"])
        c.wait_healthy(ignore=["TRASH_PURGED_EARLY"])
        assert_restorable(c.mount / "thesis")


def a_leader_with_a_full_disk_lets_another_member_lead():
    with cluster(meta=3, chunkservers=1, copies=1) as c:
        c.give_disks(600, "meta*")
        remove_thesis(c.mount / "before")
        leader = c.leader()
        space = os.statvfs(c.directory / f"meta{leader}")
        run("fallocate", "-l", space.f_bavail * space.f_frsize - 12 * MIB,
            c.directory / f"meta{leader}/filler")
        wait_until(lambda: c.leader() != leader, 20, "another leader")
        wait_until(lambda: not trash("ls", c.mount).stderr, 10, "the trash to keep again")
        remove_thesis(c.mount / "after")
        assert "META_FULL" in c.health_codes()
        assert_restorable(c.mount / "before")
        assert_restorable(c.mount / "after")


def a_database_is_readable_while_the_metaservers_disk_is_full():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        c.give_disks(600, "meta1")
        run("sqlite3", c.mount / "db", "create table t(x); insert into t values (7)")
        with filled_up(c.directory / "meta1", c.pid("meta1")):
            wait_until(lambda: "META_FULL" in c.health_codes(), 10, "health to say so")
            assert run("sqlite3", c.mounts[1] / "db", "select * from t").stdout == "7\n"
            trash("set", c.mount, "--keep", "off")


def a_write_gets_the_space_that_bypasses_the_trash():
    with cluster(trash="off", **SMALL) as c:
        c.give_disks(200)
        old = c.mount / "old"
        write_at(old, 0, b"x" * (40 * MIB))
        c.stop("chunk", 1)  # Seals the chunks, whose space then returns more slowly.
        c.start("chunk", 1)
        for number, free in enumerate([lambda: os.truncate(old, 16 * MIB), old.unlink]):
            full = run("dd", "if=/dev/zero", f"of={c.mount}/all{number}", "bs=1M", "conv=fsync",
                       check=False)
            assert "No space left" in full.stderr, full
            free()
            write_at(c.mount / f"new{number}", 0, bytes(2 * MIB))


def a_flow_of_small_removals_does_not_turn_enospc_into_a_timeout():
    with cluster(mounts=2, **SMALL) as c:
        c.give_disks(200)
        small = [c.mount / str(number) for number in range(60)]
        for path in small:
            write_at(path, 0, b"x" * 8192)
        small.pop().unlink()
        assert_large_files_stay(c, ["59"])
        trash("set", c.mount, "--keep", "1d")
        dd = ["dd", "if=/dev/zero", f"of={c.mounts[1]}/all", "bs=1M", "conv=fsync"]
        with subprocess.Popen(dd, stderr=subprocess.PIPE, text=True) as writer:
            while small and writer.poll() is None:
                small.pop().unlink()
                run(CAIRN, "sync", c.mount)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    writer.wait(0.7)
            assert "No space left" in writer.stderr.read()
        assert small, "the write waited until the removals ended"


def a_removal_alone_purges_nothing_from_a_nearly_full_cluster():
    with cluster(**SMALL) as c:
        c.give_disks(400)
        capacity = wait_until(lambda: free_mebibytes(c.mount), 20, "df to know the space")
        fill(c.mount / "ballast", int(capacity * 0.7))
        fill(c.mount / "work", int(capacity * 0.17))
        wait_until(lambda: "TRASH_PURGED_EARLY" in c.health_codes(), 20, "health to warn")
        assert_large_files_stay(c, [])
        trash("set", c.mount, "--keep", "1d")
        (c.mount / "work").unlink()
        fill(c.mount / "little", 2)
        assert_large_files_stay(c, ["work"])
        c.stop("meta", 1)
        c.start("meta", 1)
        trash("set", c.mount, "--keep", "1d")
        assert_large_files_stay(c, ["work"])
        fill(c.mount / "much", int(capacity * 0.07))
        wait_until(lambda: listed(c.mount) == [], 20, "the trash to be purged for new data")


def space_that_is_missing_for_a_moment_does_not_displace_the_trash():
    """Chunks that a disk is deleting look like this foreign file: neither stored nor free."""
    with cluster(**SMALL) as c:
        c.give_disks(400)
        capacity = wait_until(lambda: free_mebibytes(c.mount), 20, "df to know the space")
        fill(c.mount / "ballast", int(capacity * 0.8))
        remove_thesis(c.mount / "thesis")
        assert_large_files_stay(c, ["thesis"])
        run("fallocate", "-l", (free_mebibytes(c.mount) - 14) * MIB, c.directory / "chunk1/filler")
        wait_until(lambda: free_mebibytes(c.mount) < 20, 20, "df to show it")
        assert_large_files_stay(c, ["thesis"])
        wait_until(lambda: listed(c.mount) == [], 60, "the purge, because the shortage lasts")


def a_file_and_its_clone_leave_the_trash_together():
    with cluster(**SMALL) as c:
        c.give_disks(400)
        capacity = wait_until(lambda: free_mebibytes(c.mount), 20, "df to know the space")
        (c.mount / "a").mkdir()
        for number in range(30):
            fill(c.mount / f"a/{number}", 4)
        run("sh", "-ec", f"{CAIRN} clone a b; for f in b/*; do echo edit >>$f; done; rm b/* a/*",
            cwd=c.mount)
        # Shared chunks count as live files until the leader has found that only the trash has them.
        wait_until(lambda: held(c)["stored_bytes"] >= 120 * MIB, 90, "the chunks to be counted")
        fill(c.mount / "new", int(capacity * 0.88) - 120)
        wait_until(lambda: len(listed(c.mount / "a")) < 30, 90, "the purge")
        assert len(listed(c.mount / "b")) >= 15


def a_new_leader_keeps_the_threshold():
    with cluster(**SMALL) as c:
        c.give_disks(600)
        capacity = wait_until(lambda: free_mebibytes(c.mount), 20, "df to know the space")
        for name in "abcd":
            fill(c.mount / name, capacity // 5)
            (c.mount / name).unlink()
        c.stop("meta", 1)
        c.start("meta", 1)
        assert_large_files_stay(c, list("abcd"))
        fill(c.mount / "live", int(free_mebibytes(c.mount) * 0.875) - capacity // 5 * 4)
        wait_until(lambda: listed(c.mount) == list("bcd"), 60, "the purge at 85 %")


if __name__ == "__main__":
    main(a_file_and_its_clone_leave_the_trash_together,
         a_new_leader_keeps_the_threshold,
         space_that_is_missing_for_a_moment_does_not_displace_the_trash,
         a_removal_alone_purges_nothing_from_a_nearly_full_cluster,
         chunks_deleted_during_an_outage_do_not_displace_the_trash,
         the_repairs_during_a_reboot_do_not_displace_the_trash,
         a_leader_with_a_full_disk_lets_another_member_lead,
         a_database_is_readable_while_the_metaservers_disk_is_full,
         a_write_gets_the_space_that_bypasses_the_trash,
         a_flow_of_small_removals_does_not_turn_enospc_into_a_timeout)
