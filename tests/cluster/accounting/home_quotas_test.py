"""Default quotas, quotas on several paths, and what health shows of them to whom."""

import json

from accounting.quota_test import shown
from harness import main, wait_until
from users.shared_host import ADA, BEN, refusal_of, script_as, shared_host


def a_default_limits_a_new_user_and_other_users_do_not_see_it() -> None:
    with shared_host() as c:
        c.cairn("quota", "set", "--default-user", "--inodes", "5")
        assert "quota exceeded" in refusal_of(c, ADA, "mkdir ada; touch ada/{1..9}")
        assert len(list((c.mount / "ada").iterdir())) == 4
        wait_until(lambda: "QUOTA_FULL" in c.cairn("health").stdout, 30, "the full quota")
        assert f"user {ADA} (default)" in c.cairn("quota", "ls").stdout
        wait_until(lambda: c.cairn("health", "--check", "--cluster-only", check=False).returncode
                   == 0, 30, "a healthy cluster")
        assert c.cairn("health", "--check", check=False).returncode == 1
        items = json.loads(script_as(c, ADA, "cairn health --json").stdout)
        assert [(one["code"], one["subject"]) for one in items] == [("QUOTA_FULL", f"user {ADA}")]
        assert script_as(c, BEN, "cairn health --check .").stdout == "healthy\n"
        c.cairn("quota", "set", "--default-user", "--inodes", "10")
        script_as(c, ADA, "touch ada/{1..9}")


def a_failing_path_does_not_stop_the_others() -> None:
    with shared_host() as c:
        homes = [c.mount / "ada", c.mount / "ben"]
        for home in homes:
            home.mkdir()
        c.cairn("quota", "set", *homes, "--bytes", "2G")
        assert [one["name"] for one in shown(*homes)] == [str(home) for home in homes]
        assert c.cairn("quota", "rm", c.mount, *homes, check=False).returncode == 3
        assert shown(*homes) == []


if __name__ == "__main__":
    main(a_default_limits_a_new_user_and_other_users_do_not_see_it,
         a_failing_path_does_not_stop_the_others)
