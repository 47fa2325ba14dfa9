"""No host takes a file that has lost writes for a complete one (decision 0062)."""

import contextlib
import itertools

from harness import main, wait_until
from mounts.accepted_writes_test import extra_mount
from recovery.power_cut_test import booted_machine
from users.job_durability_test import RUNNERS, WRITE, in_new_directory
from users.shared_host import ADA, BEN, install_for_all, refusal_of, script_as, started_as

# Each job, and the runners under which its retry must fail.
RETRIES = {"rewrites": (f"{WRITE}; {WRITE.replace('>out', '>>log')}", ()),
           "renames": (f"{WRITE}.$$", ()),
           "skips": (f"[ -s out ] || {WRITE}", ("lock", "queue")),
           "marks": (f"[ -e done ] || {{ {WRITE}; : >done; }}", ("queue",))}


@contextlib.contextmanager
def host_beside_servers(options="rw"):
    """Yields the cluster, a mount that keeps its power, and a function that cuts the servers'."""
    with booted_machine() as machine, extra_mount(machine.cluster, options) as (point, _):
        c = machine.cluster
        install_for_all(c)
        c.mount.chmod(0o777)

        def cut_power():
            script_as(c, 0, "find . -type f -exec cat {} + >/dev/null")
            machine.cut_power([])
            machine.boot()

        yield c, point, cut_power


def a_retry_on_another_host_fails_only_if_it_skips_what_was_lost():
    cases = list(itertools.product(RETRIES, ("lock", "queue", "py_lock", "py_queue")))
    with host_beside_servers() as (c, point, cut_power), contextlib.ExitStack() as stack:
        for kind, (script, _) in RETRIES.items():
            script_as(c, ADA, f"mkdir {kind}; echo '{script}; echo; cat <&9' >{kind}/work", point)
        jobs = [stack.enter_context(
            started_as(c, ADA, in_new_directory(name, RUNNERS[name]), point / kind))
            for kind, name in cases]
        for job in jobs:
            assert job.stdout.readline() == "\n", job.communicate()
        cut_power()
        for job in jobs:
            assert "/out" in job.communicate(timeout=120)[1] and job.returncode == 1
        for kind, name in cases:
            place, retry = c.mount / kind / name, f"exec 9</dev/null; {RUNNERS[name]}"
            script_as(c, ADA, "cairn lock run lock -- true; cairn lock run other -- ls -l", place)
            if name.endswith(RETRIES[kind][1]):
                for _ in range(2):
                    assert "has skipped" in refusal_of(c, ADA, retry, place), place
                script_as(c, ADA, "rm -f out done", place)
            script_as(c, ADA, retry, place)


def an_incomplete_file_is_not_published_until_it_is_rewritten_or_accepted():
    with host_beside_servers("root_squash") as (c, point, cut_power):
        script_as(c, ADA, f"""cairn queue create q; mkdir -p a/deep b c d e f
            for place in a/deep b c d e f q; do (cd $place; {WRITE}); done; chmod 444 b/out""",
                  point)
        cut_power()
        script_as(c, ADA, f"cd e; {WRITE}", point)  # These two precede the discovery of the loss.
        script_as(c, ADA, f"cd f; {WRITE}")
        assert "lost" in refusal_of(c, ADA, "cairn sync .", point)
        wait_until((c.mount / "q/.dead/out").exists, 20, "the incomplete job to be set aside")
        assert "lost writes" in script_as(c, ADA, "cairn queue dead q").stdout
        arrived = script_as(c, ADA, "cairn watch . --since 0 --no-follow --only arrived").stdout
        assert "e/out" in arrived and "b/out" not in arrived, arrived
        script_as(c, ADA, "cairn clone c copy; rm d/out")
        restored = script_as(c, ADA, "cairn trash restore d/out 2>&1").stdout
        assert "incomplete" in restored, restored
        listed = script_as(c, ADA, "cairn sync --list-incomplete .").stdout.split()
        assert sorted(listed) == [f"./{place}/out"
                                  for place in ("a/deep", "b", "c", "copy", "d", "q/.dead")], listed

        publications = ["cairn freeze a", "cairn txn --rename b/out done",
                        """python3 -c 'import cairn
cairn.transaction(".").symlink("c", "current").commit()'"""]
        for mount, publication in itertools.product((point, point, c.mount), publications):
            assert "incomplete" in refusal_of(c, ADA, publication, mount)
        assert "deep/out" in refusal_of(c, ADA, publications[0])
        assert "denied" in refusal_of(c, BEN, "cairn sync --accept-incomplete b")
        script_as(c, ADA, f"cairn sync --accept-incomplete b; rm c/out; cd a/deep; {WRITE}", point)
        for publication in publications:
            script_as(c, ADA, publication, point)
        c.cairn("fsck")


if __name__ == "__main__":
    main(a_retry_on_another_host_fails_only_if_it_skips_what_was_lost,
         an_incomplete_file_is_not_published_until_it_is_rewritten_or_accepted)
