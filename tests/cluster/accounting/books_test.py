"""`cairn du` and `cairn watch` on a real cluster, through the mount alone (rules M11 to M13)."""

import base64
import contextlib
import json
import os
import pathlib
import subprocess
import threading

from caching.delegation_test import assert_same_outcomes
from harness import binaries, cluster, main, run, wait_until

SMALL = {"meta": 1, "chunkservers": 1, "copies": 1}
CAIRN = binaries() / "cairn"
USER = 54321


def cairn(*words, **options):
    with open(CAIRN, "rb") as program:  # A user may not reach the build directory.
        if "user" in options:
            options.update(executable=f"/proc/self/fd/{program.fileno()}",
                           pass_fds=[program.fileno()])
        return run(CAIRN, *words, check=False, errors="surrogateescape", **options)


def changes(path, *words):
    told = cairn("watch", path, "--json", "--no-follow", *words)
    assert told.returncode == 0, told
    return [json.loads(line) for line in told.stdout.splitlines()]


def newest(path):
    return int(cairn("watch", path, "--no-follow").stderr.split()[-1])


def assert_fails(result, code, words):
    assert result.returncode == code and words in result.stderr, result


@contextlib.contextmanager
def watcher(path, *words):
    """Yields the process once it is watching."""
    with subprocess.Popen([CAIRN, "watch", path, *words], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as process:
        watchdog = threading.Timer(800, process.kill)
        watchdog.start()
        try:
            assert "watching from revision" in process.stderr.readline()
            yield process
        finally:
            watchdog.cancel()
            process.kill()


def written_comes_once_when_the_last_descriptor_is_closed():
    with cluster(mounts=2, **SMALL) as c, \
            watcher(c.mounts[1], "--json", "--only", "written") as watch:
        direct = c.root / "direct"
        direct.mkdir()
        c.mounts.append(direct)
        c.cairn("mount", direct, "-o", "dirsync")
        for mount in (c.mount, direct):
            expected = {f"f{number}": number for number in range(200)}
            expected |= {"twice": 4, "early": 2, "large": 3 << 20}
            place = mount / f"by-{mount.name}"
            place.mkdir()
            for number in range(200):
                (place / f"f{number}").write_bytes(b"x" * number)
            # A child that ends closes its copy of the descriptor, and `sync` sends the queue.
            run("sh", "-ec", "{ echo a; /bin/true; sync .; echo b; } >twice;"
                "{ echo a; /bin/true; sync .; } >early; head -c 3M /dev/zero >large", cwd=place)
            told = [json.loads(watch.stdout.readline()) for _ in expected]
            assert {pathlib.Path(one["path"]).name: int(one["size"]) for one in told} == expected
            run(CAIRN, "sync", mount)
            (place / "last").write_bytes(b"x")
            assert json.loads(watch.stdout.readline())["path"].endswith("/last")
        assert_same_outcomes(c)


def an_ordinary_user_in_a_container_needs_no_certificate():
    with cluster(**SMALL) as c:
        home = c.mount / "home"
        (home / "secret").mkdir(parents=True, mode=0o700)
        began = newest(home)
        (home / "secret/hidden").write_bytes(b"x" * 10)
        (home / "shown").write_bytes(b"x" * 5000)
        os.chown(home / "shown", USER, USER)
        run(CAIRN, "sync", c.mount)
        inside = c.root / "container"
        inside.mkdir()

        def in_container(*words):
            # It sees one directory, read-only, and neither the cluster's sockets nor a network.
            script = ('mount -o bind,ro "$1" "$2"; mount -t tmpfs none "$3"; cd "$2"; exec 3<"$4";'
                      f"shift 4; exec setpriv --reuid={USER} --regid={USER} --clear-groups "
                      '/proc/self/fd/3 "$@"')
            return run("unshare", "-mn", "--propagation", "private", "sh", "-ec", script, "sh",
                       home, inside, c.directory, CAIRN, *words).stdout

        c.root.chmod(0o755)
        sums = json.loads(in_container("du", "--json"))
        assert (sums["bytes"], sums["allocated_bytes"], sums["files"]) == ("5010", "12288", "2")
        users = json.loads(in_container("du", "--users", "--json"))["users"]
        assert [(each["id"], each["bytes"]) for each in users] == [(USER, "5000")]
        assert "1 copy" in in_container("where", "shown") + in_container("layout", "show")
        told = in_container("watch", ".", "--since", began, "--no-follow")
        assert f"{began + 3} created ./shown\n" in told and "hidden" not in told, told
        assert os.listxattr(home) == [] and sorted(os.listdir(home)) == ["secret", "shown"]
        assert len(json.loads(cairn("du", "--users", "--json", home).stdout)["users"]) == 2


def names_stay_text_and_a_cursor_goes_on_where_a_command_failed():
    names = [b"two\nlines", b"not \xff utf-8", b"$(touch pwned); 'x'", b"-rf", "größe".encode()]
    with cluster(**SMALL) as c:
        place, cursor, log = c.mount / "in", c.root / "cursor", c.root / "log"
        place.mkdir()
        began = newest(place)
        assert changes(place, "--cursor", cursor) == []
        paths = [bytes(place) + b"/" + name for name in names]
        for path in paths:
            os.mkdir(path)
        assert [base64.b64decode(one["path_base64"]) if "path_base64" in one
                else one["path"].encode() for one in changes(place, "--since", began)] == paths
        lines = cairn("watch", place, "--since", began, "--no-follow").stdout.splitlines()
        assert lines[0] == f"{began + 1} created $'{place}/two\\x0alines/'" and len(lines) == 5

        def run_for_each(command):
            return cairn("watch", place, "--cursor", cursor, "--no-follow", "--exec", command,
                         cwd=c.root)

        note = f"printf '%s\\0' >>{log}"
        assert_fails(run_for_each(f"[ $CAIRN_REVISION != {began + 3} ] && {note}"), 1,
                     f"exit code 1 at revision {began + 3}")
        assert_fails(run_for_each(" \n"), 2, "cannot be empty")
        assert run_for_each(f"{note};\n").returncode == 0 and run_for_each("false").returncode == 0
        assert log.read_bytes().split(b"\0")[:-1] == paths and not (c.root / "pwned").exists()


def bad_cursors_and_revisions_are_named():
    with cluster(**SMALL) as c, cluster(**SMALL) as other:
        place, cursor = c.mount / "in", c.root / "cursor"
        place.mkdir()

        def watch(*words, path=place):
            return cairn("watch", path, "--no-follow", *words)

        assert watch("--cursor", cursor).returncode == 0
        assert_fails(watch("--cursor", cursor, path=other.mount), 6, "but this is cluster")
        assert_fails(watch("--cursor", cursor, path=c.mount), 2, "another directory")
        assert_fails(watch("--cursor", place / "cursor"), 2, "outside the watched directory")
        assert_fails(watch("--since", 10**9), 2, "is in the future")
        assert_fails(watch("--since", "-1"), 2, "invalid revision")
        assert_fails(watch("--only", "touched"), 2, "invalid change kind")
        assert_fails(watch(path=c.root), 2, "not on a Cairn mount")
        assert_fails(watch(path=place / "none"), 3, "none")
        assert_fails(watch("--cursor", c.root / "none/cursor"), 1, "cannot save the cursor")
        good = cursor.read_text()
        cursor.write_text(good.replace(" 1 ", " 1 x", 1))
        assert_fails(watch("--cursor", cursor), 1, "corrupt")
        cursor.write_text(good)
        assert_fails(c.cairn("feed", "--keep", "1K", check=False), 2, "between 1 MiB")
        c.cairn("feed", "--keep", "1M")
        for number in range(5000):
            (c.mount / f"{number:0>255}").mkdir()
        assert_fails(watch("--cursor", cursor), 8, "no longer kept")
        assert cursor.read_text() == good


def a_watch_follows_its_directory_and_ends_with_it():
    with cluster(mounts=2, **SMALL) as c:
        (c.mount / "in").mkdir()
        with watcher(c.mounts[1] / "in") as watch, \
                watcher(c.mounts[1] / "in", "--only", "written", "--exec", "cat") as reader:
            (c.mount / "in").rename(c.mount / "moved")
            (c.mount / "moved/f").write_text("contents\n")
            assert reader.stdout.readline() == "contents\n"
            run("rm", "-r", c.mount / "moved")
            kinds = [line.split()[1] for line in watch.stdout]
            assert kinds == ["renamed", "created", "written", "removed", "removed"], kinds
            assert watch.wait() == 3 and "was removed" in watch.stderr.read()


def a_cursor_beside_its_file_does_not_feed_itself():
    with cluster(**SMALL) as c:
        (c.mount / "f").touch()
        with watcher(c.mount / "f", "--cursor", c.mount / "cursor", "--only", "removed") as watch:
            wait_until((c.mount / "cursor").exists, 30, "the cursor")
            for number in range(20):
                (c.mount / str(number)).mkdir()
                (c.mount / str(number)).rmdir()
                run("sync", c.mount)
            (c.mount / "f").unlink()
            assert watch.stdout.readline().split()[1:] == ["removed", f"{c.mount}/f"]
        assert len(changes(c.mount, "--since", 0, "--only", "renamed")) <= 4


if __name__ == "__main__":
    main(written_comes_once_when_the_last_descriptor_is_closed,
         an_ordinary_user_in_a_container_needs_no_certificate,
         names_stay_text_and_a_cursor_goes_on_where_a_command_failed,
         bad_cursors_and_revisions_are_named,
         a_watch_follows_its_directory_and_ends_with_it,
         a_cursor_beside_its_file_does_not_feed_itself)
