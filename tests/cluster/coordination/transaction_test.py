"""`cairn get`, `put`, `txn`, `freeze` and `thaw` on a real cluster, through the mount alone."""

import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import subprocess
import threading

from accounting.books_test import CAIRN, SMALL, USER, assert_fails, cairn
from harness import SOURCE, cluster, main, run, wait_until


def told(*words, **options):
    return run(CAIRN, *words, **options).stdout.rstrip("\n")


@contextlib.contextmanager
def started(*words):
    """Yields a running `cairn`, which is killed at the end or after two minutes."""
    with subprocess.Popen([CAIRN, *map(str, words)], text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        watchdog = threading.Timer(120, process.kill)
        watchdog.start()
        try:
            yield process
        finally:
            watchdog.cancel()
            process.kill()


def has_open(pid, path):
    with contextlib.suppress(FileNotFoundError):
        return any(each.readlink() == path for each in pathlib.Path(f"/proc/{pid}/fd").iterdir())
    return False


def run_manual(c, page, only=""):
    """Runs the page's shell blocks that contain `only`, and returns their output."""
    blocks = re.findall(r"```sh\n(.*?)```", (SOURCE / "docs/operations" / page).read_text(), re.S)
    # A watch that follows would never end.
    prelude = 'cairn() { [ $1 != watch ] || set -- "$@" --no-follow; command cairn "$@"; }\n'
    environment = {**os.environ, "PATH": f"{CAIRN.parent}:{os.environ['PATH']}"}
    return "".join(run("sh", "-ec", prelude + block.replace("/mnt/cairn", str(c.mount)),
                       cwd=c.root, env=environment, timeout=60).stdout
                   for block in blocks if only in block)


def the_manual_is_true(c):
    for name, script in (("serve", 'echo "serving $(cat "$CAIRN_REGISTRATION")"'),
                         ("reconfigure", "echo reconfigured")):
        (c.root / name).write_text(f"#!/bin/sh\n{script}\n")
        (c.root / name).chmod(0o755)
    output = run_manual(c, "transactions.md")
    assert output.startswith("100000\n") and output.count(":8080\n") == 2, output
    other = c.mounts[1]
    assert os.readlink(other / "sets/current") == "v43"
    assert (other / "sets/LATEST").read_text() == "43" and (other / "counter").read_text() == "1"
    assert [each.read_text() for each in other.glob("sets/notes/n-*")] == ["v43 is out\n"]
    assert sorted(each.name for each in (other / "web").rglob("*")) == ["lock", "members"]


def a_swap_needs_the_tag_of_the_bytes_that_are_there(c):
    here, there = (mount / "swap" for mount in c.mounts)
    for contents in (b"", b"small \xff", os.urandom(4096), os.urandom(4097), os.urandom(3 << 20)):
        (c.root / "in").write_bytes(contents)
        with open(c.root / "in", "rb") as source:
            tag = told("put", here, "--mode", "640", stdin=source)
        assert told("get", there, c.root / "out") == tag
        assert (c.root / "out").read_bytes() == contents and there.stat().st_mode & 0o777 == 0o640
    with open(there, "r+b", buffering=0) as file:
        file.write(b"not yet flushed")
        assert_fails(cairn("put", here, "x" * 5000, "--if", tag), 9, "does not have the tag")
    assert not list(c.mount.glob(".cairn-put*")) and here.stat().st_size == 3 << 20
    assert_fails(cairn("put", here, "x", "--if-absent"), 9, "exists")
    assert_fails(cairn("put", here, "x", "--if", ""), 2, "invalid tag")
    tag = told("put", here, "", "--if", told("get", here, "--tag"), input="unread")
    assert json.loads(told("get", there, "--json")) == {"tag": tag, "size": "0", "data": ""}
    here.write_bytes(b"\xff")
    assert base64.b64decode(json.loads(told("get", there, "--json"))["data_base64"]) == b"\xff"
    assert_fails(cairn("get", c.mount / "missing"), 3, "does not exist")
    assert_fails(cairn("get", c.root / "in"), 2, "not on a Cairn mount")


def no_swap_is_lost_between_two_mounts(c):
    def add(mount):
        for _ in range(10):
            code = 9
            while code == 9:
                old = json.loads(told("get", mount / "sum", "--json"))
                code = cairn("put", mount / "sum", int(old["data"]) + 1, "--if",
                             old["tag"]).returncode
            assert code == 0

    told("put", c.mount / "sum", 0)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(add, c.mounts))
    assert told("get", c.mount / "sum") == "20"


