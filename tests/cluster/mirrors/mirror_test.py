"""`cairn mirror` with a target directory (docs/operations/mirrors.md)."""

import contextlib
import fcntl
import json
import os
import random
import shutil
import signal
import sqlite3
import subprocess
import time

from harness import binaries, cluster, kill_outright, main, run, scaled, wait_until
from http_pages import free_port, metrics, origins, total
from mirrors.copy_test import SMALL, mounted
from mirrors.trees import (ADA, BEN, KIB, MIB, assert_described, assert_equal, cairn,
                           change_randomly, describe, fails, make_awkward_tree, overwrite,
                           overwrite_unnoticed, result_of)


class Mirror:
    def __init__(self, source, target, *settings, name="m", user=None):
        self.source, self.target, self.user = source, target, user
        self.words = (source, name, target)
        source.mkdir(exist_ok=True)
        cairn("mirror", "add", source, name, *settings, user=user)

    def run(self, *options):
        return result_of("mirror", "run", *self.words, *options, user=self.user)

    def refuses(self, code, text, *options):
        return fails(code, text, "mirror", "run", *self.words, *options, user=self.user)

    @contextlib.contextmanager
    def running(self, *options):
        process = subprocess.Popen([binaries() / "cairn", "mirror", "run", *self.words, *options],
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        try:
            yield process
        finally:
            process.kill()
            process.communicate()

    def status(self):
        return result_of("mirror", "ls", self.source)["mirrors"][0]

    def state(self):
        return json.loads((self.target / ".cairn-mirror/state").read_text())


def snapshots_of(directory):
    return [each["name"] for each in result_of("snapshot", "ls", directory)["snapshots"]]


@contextlib.contextmanager
def two_sites(**shape):
    with cluster(**shape or SMALL) as first, cluster(**shape or SMALL) as second:
        yield first, second


def passes_copy_everything_and_then_only_what_has_changed():
    with two_sites() as (first, second):
        mirror = Mirror(first.mount / "data", second.mount / "copy")
        source, target = mirror.source, mirror.target
        make_awkward_tree(source)
        name = mirror.run()["snapshot"]
        assert_equal(source, target / ".snapshots" / name)
        assert mirror.status()["state"] == "ok" and snapshots_of(source) == [name]

        (source / "level").rename(source / "empty directory/moved")
        os.link(source / "plain", source / "second name")
        assert "missing second name" in cairn("mirror", "run", *mirror.words, "-n").stdout
        moved = mirror.run()
        assert moved["copied_bytes"] == moved["compared_bytes"] == 0 and moved["checked"] < 9, moved
        overwrite_unnoticed(source / "linked")
        overwrite_unnoticed(source / "plain")
        patched = mirror.run("--keep", "1h")
        assert patched["copied_bytes"] <= 8 * KIB + 100, patched
        assert_equal(source, target)
        assert snapshots_of(source) == snapshots_of(target) == [patched["snapshot"]]
        mirror.refuses(7, "--then exited", "--then", "false", "--keep", "1h")
        assert snapshots_of(source) == snapshots_of(target)
        assert "0 differences" in cairn("mirror", "verify", *mirror.words).stdout
        cairn("mirror", "rm", source, "m")
        assert snapshots_of(source) == []


def random_changes_arrive(interrupt=None, passes=scaled(25, 1000, "CAIRN_PASSES"), **shape):
    seed = int(os.environ.get("CAIRN_SEED", 1))
    print(f"     CAIRN_SEED={seed}")
    chance = random.Random(seed)
    with two_sites(**shape) as sites:
        source = sites[0].mount / "data"
        mirrors = [Mirror(source, sites[1].mount / "copy"),
                   Mirror(source, sites[1].root / "plain", name="plain")]
        (source / "anchor").mkdir()
        for _ in range(passes):
            mirror = chance.choice(mirrors)
            change_randomly(source, chance, chance.choice([2, 10, 30]))
            if interrupt:
                interrupt(mirror, sites, chance)
            name = mirror.run("--allow-empty")["snapshot"]
            assert_equal(source / ".snapshots" / name, mirror.target)
        return [name for name in snapshots_of(mirrors[0].target) if not name.startswith("mirror-")]


def kill_copier(mirror, sites, chance, victims=()):
    """A pass takes about as long as the wait, so the kill lands in any of its phases."""
    def published():
        is_on_cairn = mirror.target.is_relative_to(sites[1].mount) and mirror.target.exists()
        return set(snapshots_of(mirror.target) if is_on_cairn else ())

    cairn("sync", sites[0].mount)
    wanted, earlier = describe(mirror.source), published()
    with mirror.running("--allow-empty", "--limit", "20M") as process:
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(chance.uniform(0, 0.5))
        if victim := chance.choice([None, *victims]):
            victim(chance.choice(sites))
            process.wait(120)
    for name in published() - earlier:
        assert_described(wanted, mirror.target / ".snapshots" / name)
    change_randomly(mirror.source, chance, 5)


def random_changes_arrive_although_the_copier_is_killed():
    assert random_changes_arrive(kill_copier) == [], "its own files passed for others' work"


def random_changes_arrive_although_mounts_and_leaders_are_killed():
    def kill_mount(site):
        kill_outright(site.pid("client1"))
        run("umount", "-l", site.mount)
        for session in site.status()["sessions"]:
            site.cairn("session", "evict", session["session"], check=False)
        site.up()
        for lock in site.mount.glob("copy/.cairn-mirror/lock"):  # An eviction releases it later.
            with open(lock, "r+b") as file:
                fcntl.lockf(file, fcntl.LOCK_EX)

    def kill_leader(site):
        site.kill("meta", "leader")
        site.up()

    random_changes_arrive(lambda *arguments: kill_copier(*arguments, [kill_mount, kill_leader]),
                          scaled(15, 1000, "CAIRN_PASSES"), meta=3, chunkservers=1, copies=1)


def the_cost_of_a_pass_follows_the_change():
    files, size = scaled(2000, 100_000), scaled(256, 2048) * MIB
    with cluster(**SMALL) as c:
        port, point = free_port(), c.root / "metered"
        point.mkdir()
        c.mounts.append(point)
        c.cairn("mount", point, "-o", f"metrics={port},no_local_reads")
        data, mirror = c.mount / "data", Mirror(point / "data", c.root / "plain")
        for number in range(files):
            (data / str(number // 1000)).mkdir(exist_ok=True)
            (data / f"{number // 1000}/{number}").write_text("x")
        run("dd", "if=/dev/urandom", f"of={data}/image", "bs=1M", f"count={size // MIB}")
        cairn("mirror", "run", *mirror.words, timeout=1200)

        def read_bytes():
            return total(metrics(f"http://127.0.0.1:{port}"), "cairn_mount_read_bytes_total")

        def measure(what):
            cairn("sync", c.mount)
            os.sync()
            before, began = read_bytes(), time.monotonic()
            result = mirror.run()
            seconds, read = time.monotonic() - began, read_bytes() - before
            print(f"     {what}: {seconds:.2f} s, {read:.0f} bytes, {result['checked']} entries")
            return result["checked"], read

        for number in range(0, files, files // 10):
            (data / f"{number // 1000}/{number}").write_text("changed")
        assert measure(f"10 changes among {files} files")[0] <= 20
        (data / "image").rename(data / "0/image")
        assert measure(f"a rename of {size // MIB} MiB")[1] == 0
        for block in random.Random(1).sample(range(size // 4096), 1000):
            overwrite(data / "0/image", block * 4096, os.urandom(4096))
        assert measure("1,000 overwrites of 4 KiB")[1] < 10 * MIB
        run("cmp", data / "0/image", mirror.target / "0/image")


def wrong_targets_are_refused():
    with cluster(mounts=2, **SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "disk")
        (mirror.source / "file").write_text("data")
        fails(2, "lies inside it", "mirror", "run", mirror.source, "m", c.mounts[1] / "data/copy")
        fails(2, "the source lies inside it", "mirror", "run", mirror.source, "m", c.mounts[1])
        fails(6, "it is not empty", "mirror", "run", mirror.source, "m", c.directory)
        with mounted("tmpfs", mirror.target):
            mirror.run()
            Mirror(c.mount / "other", mirror.target).refuses(6, "target of another mirror")
            (mirror.source / "file").unlink()
            mirror.refuses(6, "the source is empty")
            assert (mirror.target / "file").exists()
            (mirror.source / "slow").write_bytes(os.urandom(MIB))
            with mirror.running("--limit", "1k", "--allow-empty"):
                wait_until((mirror.target / "slow").exists, 60, "the pass to copy")
                mirror.refuses(6, "another process")
                fails(6, "stop 'cairn mirror run' first", "mirror", "promote", mirror.target)
            fails(6, "--force", "mirror", "promote", mirror.target)
        mirror.refuses(6, "check that it is mounted")
        assert os.listdir(mirror.target) == [] and os.listdir(mirror.source) == ["slow"]
        assert "check that it is mounted" in mirror.status()["error"]
        for name in snapshots_of(mirror.source):
            cairn("snapshot", "rm", mirror.source, name, "--force")
        mirror.refuses(6, "check that it is mounted")


def a_changed_cairn_target_stops_the_pass():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        make_awkward_tree(mirror.source)
        mirror.run()
        describe(mirror.target)  # Reading is no change.
        mirror.run()
        overwrite_unnoticed(mirror.target / "linked")
        (mirror.target / "level").rename(mirror.target / "renamed")
        changed = describe(mirror.target)
        assert "renamed in the target: renamed" in mirror.refuses(6, "--rollback").stderr
        mirror.run("--rollback")
        assert_equal(mirror.source, mirror.target)
        assert_described(changed, kept_before("rollback", mirror.target))


def kept_before(occasion, target):
    name, = (name for name in snapshots_of(target) if name.startswith(f"before-{occasion}"))
    return target / ".snapshots" / name


def a_change_of_the_target_during_a_pass_fails_it():
    with cluster(**SMALL) as c:
        for name in ("first-pass", "later-pass"):
            mirror = Mirror(c.mount / name, c.mount / f"{name}-copy")
            for file in ("edited", "removed"):
                (mirror.source / file).write_text("source")
            if name == "later-pass":
                mirror.run()
            (mirror.source / "slow").write_bytes(os.urandom(3 * MIB))
            with mirror.running("--limit", "1M", "-j1") as process:
                wait_until((mirror.target / "slow").exists, 60, "the pass", backs_off=False)
                process.send_signal(signal.SIGSTOP)
                (mirror.target / "edited").write_text("work")
                (mirror.target / "removed").unlink()
                process.send_signal(signal.SIGCONT)
                assert process.wait(60) == 7
                output = process.stdout.read()
            assert "different edited" in output and "missing removed" in output, output
            mirror.refuses(6, "changed during a pass")
            mirror.run("--rollback")
            assert_equal(mirror.source, mirror.target)
            assert (kept_before("rollback", mirror.target) / "edited").read_text() == "work"


def a_patch_hides_no_write_of_another_program():
    with cluster(**SMALL) as c:
        for name, target in (("cairn", c.mount / "copy"), ("plain", c.root / "plain")):
            mirror = Mirror(c.mount / name, target)
            (mirror.source / "db").write_bytes(os.urandom(8 * MIB))
            mirror.run()
            overwrite(mirror.source / "db", 0, b"new" * MIB)
            with mirror.running("--limit", "1k"):
                wait_until(lambda db=target / "db": db.read_bytes().startswith(b"newnew"), 60,
                           "half a patch")
            overwrite(target / "db", 7 * MIB, b"early")
            if name == "cairn":
                mirror.refuses(7, "different db")
            mirror.run("--rollback")
            assert_equal(mirror.source, target)


def neither_a_repair_nor_a_resumed_pass_loses_work_in_the_target():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        (mirror.source / "file").write_text("source")
        mirror.run()
        (mirror.target / "early").write_text("work")
        overwrite_unnoticed(mirror.target / "file")
        cairn("mirror", "verify", *mirror.words, "--repair", "--part", "1/1000")
        assert_equal(mirror.source, mirror.target)
        assert (kept_before("repair", mirror.target) / "early").read_text() == "work"

        (mirror.source / "slow").write_bytes(os.urandom(MIB))
        with mirror.running("--limit", "1k"):
            wait_until((mirror.target / "slow").exists, 60, "half a pass")
        for name in ("lock", "state"):  # The work begins an hour later.
            os.utime(mirror.target / ".cairn-mirror" / name, (0, time.time() - 3600))
        (mirror.target / "late").write_text("work")
        mirror.refuses(6, "created in the target: late")
        mirror.run("--rollback")
        assert (kept_before("rollback", mirror.target) / "late").read_text() == "work"
        assert_equal(mirror.source, mirror.target)


def a_promoted_copy_that_is_restored_accepts_no_pass():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.mount / "copy")
        (mirror.source / "file").write_text("good")
        good = mirror.run()["snapshot"]
        cairn("mirror", "promote", mirror.target)
        cairn("snapshot", "restore", mirror.target, good, "--replace")
        (mirror.target / "work").write_text("work")
        mirror.refuses(6, "restored from a snapshot")
        fails(6, "--force", "mirror", "promote", mirror.target)
        cairn("mirror", "promote", mirror.target, "--force")
        mirror.refuses(6, "it was promoted", "--rollback")
        assert (mirror.target / "work").exists()


def the_old_site_is_not_promoted_before_the_new_work_has_arrived():
    with cluster(**SMALL) as c:
        there = Mirror(c.mount / "old", c.mount / "new")
        (there.source / "results").mkdir()
        there.run()
        cairn("snapshot", "create", there.source / "results", "mine")
        cairn("mirror", "promote", there.target)
        (there.target / "results").rename(there.target / "x")
        (there.target / "x").rmdir()
        (there.target / "work").write_text("work")
        Mirror(there.target, there.source).refuses(7, "it has snapshots", "--rollback")
        fails(6, "no pass to it has completed", "mirror", "promote", there.source)
        assert "Its data is from" in cairn("mirror", "promote", there.source, "--force").stdout
        assert os.listdir(there.source / "results") == [] and not (there.source / "work").exists()


def no_file_of_a_plain_target_is_silently_missing():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        (mirror.source / "thesis").write_text("text")
        mirror.run()
        (mirror.target / "thesis").unlink()
        mirror.run()
        assert_equal(mirror.source, mirror.target)

        (mirror.source / "thesis").rename(mirror.source / "zz")
        (mirror.source / "slow").write_bytes(os.urandom(MIB))
        with mirror.running("--limit", "1k", "-j1"):
            wait_until((mirror.target / "slow").exists, 60, "half a pass")
        restored = c.root / "restored"
        restored.mkdir()
        (restored / "mine").touch()
        fails(7, "in the middle of a mirror's pass", "copy", mirror.target, restored, "--delete")
        assert (restored / "mine").exists()
        assert "slow may be partly" in cairn("mirror", "promote", mirror.target, "--force").stderr
        cairn("copy", mirror.target, restored)
        assert (restored / "zz").read_text() == "text"


def what_was_given_up_arrives_once_it_is_wanted():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        make_awkward_tree(mirror.source)
        mirror.run("--without", "owners,acls,xattrs,specials")
        mirror.run()
        assert_equal(mirror.source, mirror.target)


def a_full_cluster_blocks_neither_later_passes_nor_the_failover():
    def overfill():
        (mirror.source / "scratch").mkdir()
        for number in range(130):
            (mirror.source / f"scratch/{number}").write_bytes(data)
        assert cairn("mirror", "run", *mirror.words, check=False, timeout=300).returncode != 0

    data = os.urandom(3 * MIB)
    with two_sites() as (first, second):
        second.give_disks(400)
        mirror = Mirror(first.mount / "data", second.mount / "copy")
        (mirror.source / "kept").write_bytes(data)
        mirror.run()
        overfill()
        shutil.rmtree(mirror.source / "scratch")
        (mirror.source / "new").write_text("text")
        cairn("mirror", "run", *mirror.words, timeout=300)
        assert_equal(mirror.source, mirror.target)

        arrived = describe(mirror.source)
        (mirror.source / "kept").unlink()
        overfill()
        cairn("mirror", "promote", mirror.target, "--force", timeout=300)
        assert_described(arrived, mirror.target)


def verify_finds_a_flipped_byte_and_repairs_it():
    with cluster(**SMALL) as c:
        for name, target in (("plain", c.root / "plain"), ("cairn", c.mount / "copy")):
            mirror = Mirror(c.mount / name, target)
            make_awkward_tree(mirror.source)
            mirror.run()
            overwrite_unnoticed(target / "plain")
            parts = [cairn("mirror", "verify", *mirror.words, "--part", f"{part}/3", check=False)
                     for part in (1, 2, 3)]
            assert sorted(part.returncode for part in parts) == [0, 0, 7], parts
            assert "MIRROR_DIFFERS" in c.health_codes()
            fails(7, "different plain", "mirror", "verify", *mirror.words)
            cairn("mirror", "verify", *mirror.words, "--repair")
            assert "MIRROR_DIFFERS" not in c.health_codes()
            mirror.run()
            assert_equal(mirror.source, target)


def a_pass_with_problems_does_not_count_and_a_later_one_catches_up():
    with cluster(**SMALL) as c, mounted("tmpfs", c.root / "disk", "-o", "size=4m") as disk:
        mirror = Mirror(c.mount / "data", disk)
        (mirror.source / "edited").write_bytes(os.urandom(3 * MIB))
        mirror.run()
        arrived = mirror.status()["backup_time"]
        overwrite_unnoticed(mirror.source / "edited")
        (mirror.source / "small").write_text("arrives")
        mirror.refuses(7, "edited: cannot write: No space left", "-j1")
        assert (disk / "small").exists() and mirror.status()["backup_time"] == arrived
        assert mirror.status()["state"] == "failing"
        run("mount", "-o", "remount,size=20m", disk)
        (mirror.source / "edited").rename(mirror.source / "renamed")
        mirror.refuses(7, "--then exited with code 3", "--then", "exit 3")
        name = mirror.run("--then", f"echo $CAIRN_MIRROR_SNAPSHOT > {c.root}/then")["snapshot"]
        assert (c.root / "then").read_text() == name + "\n" and mirror.status()["state"] == "ok"
        assert_equal(mirror.source, disk)


def a_file_whose_patch_has_filled_the_target_is_rewritten_in_place():
    with cluster(**SMALL) as c, mounted("tmpfs", c.root / "disk", "-o", "size=8m") as disk:
        mirror = Mirror(c.mount / "data", disk)
        (mirror.source / "db").write_bytes(os.urandom(5 * MIB))
        mirror.run()
        overwrite(mirror.source / "db", 4 * MIB, os.urandom(6 * MIB))
        assert cairn("mirror", "run", *mirror.words, check=False).returncode != 0
        os.truncate(mirror.source / "db", 6 * MIB)
        mirror.run()
        assert_equal(mirror.source, disk)


def a_lost_snapshot_makes_the_pass_compare_instead_of_copy():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain")
        make_awkward_tree(mirror.source)
        name = mirror.run()["snapshot"]
        overwrite_unnoticed(mirror.source / "plain")
        fails(1, "mirror m holds this snapshot", "snapshot", "rm", mirror.source, name)
        cairn("snapshot", "rm", mirror.source, name, "--force")
        assert mirror.run()["copied_files"] == 1
        assert_equal(mirror.source, mirror.target)


def a_dead_mirror_shows_in_health_df_and_metrics():
    with cluster(**SMALL) as c:
        mirror = Mirror(c.mount / "data", c.root / "plain", "--every", "1s", "--max-lag", "5s")
        cairn("snapshot", "schedule", mirror.source, "--every", "1s", "--keep", "1s")
        with mirror.running("--follow"):
            for name in ("first", "second"):
                (mirror.source / name).write_text(name)
                wait_until((mirror.target / name).exists, 60, "a pass")
        held = [each["name"] for each in mirror.status()["snapshots"]]
        item, = wait_until(lambda: [item for item in c.health() if "MIRROR" in item["code"]],
                           5 + 10, "health to warn")
        assert item["subject"] == "mirror m of /data" and "it holds" in item["text"], item
        assert "for mirrors that are behind" in c.cairn("df").stdout
        assert total(metrics(origins(c)["meta1"]), "cairn_mirror_age_seconds") > 3
        assert held and set(held) <= set(snapshots_of(mirror.source))

        cairn("mirror", "rm", mirror.source, "m")
        removed = Mirror(c.mount / "removed", None, "--max-lag", "1s")
        removed.source.rmdir()
        wait_until(lambda: "was removed" in str(c.health()), 30, "the removed directory")
        cairn("mirror", "rm", c.mount, "m")
        assert "MIRROR_BEHIND" not in c.health_codes()


def only_its_owner_uses_a_mirror():
    with cluster(**SMALL) as c:
        c.root.chmod(0o777)
        home = c.mount / "ada"
        (home / "private").mkdir(parents=True)
        (home / "private/file").write_text("one")
        run("chown", "-R", f"{ADA}:{ADA}", home)
        (home / "private").chmod(0o555)
        fails(4, "owner", "mirror", "add", home, "theirs", user=BEN)
        fails(2, "a mirror name", "mirror", "add", home, "a/b", user=ADA)
        mirror = Mirror(home, c.root / "plain", user=ADA)
        mirror.run()
        fails(4, f"belongs to user {ADA}", "mirror", "rm", home, "m", user=BEN)
        fails(4, f"belongs to user {ADA}", "mirror", "run", home, "m", c.root / "other", user=BEN)
        (home / "private").rename(home / "moved")
        (home / "moved/file").rename(home / "file")
        mirror.run()
        assert_equal(home, mirror.target)
        (home / "moved").chmod(0o000)
        mirror.refuses(7, "moved: cannot open: Permission denied")
        (home / "moved").chmod(0o700)
        mirror.run()
        assert_equal(home, mirror.target)
        run("chown", "-R", "0", mirror.target / ".cairn-mirror")
        cairn("mirror", "promote", mirror.target)
        assert {path.stat().st_uid for path in mirror.target.rglob("*")} == {ADA}


def add_rows(database, count):
    with contextlib.closing(sqlite3.connect(database, isolation_level=None)) as connection:
        connection.execute("create table if not exists t(v)")
        for _ in range(count):
            connection.execute("insert into t values(randomblob(500000))")
        assert connection.execute("pragma integrity_check").fetchall() == [("ok",)]
        return connection.execute("select count(*) from t").fetchone()[0]


def failover_undoes_half_a_pass_and_the_way_back_moves_only_changes():
    with two_sites() as (first, second):
        there = Mirror(first.mount / "data", second.mount / "data")
        old, new = there.source, there.target
        make_awkward_tree(old)
        add_rows(old / "db", 20)
        there.run()
        arrived = describe(old)
        (old / "level").rename(old / "zz")
        (old / "plain").unlink()
        add_rows(old / "db", 10)
        with there.running("--limit", "200k", "-j1"):
            wait_until(lambda: (new / "db").stat().st_size > 12 * MIB, 60, "half a pass")
        assert not (new / "level").exists() and (new / "zz").exists()
        unsent = describe(old)
        cairn("sync", first.mount)
        first.cairn("dev", "down")

        began = time.monotonic()
        assert "Its data is from" in cairn("mirror", "promote", new).stdout
        print(f"     promoted in {time.monotonic() - began:.1f} s")
        assert_described(arrived, new)
        assert add_rows(new / "db", 2) == 22

        first.up()
        there.refuses(6, "it was promoted", "--rollback")
        back = Mirror(new, old)
        back.refuses(6, "--rollback")
        result = back.run("--rollback")
        assert result["copied_bytes"] + result["compared_bytes"] < 1.2 * 2 * 500000, result
        assert_equal(new, old)
        found = describe(kept_before("rollback", old))
        found["."] = unsent["."]  # The root has gained the state directory.
        assert found == unsent

        cairn("mirror", "promote", old)
        shutil.copy(old / "-dash", old / "at home again")
        assert there.run("--rollback")["copied_files"] == 1
        assert_equal(old, new)


if __name__ == "__main__":
    main(passes_copy_everything_and_then_only_what_has_changed, random_changes_arrive,
         random_changes_arrive_although_the_copier_is_killed,
         random_changes_arrive_although_mounts_and_leaders_are_killed,
         the_cost_of_a_pass_follows_the_change, wrong_targets_are_refused,
         a_changed_cairn_target_stops_the_pass, verify_finds_a_flipped_byte_and_repairs_it,
         a_change_of_the_target_during_a_pass_fails_it,
         a_patch_hides_no_write_of_another_program,
         neither_a_repair_nor_a_resumed_pass_loses_work_in_the_target,
         a_promoted_copy_that_is_restored_accepts_no_pass,
         the_old_site_is_not_promoted_before_the_new_work_has_arrived,
         no_file_of_a_plain_target_is_silently_missing, what_was_given_up_arrives_once_it_is_wanted,
         a_full_cluster_blocks_neither_later_passes_nor_the_failover,
         a_pass_with_problems_does_not_count_and_a_later_one_catches_up,
         a_file_whose_patch_has_filled_the_target_is_rewritten_in_place,
         a_lost_snapshot_makes_the_pass_compare_instead_of_copy,
         a_dead_mirror_shows_in_health_df_and_metrics, only_its_owner_uses_a_mirror,
         failover_undoes_half_a_pass_and_the_way_back_moves_only_changes)
