"""After a lost session, no change overtakes what was lost (rule L13)."""

import contextlib
import json
import os
import signal

from harness import binaries, cluster, main, run, wait_until


@contextlib.contextmanager
def asleep(c):
    """The first mount stands still, and has lost its session when it wakes up."""
    mount = c.pid("client1")
    os.kill(mount, signal.SIGSTOP)
    try:
        for session in c.status()["sessions"]:
            if session["mount_point"] == str(c.mount):
                c.cairn("session", "evict", session["session"])
        yield
    finally:
        os.kill(mount, signal.SIGCONT)


def shell(c, script):
    return run("sh", "-c", f"cd {c.mount} && {script}", check=False)


def resume(c):
    return json.loads(run(binaries() / "cairn", "resume", c.mount, "--json").stdout)["was_halted"]


def no_command_destroys_the_source_of_a_lost_copy():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        assert shell(c, "mkdir in out && for n in a b c; do seq 9999 >in/$n; done").returncode == 0
        assert shell(c, "sync in/*").returncode == 0
        precious = (c.mount / "in/a").read_bytes()
        c.pause("chunk", 1)  # The bytes of the copy stay in the mount.
        (c.mount / "out/a").write_bytes(precious)
        with asleep(c):
            pass
        for script in ("rm in/a", "sync .", "sync .", "rm -r in", "mv in/b in/a", "echo >in/a",
                       "truncate -s 0 in/a", "touch done"):
            result = shell(c, script)
            assert "Input/output error" in result.stderr, (script, result)
        c.resume("chunk", 1)
        assert [(c.mount / "in" / name).read_bytes() for name in "abc"] == [precious] * 3
        wait_until(lambda: "cairn resume" in json.dumps(c.health()), 30, "health to tell")
        assert resume(c)
        assert shell(c, "cp in/a out/again && sync out/again && rm -r in").returncode == 0


def a_mount_that_lost_nothing_goes_on():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        assert shell(c, "seq 9999 >a && sync a && cat a").returncode == 0
        with asleep(c):
            pass
        result = shell(c, "cp a b && sync b . && rm a")
        assert result.returncode == 0, result
        assert not resume(c)


if __name__ == "__main__":
    main(no_command_destroys_the_source_of_a_lost_copy, a_mount_that_lost_nothing_goes_on)
