"""A running mount can be inspected, and each user sees only their own calls."""

import json

from harness import freeze, kill_outright, main, wait_until
from users.shared_host import ADA, BEN, refusal_of, script_as, shared_host, started_as


def stats(c, user, options="--json"):
    return script_as(c, user, f"cairn stats {c.mount} --once --every 300ms {options}", "/").stdout


def first_finding(c):
    result = script_as(c, ADA, f"cairn doctor {c.mount} --json", "/", check=False)
    assert result.returncode == 1, result
    return json.loads(result.stdout)["mounts"][0]["findings"][0]["code"]


def users_see_their_own_calls_and_root_sees_all():
    with shared_host() as c, started_as(c, ADA, "exec flock secret sh -c 'echo; cat'") as holder:
        holder.stdout.readline()
        with started_as(c, ADA, "exec flock secret true"), \
                started_as(c, ADA, "while echo x >>log; do sleep 0.02; done"):
            wanted = (f"{c.mount}/secret", f"a lock held by pid {holder.pid} on", "bash", "write")
            for user in (ADA, 0):
                wait_until(lambda: all(map(stats(c, user, "").count, wanted)), 20, "all calls")
            seen = stats(c, BEN)
            assert not any(word in seen for word in ("secret", "flock", "bash")), seen
            bare_root = "setpriv --bounding-set=-all --inh-caps=-all cairn stats --once"
            assert "secret" not in script_as(c, 0, bare_root).stdout
        refusal = refusal_of(c, 0, f"cairn umount {c.mount}", "/")
        assert f"flock (pid {holder.pid}, user {ADA}): working directory" in refusal, refusal


def only_root_changes_the_log_level():
    with shared_host() as c:
        assert "permission denied" in refusal_of(c, ADA, "cairn log level . debug")
        assert "info" in script_as(c, 0, "cairn log level . debug --for 1s").stdout
        log = c.directory / "log/client1.log"
        wait_until(lambda: "level=info" in log.read_text().partition("level=debug")[2], 20,
                   "the level to change and to return")


def a_mount_is_diagnosed_without_servers_and_when_it_is_stuck():
    with shared_host() as c:
        c.kill("meta", 1)
        with started_as(c, ADA, f"exec mkdir {c.mount}/new", "/"):
            wait_until(lambda: "metaserver" in stats(c, ADA, ""), 20, "the waiting call")
            assert first_finding(c) == "NO_LEADER"
        c.start("meta", 1)
        freeze(c.pid("client1"))
        try:
            assert first_finding(c) == "MOUNT_HUNG"
        finally:
            kill_outright(c.pid("client1"))
        assert first_finding(c) == "MOUNT_DEAD"


def refusals_name_their_real_cause():
    with shared_host() as c:
        c.cairn("quota", "set", "--default-user", "--bytes", "1M")
        assert "quota" in refusal_of(c, ADA, "head -c 5M /dev/urandom >big")
        assert first_finding(c) == "QUOTA_LIMIT"
        assert "mounted by root" in refusal_of(c, ADA, f"cairn umount {c.mount}", "/")
        fstab = c.cairn("mount", "--print-fstab", "/mnt", "-o", "timeo=600", check=False)
        assert fstab.returncode == 2 and "timeo" in fstab.stderr and not fstab.stdout, fstab


if __name__ == "__main__":
    main(users_see_their_own_calls_and_root_sees_all, only_root_changes_the_log_level,
         a_mount_is_diagnosed_without_servers_and_when_it_is_stuck,
         refusals_name_their_real_cause)