def steps_run_in_order_and_bad_ones_change_nothing(c):
    place = c.mount / "steps"
    place.mkdir()
    told("txn", "--mkdir", "d", "--put", "d/a", "[1,2]", "--mkdir", "d/e", "--put", "d/e/b", "-b",
         "--link", "d/a", "hard", "--symlink", "d", "link", cwd=place)
    told("txn", "--exchange", place / "d/e/b", place / "hard")
    assert [(place / name).read_text() for name in ("hard", "d/e/b")] == ["-b", "[1,2]"]
    before = sorted(place.rglob("*"))

    def refused(code, cause, *words, **options):
        assert_fails(cairn("txn", "-C", place, *words, **options), code, cause)

    first = ("--mkdir", "new")
    refused(9, "nothing does not exist", *first, "--if-exists", "d", "--if-exists", "nothing")
    refused(9, "no lock with the token 7", *first, "--if-locked", "hard", 7)
    refused(3, "step 2 (remove nothing)", *first, "--remove", "nothing")
    refused(2, "outside the directory", *first, "--put", "../out", "x")
    refused(2, "outside the directory", *first, "--put", c.mount / "out", "x")
    refused(1, "symbolic link", *first, "--put", "link/out", "x")
    refused(2, "specified twice", *first, "--remove", "./new")
    refused(1, "exceed the limit of 4096", *first, "--put", "big", "x" * 4097)
    refused(1, "limited to 128 steps", *[word for n in range(129) for word in ("--mkdir", n)])
    refused(2, "no conditions or steps")
    refused(2, "invalid JSON", "--file", "-", input='{"steps": [')
    refused(2, "longer than 4 MiB", "--file", "/dev/zero")
    huge = {"steps": [{"kind": "put", "path": "f", "data": "x" * (3 << 20)}]}
    refused(1, "the request is too large", "--file", "-", input=json.dumps(huge))
    assert_fails(cairn("txn", "--rename", place / "hard", c.mounts[1] / "out"), 2, "not on a Cairn")
    assert sorted(place.rglob("*")) == before and not (c.mount / "out").exists()

    most = [{"kind": "put", "path": f"f{n}", "data": f"{n:4096}"} for n in range(128)]
    answer = told("txn", "-C", place, "--file", "-", "--json", input=json.dumps({"steps": most}))
    assert json.loads(answer)["results"][127]["tag"] == told("get", place / "f127", "--tag")
    assert int((c.mounts[1] / "steps/f127").read_text()) == 127


def files_expire_unless_they_are_renewed(c):
    kept, brief = c.mount / "kept", c.mount / "brief"
    told("txn", "-C", c.mount, "--file", "-", input=json.dumps({"steps": [
        {"kind": "put", "path": "kept", "data": "", "ttl": "1s"},
        {"kind": "keep", "path": "kept", "ttl": "1h"}]}))
    told("put", brief, "x", "--ttl", "1h")
    told("put", brief, "--renew", "--ttl", "1s")
    wait_until(lambda: not (c.mounts[1] / "brief").exists(), 60, "the file to expire")
    assert kept.exists()
    assert_fails(cairn("put", kept, "x", "--ttl", "30"), 2, "invalid duration")
    names = [told("put", c.mount / "n-", "x", "--sequential") for _ in range(3)]
    assert names == sorted(map(str, c.mount.glob("n-" + "[0-9]" * 20)))


