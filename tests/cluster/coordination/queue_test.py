"""`cairn queue` on a real cluster, through the mount alone."""

import contextlib
import json
import os
import signal

from accounting.books_test import SMALL, assert_fails, cairn
from coordination.lock_run_test import FAMILY, family_of
from coordination.transaction_test import run_manual, started, told
from harness import cluster, is_running, main, wait_until
from mounts.lost_session_test import evict

# The job is on its standard input, so it cannot wait there.
HANGING = ("sh", "-c", FAMILY[2].replace("read _", "exec tail -f /dev/null"))


def new_queue(c, name, *settings):
    told("queue", "create", c.mount / name, "--delay", "0s", *settings)
    return c.mount / name, c.mounts[1] / name


def counts(queue):
    listed, = json.loads(told("queue", "ls", queue, "--json"))["queues"]
    states = ("ready", "taken", "delayed", "writing", "dead", "ignored")
    return {state: int(listed[state]) for state in states if listed[state] != "0"}


def the_manual_is_true(c):
    output = run_manual(c, "queues.md")
    assert "FRAME 2\n" in output and output.endswith("frame 6"), output
    results = sorted(each.read_text().strip() for each in (c.mounts[1] / "results").iterdir())
    assert results == [f"FRAME {number}" for number in range(1, 6)]
    assert counts(c.mount / "jobs") == {}


def odd_jobs_have_a_defined_result(c):
    here, there = new_queue(c, "odd")
    results, huge = c.mounts[1] / "odd-results", os.urandom(5 << 20)
    results.mkdir()
    (here / "directory").mkdir()
    (here / ".hidden").write_text("no job")
    (here / "empty").touch()
    (here / "huge $(x)\n").write_bytes(huge)
    with open(here / "slow", "w") as slow:
        print("first half", file=slow, flush=True)
        wait_until(lambda: counts(there) == {"ready": 2, "writing": 1, "ignored": 1}, 10, "jobs")
        told("queue", "work", there, "--results", results, "--until-empty", "--", "cat")
        assert {each.name: each.read_bytes() for each in results.iterdir()} == \
            {"empty": b"", "huge $(x)\n": huge}
        print("second half", file=slow)
    assert told("queue", "work", there, "--once", "--", "cat") == "first half\nsecond half"


def mistakes_are_named(c):
    here, _ = new_queue(c, "mistakes")
    assert_fails(cairn("queue", "create", c.mount), 6, "not empty")
    assert_fails(cairn("queue", "create", c.mount / "no", "--timeout", "0s"), 2, "too short")
    for words in (("put", c.mount, "x"), ("ls", c.mount), ("work", c.mount, "true")):
        assert_fails(cairn("queue", *words), 2, "is not a queue")
    assert_fails(cairn("queue", "put", here, "--lines", input="a\n" + "b" * 5000), 1, "line 2")
    assert_fails(cairn("queue", "put", here, "x", "--name", ".x"), 2, "with a dot")
    assert_fails(cairn("queue", "work", here, "--results", here, "true"), 2, "become a job")
    assert counts(here) == {} and not (c.mount / "no").exists()
    told("queue", "put", here, "x", "--name", "once")
    assert_fails(cairn("queue", "put", here, "x", "--name", "once"), 9, "exists")
    assert_fails(cairn("queue", "work", here, "--", "no-such-command"), 127, "cannot be started")
    assert (here / "once").read_text() == "x"


def a_job_comes_again_until_it_is_a_dead_letter(c):
    here, there = new_queue(c, "again", "--attempts", 4)
    with started("queue", "work", there, "--", *HANGING) as worker:
        told("queue", "put", here, "x", "--name", "job")
        pids = family_of(worker)
        worker.kill()
        wait_until(lambda: not any(map(is_running, pids)), 10, "the command to end")
    with started("queue", "work", here, "--", *HANGING) as worker:
        family_of(worker)
        worker.terminate()
        assert worker.wait() == 128 + signal.SIGTERM and "attempt 2" in worker.stderr.read()
    late = cairn("queue", "work", there, "--once", "--timeout", "1s", "--", *HANGING)
    assert_fails(late, 11, "attempt 3")
    assert not any(is_running(int(pid)) for pid in late.stdout.split())
    last = cairn("queue", "work", here, "--once", "--", "sh", "-c", "exit $CAIRN_JOB_ATTEMPT")
    assert_fails(last, 4, "exit code 4")
    wait_until((there / ".dead/job").exists, 10, "the dead letter")
    assert counts(here) == {"dead": 1}


