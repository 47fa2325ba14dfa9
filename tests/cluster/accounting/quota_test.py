"""Quotas on a real cluster (rules Q1 and Q2)."""

import contextlib
import errno
import json
import mmap
import os
import re
import subprocess
import sys
import time

from accounting.books_test import CAIRN, SMALL, USER, assert_fails, cairn
from caching.delegation_test import assert_same_outcomes
from harness import SOURCE, cluster, kill_outright, main, run, scaled, wait_until
from http_pages import get, get_json, metrics, origins
from name_cases import mount_as_user
from quota_race import PIECE, race

BLOCK = b"x" * 4096


@contextlib.contextmanager
def refused(code=errno.EDQUOT):
    try:
        yield
    except OSError as error:
        assert error.errno == code, error
    else:
        raise AssertionError(f"no {errno.errorcode[code]}")


def limited(c, name, *limits):
    (c.mount / name).mkdir()
    c.cairn("quota", "set", c.mount / name, *limits)
    return c.mount / name


def shown(path, *words):
    return json.loads(run(CAIRN, "quota", "show", path, "--json", *words).stdout)["quotas"]


def applied_index(c):
    return int(c.status()["metaserver"]["applied_index"])


def fill(path, piece=BLOCK):
    """Returns how many bytes were accepted. The refusal comes from a write, and loses nothing."""
    count = 0
    with open(path, "ab", buffering=0) as file:
        with refused():
            while count < 1 << 28:
                count += file.write(piece)
        os.fsync(file.fileno())
    return count


def every_call_that_takes_room_is_refused_itself_and_all_others_work():
    with cluster(mounts=2, **SMALL) as c:
        place = limited(c, "q", "--bytes", "4 MiB")
        (c.mount / "source").write_bytes(BLOCK * 8)
        with open(place / "sparse", "wb") as sparse:
            for offset in (0, 1 << 30, 1 << 20):
                os.pwrite(sparse.fileno(), BLOCK, offset)
        (place / "small").write_bytes(b"x")
        # The kernel may split the last write, and then that is short.
        assert 0 <= 4 * PIECE - 4 * 4096 - fill(place / "f", b"y" * 1000) < 1000
        assert [(one["used_bytes"], one["state"]) for one in shown(place)] == [("4194304", "full")]
        assert (os.statvfs(place).f_blocks, os.statvfs(place / "f").f_bavail) == (1024, 0)
        assert os.statvfs(c.mount).f_bavail > 0
        for mount in c.mounts:
            with open(mount / "q/f", "r+b", buffering=0) as file, \
                    open(mount / "source", "rb") as source:
                with refused():
                    os.posix_fallocate(file.fileno(), 0, 8 * PIECE)
                with refused():
                    os.copy_file_range(source.fileno(), file.fileno(), 8192, 0, 8 * PIECE)
                os.posix_fallocate(file.fileno(), 0, PIECE)
                assert os.copy_file_range(source.fileno(), file.fileno(), 8192, 0, 0) == 8192
                assert file.write(BLOCK * 100) == 409600
            with open(mount / "q/sparse", "r+b", buffering=0) as sparse:
                assert os.pwrite(sparse.fileno(), BLOCK, 1 << 20) == 4096
                with refused():
                    os.pwrite(sparse.fileno(), BLOCK, 8192)
            with open(mount / "q/small", "ab", buffering=0) as small:
                small.write(b"more")
            with open(mount / "q/empty", "wb", buffering=0) as empty, refused():
                empty.write(b"x")
        os.truncate(place / "f", 2 * PIECE)
        assert fill(c.mounts[1] / "q/again") == 2 * PIECE - 4 * 4096
        run("rm", "-r", place)
        run(CAIRN, "sync", c.mount)
        assert "no quotas" in c.cairn("quota", "ls").stdout
        assert_same_outcomes(c)