def an_ordinary_user_changes_only_a_writable_bind_mount(c):
    home, inside = c.mount / "home", c.root / "container"
    for directory in (home, home / "roots", inside):
        directory.mkdir()
    os.chown(home, USER, USER)
    c.root.chmod(0o755)

    def contained(mode, line):
        # It sees one directory, and neither the cluster's sockets nor a network.
        script = (f'mount -o bind,{mode} "$1" "$2"; mount -t tmpfs none "$3"; cd "$2"; exec 3<"$4";'
                  f"exec setpriv --reuid={USER} --regid={USER} --clear-groups sh -ec "
                  f"'cairn=/proc/self/fd/3; umask 027; {line}'")
        return run("unshare", "-mn", "--propagation", "private", "sh", "-ec", script, "sh", home,
                   inside, c.directory, CAIRN, check=False)

    done = contained("rw", "$cairn put f hello; $cairn lock run lock -- $cairn register r x -- "
                     "cat r; $cairn queue create q; $cairn queue put q y; "
                     "$cairn queue work q --once -- cat")
    assert done.returncode == 0 and done.stdout.endswith("y"), done
    assert ((home / "f").stat().st_uid, (home / "f").stat().st_mode & 0o777) == (USER, 0o640)
    assert_fails(contained("rw", "$cairn put roots/f x"), 4, "step 1")
    assert_fails(contained("rw", "$cairn txn -C . --put ../f x"), 2, "outside the directory")
    assert contained("ro", "$cairn get f").stdout == "hello"
    for line in ("put f x", "txn --remove f", "register r x true", "queue put q y", "freeze ."):
        assert_fails(contained("ro", f"$cairn {line}"), 1, "Read-only file system")
    assert (home / "f").read_text() == "hello"


def a_frozen_tree_refuses_changes(c):
    tree = c.mount / "tree"
    tree.mkdir()
    (tree / "f").write_text("old")
    assert_fails(cairn("freeze", tree, "--notice", "2h"), 2, "1 second and 1 hour")
    assert_fails(cairn("thaw", tree), 2, "not frozen")
    assert "thaw delay of 1 s" in told("freeze", tree, "--notice", "1s")
    assert_fails(cairn("put", tree / "f", "new"), 4, "frozen tree")
    assert json.loads(told("thaw", tree, "--no-wait", "--json"))["thawing"]
    assert told("get", c.mounts[1] / "tree/f") == "old"


def the_verbs_do_what_they_say():
    with cluster(mounts=2, **SMALL) as c:
        the_manual_is_true(c)
        a_swap_needs_the_tag_of_the_bytes_that_are_there(c)
        no_swap_is_lost_between_two_mounts(c)
        steps_run_in_order_and_bad_ones_change_nothing(c)
        files_expire_unless_they_are_renewed(c)
        an_ordinary_user_changes_only_a_writable_bind_mount(c)
        a_frozen_tree_refuses_changes(c)


def a_thaw_returns_when_the_tree_can_be_changed():
    with cluster(**SMALL) as c:
        (c.mount / "tree").mkdir()
        told("freeze", c.mount / "tree", "--notice", "1s")
        thawed = run(CAIRN, "thaw", c.mount / "tree")
        assert "waiting up to 6 s" in thawed.stderr and "is writable again" in thawed.stdout
        (c.mount / "tree/f").write_text("new")


def a_lost_answer_is_no_failed_condition():
    with cluster(mounts=0, **SMALL) as c:
        c.mounts.append(c.root / "mnt")
        c.mount.mkdir()
        c.cairn("mount", c.mount, "-o", "timeout=3")
        told("put", c.mount / "f", "old")
        with started("put", c.mount / "f") as put:
            wait_until(lambda: has_open(put.pid, c.mount), 30, "put to open its directory")
            c.pause("meta", 1)
            try:
                _, cause = put.communicate("new", timeout=60)
            finally:
                c.resume("meta", 1)
        assert put.returncode == 10 and "may or may not" in cause, (put.returncode, cause)
        assert told("get", c.mount / "f") in ("old", "new")


if __name__ == "__main__":
    main(the_verbs_do_what_they_say, a_thaw_returns_when_the_tree_can_be_changed,
         a_lost_answer_is_no_failed_condition)