def workers_on_two_mounts_do_each_job_once(c):
    here, there = new_queue(c, "farm")
    lines = [str(number) for number in range(130)]
    assert told("queue", "put", here, "--lines", input="\r\n".join(lines)) == "130 jobs"
    with started("queue", "work", here, "--until-empty", "cat") as one, \
            started("queue", "work", there, "--until-empty", "cat") as other:
        done = [worker.stdout.read().split() for worker in (one, other)]
        assert one.wait() == 0 and other.wait() == 0
    assert sorted(done[0] + done[1], key=int) == lines and os.listdir(here) == []
    assert all(each == sorted(each, key=int) for each in done)


def a_worker_with_results_follows_a_queue_that_is_replaced(c):
    here, _ = new_queue(c, "daily")
    successor, _ = new_queue(c, "tomorrow")
    (results := c.mount / "daily-results").mkdir()
    for name in ("first", "left"):
        (here / name).write_text(name)
    wait_until(lambda: counts(here) == {"ready": 2}, 10, "the jobs to be ready")
    replace = f"mv {here} {c.mount}/yesterday && mv {successor} {here}"
    with started("queue", "work", here, "--results", results, "--until-empty", "--",
                 "sh", "-c", replace) as worker:
        worker.wait(30)
    assert worker.returncode == 0 and "left" in os.listdir(c.mount / "yesterday")


def a_worker_with_results_follows_a_parent_that_is_renamed(c):
    (c.mount / "before/results").mkdir(parents=True)
    here, _ = new_queue(c, "before/jobs")
    (here / "only").write_text("only")
    wait_until(lambda: counts(here) == {"ready": 1}, 10, "the job to be ready")
    with started("queue", "work", here, "--results", here.parent / "results", "--until-empty", "--",
                 "mv", here.parent, c.mount / "after") as worker:
        worker.wait(30)
    assert worker.returncode == 0 and os.listdir(c.mount / "after/results") == ["only"]


def the_verbs_do_what_they_say():
    with cluster(mounts=2, **SMALL) as c:
        the_manual_is_true(c)
        odd_jobs_have_a_defined_result(c)
        mistakes_are_named(c)
        a_job_comes_again_until_it_is_a_dead_letter(c)
        workers_on_two_mounts_do_each_job_once(c)
        a_worker_with_results_follows_a_queue_that_is_replaced(c)
        a_worker_with_results_follows_a_parent_that_is_renamed(c)


def workers_outlast_a_dead_leader_and_an_eviction():
    with cluster(mounts=2, chunkservers=1, copies=1) as c, contextlib.ExitStack() as stack:
        here, _ = new_queue(c, "jobs")
        results, _ = new_queue(c, "results")
        workers = [stack.enter_context(started("queue", "work", mount / "jobs", "--results",
                                               mount / "results", "cat")) for mount in c.mounts]
        lines = [f"{number}\n" for number in range(300)]
        told("queue", "put", here, "--lines", input="".join(lines))
        for goal, fault in ((50, lambda: c.kill("meta", "leader")),
                            (150, lambda: evict(c, c.mounts[1])), (300, lambda: None)):
            wait_until(lambda: counts(results).get("ready", 0) >= goal, 90, f"{goal} results")
            fault()
        assert sorted(each.read_text() for each in results.iterdir()) == sorted(lines)
        assert counts(here) == {}
        for worker in workers:
            assert worker.poll() is None, worker.stderr.read()
            worker.terminate()
            assert worker.wait(timeout=5) == -signal.SIGTERM


if __name__ == "__main__":
    main(the_verbs_do_what_they_say, workers_outlast_a_dead_leader_and_an_eviction)