def creates_stay_in_the_queue_and_end_at_the_limit():
    with cluster(mounts=2, **SMALL) as c:
        place = limited(c, "q", "--inodes", "2k", "--bytes", "1G")
        before = applied_index(c)
        for number in range(1000):
            if number % 10 == 0:
                (place / str(number // 10)).mkdir()
            (place / f"{number // 10}/{number}").write_bytes(b"x")
        assert applied_index(c) - before < 100
        made = 1101
        with refused():
            while made < 3000:
                (c.mounts[made // 100 % 2] / f"q/{made // 100 % 2}/more{made}").touch()
                made += 1
        assert made == 2000 and os.statvfs(place).f_ffree == 0
        for make in (os.mkdir, os.mkfifo, lambda path: os.symlink("x", path)):
            with refused():
                make(place / "new")
        with refused(errno.EEXIST):
            (place / "0").mkdir()
        (place / "0/0").write_bytes(b"again")
        (place / "0/0").rename(place / "1/0")
        (place / "1/0").unlink()
        (place / "new").mkdir()
        assert int(run("find", place, "-printf", ".").stdout.count(".")) == 2000
        assert_same_outcomes(c)


def moves_links_and_owners_are_judged_with_what_is_still_buffered():
    with cluster(mounts=2, **SMALL) as c:
        place = limited(c, "q", "--bytes", "4M")
        free = c.mount / "free"
        (free / "tree").mkdir(parents=True)
        with open(free / "tree/large", "wb", buffering=0) as large:
            large.write(bytes(5 * PIECE))
            with refused():
                (free / "tree").rename(place / "tree")
        (free / "new").write_bytes(bytes(5 * PIECE))
        with refused():
            (free / "new").rename(place / "new")
        with refused(errno.EXDEV):
            os.link(free / "new", place / "link")
        (free / "tree/large").unlink()
        # A file that is open on either mount comes under the quota with its directory, or alone.
        for mount, moved in ((m, name) for m in c.mounts for name in ("tree", "tree/open")):
            (free / "tree").mkdir(exist_ok=True)
            with open(mount / "free/tree/open", "wb", buffering=0) as file:
                file.write(BLOCK)
                os.fsync(file.fileno())
                (free / moved).rename(place / "moved")
                if mount != c.mount and moved == "tree":  # It returns when all mounts have heard.
                    c.cairn("quota", "set", "--user", USER, "--bytes", "1M")
                with refused():
                    for _ in range(5):
                        file.write(bytes(PIECE))
            run("rm", "-r", place / "moved")
            run(CAIRN, "sync", c.mount)

        c.cairn("quota", "set", "--user", USER, "--bytes", "1M")
        c.cairn("quota", "set", "--group", USER, "--inodes", "1")
        (free / "fresh").write_bytes(bytes(2 * PIECE))
        with refused():
            os.chown(free / "fresh", USER, -1)
        (free / "own").touch()
        os.chown(free / "own", USER, USER)
        with refused():
            os.chown(free / "fresh", -1, USER)
        assert fill(free / "own") == PIECE
        assert_same_outcomes(c)


def a_soft_limit_turns_hard_and_health_metrics_and_the_page_tell():
    with cluster(**SMALL) as c:
        place = limited(c, "q", "--soft-bytes", "1M", "--bytes", "1G", "--grace", "1h")
        (place / "f").write_bytes(bytes(PIECE - 8192))
        wait_until(lambda: "QUOTA_NEARLY_FULL" in c.health_codes(), 30, "the warning")
        c.cairn("quota", "set", place, "--grace", "2s")
        with open(place / "f", "ab", buffering=0) as file:
            file.write(bytes(PIECE))
            wait_until(lambda: shown(place)[0]["grace_seconds_left"] == 0, 30, "the grace to end")
            with refused():
                file.write(BLOCK)
        wait_until(lambda: "QUOTA_FULL" in c.health_codes(), 30, "the quota to be full")
        origin = origins(c)["meta1"]
        room = get_json(origin + "/api/v1/overview")["room"]
        assert room["directories"][0]["subject"]["path"] == "/q", room
        scraped = get(origin + "/metrics")[1]
        assert re.search(r'^cairn_quota_used_ratio{.*path="/q".*} 1\.99', scraped, re.M), scraped
        os.truncate(place / "f", 0)
        (place / "g").write_bytes(bytes(2 * PIECE))
        c.cairn("quota", "set", place, "--bytes", "2M", "--grace", "1h")
        wait_until(lambda: "hard limit is reached" in c.cairn("health").stdout, 30, "the limit")
        c.cairn("quota", "rm", place)
        wait_until(lambda: not any("QUOTA" in code for code in c.health_codes()), 30, "health")


def the_verbs_name_what_is_wrong_and_the_manual_is_true():
    with cluster(**SMALL) as c:
        manual = (SOURCE / "docs/operations/quotas.md").read_text()
        for name in ("projects/vision", "scratch"):
            (c.mount / name).mkdir(parents=True)
        for block in re.findall(r"```sh\n(.*?)```", manual, re.S):
            script = block.replace("/mnt/cairn", str(c.mount)).replace(" ada", f" {USER}")
            run("sh", "-ec", 'cairn() { case $2 in show) "$0" "$@";; *) "$0" "$@" --dir "$DEV";; '
                "esac; }\n" + script, CAIRN, env={**os.environ, "DEV": str(c.directory)})
        place = limited(c, "q", "--bytes", "1G")
        (place / "in").mkdir()
        (place / "in/f").write_bytes(bytes(PIECE))
        run(CAIRN, "sync", c.mount)

        def quota(*words):
            return c.cairn("quota", *words, check=False)

        assert "smaller limit of 1.0 GiB" in quota("set", place / "in", "--bytes", "2G").stdout
        assert "1.0 MiB are already in use" in quota("set", place / "in", "--bytes", "8K").stdout
        assert [one["name"] for one in shown(place / "in/f")] == [f"{place}/in", str(place)]
        assert_fails(quota("set", place / "in/f", "--bytes", "1G"), 1, "not a directory")
        assert_fails(quota("set", "--path", "/q/in/f", "--bytes", "1G"), 1, "not to a file")
        assert_fails(quota("set", place, "--bytes", "1,5G"), 2, "invalid size")
        assert_fails(quota("set", place, "--soft-bytes", "2G"), 2, "exceeds the hard limit")
        assert_fails(quota("set", place, "--bytes", "none"), 2, "needs a limit")
        assert_fails(quota("set", place), 2, "specify --bytes")
        assert_fails(quota("set", "--bytes", "1G"), 2, "specify a directory")
        assert_fails(quota("set", "--user", "no such one", "--bytes", "1G"), 2, "unknown user")
        assert_fails(quota("rm", "--group", "4242"), 3, "group 4242: no quota is set")
        assert_fails(cairn("quota", "show", c.root), 2, "not on a Cairn mount")

        # The container sees one directory, and neither the cluster's sockets nor a network.
        (c.root / "container").mkdir()
        c.root.chmod(0o755)
        script = ('mount -o bind "$1" "$2"; mount -t tmpfs none "$3"; cd "$2"; exec 3<"$4";'
                  f"shift 4; exec setpriv --reuid={USER} --regid={USER} --clear-groups "
                  '/proc/self/fd/3 quota show "$@"')

        def in_container(*words):
            return run("unshare", "-mn", "--propagation", "private", "sh", "-ec", script, "sh",
                       place / "in", c.root / "container", c.directory, CAIRN, *words, check=False)

        assert re.findall(r"(?:directory|user) .*", in_container().stdout) == [
            f"directory {c.root}/container", "directory above the mount", f"user {USER}"]
        assert_fails(in_container("--user", "0"), 4, "only root")


def a_large_request_gets_past_a_steady_writer():
    with cluster(mounts=2, **SMALL) as c:
        place = limited(c, "q", "--bytes", "64M")
        (c.mount / "large").write_bytes(bytes(60 * PIECE))
        script = ("import os, sys\nlog = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)\n"
                  "while True: os.pwrite(log, b'x', 1 << 20); os.fsync(log); print(flush=True)")
        with subprocess.Popen([sys.executable, "-c", script, c.mounts[1] / "q/log"],
                              stdout=subprocess.PIPE) as steady:
            try:
                steady.stdout.readline()
                with open(place / "f", "wb") as file:
                    os.posix_fallocate(file.fileno(), 0, 60 * PIECE)
                (place / "f").unlink()
                (c.mount / "large").rename(place / "large")
                assert steady.poll() is None
            finally:
                steady.kill()


def files_that_change_their_mode_or_their_names_stay_under_their_quotas():
    with cluster(**SMALL) as c:
        place = limited(c, "q", "--bytes", "2M")
        c.root.chmod(0o711)
        (place / "shared").touch()
        (place / "shared").chmod(0o666)
        script = ("import os, sys\nfile = os.open(sys.argv[1], os.O_WRONLY)\nprint(flush=True)\n"
                  "input()\nfor _ in range(1000): os.write(file, bytes(4096))")
        with subprocess.Popen(["/usr/bin/python3", "-c", script, mount_as_user(c) / "q/shared"],
                              user=USER, group=USER, extra_groups=[], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE) as writer:
            writer.stdout.readline()
            (place / "shared").chmod(0o600)
            assert "Disk quota exceeded" in writer.communicate("\n", 120)[1]
        assert (place / "shared").stat().st_size == 2 * PIECE

        with open(os.open(c.mount, os.O_TMPFILE | os.O_WRONLY), "wb", buffering=0) as unnamed:
            directory = os.open(place, os.O_RDONLY)
            os.link(f"/proc/self/fd/{unnamed.fileno()}", "named", dst_dir_fd=directory)
            os.close(directory)
            with refused():
                unnamed.write(BLOCK)
            (place / "named").unlink()
            unnamed.write(BLOCK)
            asked = calls_to_find_quotas(c)
            for _ in range(100):
                unnamed.write(BLOCK)
            assert calls_to_find_quotas(c) == asked > 0


def calls_to_find_quotas(c):
    return sum(value for series, value in metrics(origins(c)["meta1"]).items()
               if "_count{" in series and "findquotas" in series.lower().replace("_", ""))


def pages_of_a_mapping_are_never_refused():
    with cluster(**SMALL) as c:
        place = limited(c, "q", "--bytes", "1M")
        with open(place / "f", "w+b", buffering=0) as file:
            file.truncate(2 * PIECE)
            with mmap.mmap(file.fileno(), 2 * PIECE) as mapping:
                mapping.write(b"m" * 2 * PIECE)
                mapping.flush()
        assert fill(place / "g") <= PIECE
        assert (place / "f").read_bytes() == b"m" * 2 * PIECE


def what_a_dead_mount_held_comes_back():
    with cluster(mounts=2, **SMALL) as c:
        place = limited(c, "q", "--bytes", "16M")
        with open(c.mounts[1] / "q/first", "wb", buffering=0) as file:
            file.write(BLOCK)
            os.fsync(file.fileno())
        holder = int(run("pgrep", "-nf", f"cairn-fuse.* {c.mounts[1]}( |$)").stdout)
        kill_outright(holder)
        began = time.monotonic()
        assert fill(place / "f") == 16 * PIECE - 4096
        print(f"     the last half of the quota came after {time.monotonic() - began:.0f} s")
        run("umount", "-l", c.mounts[1])


def four_mounts_race_for_a_quota_across_a_change_of_leader():
    pieces = scaled(256, 1024, "CAIRN_QUOTA_MEBIBYTES")
    with cluster(mounts=4, chunkservers=1, copies=1) as c:
        used, errors = race(c, c.mounts, pieces, lambda: c.kill("meta", "leader"))
        assert errors == ["EDQUOT"] * 4 and 0.99 * pieces * PIECE <= used <= pieces * PIECE
        assert "all is well" in c.cairn("fsck").stdout


def allocated_zeros_of_a_sparse_file_can_be_overwritten_at_the_limit():
    with cluster(**SMALL) as c:
        top = limited(c, "top", "--bytes", "4M")
        run("sh", "-ec", "head -c 1M /dev/zero > zeros; fallocate -l 1M allocated;"
            "truncate -s 4M *; sync *", cwd=top)
        fill(top / "filler")
        for name in ("zeros", "allocated"):
            with open(top / name, "r+b", buffering=0) as file:
                assert file.write(BLOCK * 256) == 1 << 20
                os.fsync(file.fileno())
                with refused():
                    file.write(BLOCK)


if __name__ == "__main__":
    main(every_call_that_takes_room_is_refused_itself_and_all_others_work,
         creates_stay_in_the_queue_and_end_at_the_limit,
         moves_links_and_owners_are_judged_with_what_is_still_buffered,
         a_soft_limit_turns_hard_and_health_metrics_and_the_page_tell,
         the_verbs_name_what_is_wrong_and_the_manual_is_true,
         a_large_request_gets_past_a_steady_writer,
         files_that_change_their_mode_or_their_names_stay_under_their_quotas,
         allocated_zeros_of_a_sparse_file_can_be_overwritten_at_the_limit,
         pages_of_a_mapping_are_never_refused,
         what_a_dead_mount_held_comes_back,
         four_mounts_race_for_a_quota_across_a_change_of_leader)
