"""The Python module and its examples, on two mounts. The cases share one cluster."""

import contextlib
import errno
import functools
import gzip
import json
import os
import signal
import subprocess
import tempfile

from coordination.transaction_test import started
from harness import SOURCE, binaries, cluster, is_running, kill_outright, main, run, wait_until
from metaservers import members
from python_module import cairn, running_python

LARGE = os.urandom(100_000)
CLEANUP = contextlib.ExitStack()


@functools.cache
def shared_cluster():
    return CLEANUP.enter_context(cluster(meta=1, chunkservers=1, copies=1, mounts=2))


def places(name):
    """Makes a directory, and returns its path on each mount."""
    here, there = (mount / name for mount in shared_cluster().mounts)
    here.mkdir()
    return here, there


def raised(kind, action, *arguments, **options):
    try:
        action(*arguments, **options)
    except kind as error:
        return error
    raise AssertionError(f"{action} raised no {kind}")


def example(name, *words, **options):
    return running_python(SOURCE / "examples" / name, *words, **options)


def a_swap_wins_once_with_small_and_large_contents():
    here, there = places("swap")
    for data in (b"", b"small", LARGE):
        path = str(len(data))
        first = cairn.put(here / path, data, if_absent=True, mode=0o640)
        assert cairn.get(there / path) == cairn.File(data, first.tag)
        cairn.put(there / path, data + b"!", if_tag=first.tag)
        raised(cairn.ConditionFailed, cairn.put, here / path, data, if_tag=first.tag)
        assert (here / path).read_bytes() == data + b"!"
        assert (here / path).stat().st_mode & 0o777 == 0o640
    assert sorted(os.listdir(there)) == ["0", "100000", "5"]


def a_transaction_publishes_all_or_nothing():
    here, there = places("publish")
    with cairn.transaction(here) as change:
        change.if_absent("v1").mkdir("v1").put("v1/data", LARGE).symlink("v1", "current")
    assert (there / "current/data").read_bytes() == LARGE
    assert cairn.get(there / "current") == cairn.File(b"v1", change.results[2].tag)
    change.if_exists("v1").if_absent("current").put("new", "")
    assert raised(cairn.ConditionFailed, change.commit).index == 1
    change.put("new", LARGE).remove("missing")
    assert "step 2" in str(raised(FileNotFoundError, change.commit))
    change.put("a", "A").put("b", "B").commit()
    change.exchange("a", "b").link("a", "c").rename("c", "d").commit()
    files = cairn.get_all(there, "abcd")
    assert {name: file.data for name, file in files.items()} == {"a": b"B", "b": b"A", "d": b"B"}
    assert sorted(os.listdir(there)) == ["a", "b", "current", "d", "v1"]


def a_second_commit_does_not_pass_for_a_retry():
    here, _ = places("retry")
    change = cairn.transaction(here).remove("missing")
    raised(FileNotFoundError, change.commit)
    assert "no conditions or steps" in str(raised(ValueError, change.commit))


def what_is_published_outlasts_the_mount_that_has_written_it():
    c, (here, there) = shared_cluster(), places("durable")

    def rename_its_directory():
        return cairn.transaction(there).rename("stage", "v1").commit

    def acknowledge_its_job():
        queue = cairn.Queue.create(there / "jobs")
        queue.put("job")
        return queue.take().acknowledge

    def switch_a_link_by_the_verb():
        waiting = CLEANUP.enter_context(started("txn", "-C", there, "--file", "-"))
        steps = [{"kind": "symlink", "path": "current", "target": "stage"}]
        return lambda: waiting.communicate(json.dumps({"steps": steps}))

    for prepare, name in ((rename_its_directory, "v1/a"), (acknowledge_its_job, "stage/b"),
                          (switch_a_link_by_the_verb, "current/c")):
        (there / "stage").mkdir(exist_ok=True)
        publish, mount = prepare(), c.pid("client2")
        # No program starts while the file is open, because that would flush it.
        with contextlib.suppress(OSError), open(there / "stage" / name[-1], "wb", 0) as part:
            part.write(LARGE)
            publish()
            kill_outright(mount)
        wait_until(lambda: not is_running(mount), 10, "the mount to end")
        c.start("client", 2)
        assert (here / name).read_bytes() == LARGE, name


def a_failure_tells_how_many_jobs_were_put_before_it():
    queue = cairn.Queue.create(places("partly")[0])
    error = raised(TypeError, queue.put_all, ["job"] * 130 + [None])
    assert error.__notes__ == ["128 jobs were submitted before the error"]
    assert queue.status().ready == 128


def long_requests_and_replies_travel_in_parts():
    here, there = places("parts")
    wanted = {str(number): os.urandom(4096) for number in range(128)}
    with cairn.transaction(here) as change:
        for name, data in wanted.items():
            change.put(name, data)
    assert {name: file.data for name, file in cairn.get_all(there, wanted).items()} == wanted


def bad_input_is_refused_with_its_cause():
    here, _ = places("bad")
    change = cairn.transaction(here)
    for data in (b"", LARGE):
        assert "outside the directory" in str(raised(OSError, change.put("../out", data).commit))
    assert "specified twice" in str(raised(OSError, change.put("a", "").put("a", "").commit))
    for number in range(129):
        change.mkdir(str(number))
    assert raised(OSError, change.commit).errno == errno.EMSGSIZE
    raised(ValueError, cairn.put, here / "a", "", ttl=1 << 32)
    raised(TypeError, cairn.put, here / "a", 5)
    raised(FileNotFoundError, cairn.get, here / "a")
    raised(ValueError, cairn.watch, here, only=["writen"])
    raised(ValueError, cairn.watch, here, cursor=here / "cursor")
    assert "queue" in str(raised(OSError, cairn.Queue(here).put, "job"))
    assert "queue" in str(raised(OSError, cairn.Queue(here).put, "job", name="named"))
    assert not os.listdir(here)
    with tempfile.TemporaryDirectory() as local:
        assert "Not in a Cairn" in str(raised(OSError, cairn.put, f"{local}/a", ""))
        assert "Not in a Cairn" in str(raised(OSError, cairn.watch, local))


def a_lock_excludes_and_its_loss_is_told():
    here, there = places("lock")
    with cairn.Lock(here / "lock") as first:
        first.check()
        raised(BlockingIOError, cairn.Lock(there / "lock", wait=False).__enter__)
        cairn.transaction(there).if_locked("lock", first.token).put("file", "1").commit()
    raised(cairn.LockLost, first.check)
    second = cairn.Lock(there / "lock").__enter__()
    assert second.token > first.token
    late = cairn.transaction(here).if_locked("lock", first.token).put("file", "2")
    raised(cairn.ConditionFailed, late.commit)
    shared_cluster().cairn("lock", "break", there / "lock")
    raised(cairn.LockLost, second.__exit__, None)


def an_evicted_holder_changes_nothing_more():
    c, (here, _) = shared_cluster(), places("evicted")
    lock = cairn.Lock(here / "lock").__enter__()
    session, = (each for each in c.status()["sessions"] if each["mount_point"] == str(c.mount))
    c.cairn("session", "evict", session["session"])
    raised(cairn.LockLost, lock.check)
    raised((OSError, cairn.OutcomeUnknown), cairn.put, here / "late", "")
    raised(OSError, (here / "late").write_text, "")
    raised(cairn.LockLost, lock.__exit__, None)
    cairn.put(here / "late", "", if_absent=True)


def registered_files_and_those_with_a_time_to_live_go():
    here, there = places("lives")
    cairn.put(here / "brief", "", ttl=1)
    with cairn.register(here / "me", "address"), \
            cairn.register(here / "n-", "", sequential=True) as numbered:
        assert (there / "me").read_text() == "address"
        assert os.path.exists(numbered) and numbered[-20:].isdigit()
        raised(BlockingIOError, cairn.register(there / "me", "").__enter__)
    wait_until(lambda: not os.listdir(there), 10, "the files to go")


def jobs_come_in_order_and_again_until_they_are_dead():
    here, there = places("queue")
    queue = cairn.Queue.create(here / "jobs", attempts=2, delay=0)
    names = queue.put_all(["first", LARGE]) + [queue.put("third", name="named")]
    with cairn.Queue(there / "jobs", base=there) as worker:
        job = worker.take()
        assert (job.name, job.data, job.attempts) == (names[0], b"first", 1)
        assert (queue.status().ready, queue.status().taken) == (2, 1)
        job.extend(60)
        job.result.put("result", "done")
        job = worker.take(acknowledge=job)
        assert job.data == LARGE and (here / "result").read_text() == "done"
        job.release()
        with worker.take() as job:
            assert job.name == "named"
        assert worker.take().attempts == 2
    wait_until(lambda: (here / "jobs/.dead" / names[1]).exists(), 10, "the dead letter")
    assert queue.take(wait=0) is None


def a_worker_that_has_timed_out_leaves_no_result():
    here, there = places("late")
    with cairn.Queue.create(here / "jobs", timeout=1, delay=0, base=here) as slow, \
            cairn.Queue(there / "jobs") as quick:
        slow.put("job")
        late = slow.take()
        with quick.take(wait=10) as job:
            job.extend(60)
            raised(cairn.LockLost, late.extend)
            late.result.put("result", "late")
            raised(cairn.LockLost, late.acknowledge)
        assert os.listdir(here) == ["jobs"] and not os.listdir(here / "jobs")


def idle_workers_cause_no_log_entry_and_hear_ctrl_c():
    c, (here, _) = shared_cluster(), places("idle")
    with cairn.Queue.create(here) as queue, contextlib.ExitStack() as stack:
        program = "import cairn, sys; q = cairn.Queue(sys.argv[1]); q.take(0); print(); q.take()"

        def is_quiet_with_new_worker():
            before = members(c)[0]["applied_index"]
            workers.append(stack.enter_context(
                running_python("-uc", program, queue.path, stderr=subprocess.PIPE)))
            assert workers[-1].stdout.readline() == "\n"
            assert queue.take(wait=0.2) is None
            return members(c)[0]["applied_index"] == before

        # What was done before may still cause entries.
        workers = []
        wait_until(is_quiet_with_new_worker, 10, "a time without entries")
        workers[0].send_signal(signal.SIGINT)
        assert "KeyboardInterrupt" in workers[0].communicate(timeout=5)[1]


def a_cursor_is_shared_with_cairn_watch():
    c, (here, there) = shared_cluster(), places("watch")
    cursor = c.root / "cursor"
    changes = cairn.watch(there, cursor=cursor, only=["created", "renamed"])
    cairn.transaction(here).mkdir("a").commit()
    cairn.transaction(here).rename("a", "b").commit()
    assert [(each.kind, each.path, each.source) for each in (next(changes), next(changes))] == \
        [("created", "a", None), ("renamed", "b", "a")]
    changes.close()
    told = run(binaries() / "cairn", "watch", there, "--cursor", cursor, "--no-follow", "--json")
    assert [json.loads(line)["kind"] for line in told.stdout.splitlines()] == ["renamed"]
    cairn.transaction(here).remove("b").commit()
    assert [each.kind for each in cairn.watch(there, cursor=cursor, follow=False)] == ["removed"]
    raised(ValueError, cairn.watch, there / "..", cursor=cursor)


def the_pipeline_goes_on_where_it_was_killed():
    (inbox, far_inbox), (outbox, far_outbox) = places("inbox"), places("outbox")
    with example("pipeline.py", far_inbox, far_outbox) as pipeline:
        assert pipeline.stdout.readline() == "watching\n"
        (inbox / "first").write_bytes(LARGE)
        wait_until((outbox / "first.gz").exists, 10, "the first file")
    (inbox / ".second").write_bytes(b"second")
    (inbox / ".second").rename(inbox / "second")
    with example("pipeline.py", far_inbox, far_outbox):
        wait_until((outbox / "second.gz").exists, 10, "the second file")
    assert gzip.decompress((outbox / "first.gz").read_bytes()) == LARGE
    assert gzip.decompress((outbox / "second.gz").read_bytes()) == b"second"


def the_farm_has_a_result_or_a_dead_letter_for_each_job():
    here, there = places("farm")
    queue = cairn.Queue.create(here / "jobs")
    with example("farm.py", here, stderr=subprocess.DEVNULL), \
            example("farm.py", there, stderr=subprocess.DEVNULL):
        (here / "jobs/bad").write_text("no number")
        (here / "jobs/first").write_text("1001\n")
        names = queue.put_all(str(2 ** power) for power in range(1, 21))
        wait_until(lambda: os.listdir(here / "jobs") == [".dead"], 10, "the jobs to be done")
    assert os.listdir(here / "jobs/.dead") == ["bad"]
    assert {path.name: path.read_text() for path in (here / "results").iterdir()} == \
        {"first": "7 11 13", **{name: "2" + " 2" * place for place, name in enumerate(names)}}


def the_service_has_a_new_leader_when_the_first_dies():
    here, there = places("service")
    with example("elected.py", here, "a:80") as first:
        token = int(first.stdout.readline().split()[-1])
        with example("elected.py", there, "b:80"):
            wait_until(lambda: len(os.listdir(here / "members")) == 2, 10, "both members")
            assert (there / "leader").read_text() == f"a:80 {token}\n"
            first.kill()
            wait_until(lambda: cairn.get(here / "leader").data.startswith(b"b:80"), 10, "b to lead")
            assert int((here / "leader").read_text().split()[1]) > token
            wait_until(lambda: os.listdir(here / "members") == ["b:80"], 10, "a to be gone")


def the_swap_over_grpc_of_the_manual_works():
    c = shared_cluster()
    manual = (SOURCE / "docs/operations/python.md").read_text()
    program = manual.rsplit("```python\n", 1)[1].split("```")[0]
    program = program.replace("node1:7401", members(c)[0]["grpc"])
    program = program.replace("/etc/cairn/tls", str(c.directory / "tls"))
    here, _ = places("app")
    (here / "counter").write_text("41")
    with tempfile.TemporaryDirectory() as stubs:
        run("protoc", f"-I{SOURCE}/proto", f"--python_out={stubs}",
            *SOURCE.glob("proto/cairn/v1/*.proto"))
        run("/usr/bin/python3", "-c", program, cwd=stubs)
    assert (here / "counter").read_text() == "42"


def a_large_put_may_follow_the_replacement_of_its_directory():
    here, _ = places("rotation")
    (here / "d").mkdir()
    cairn.transaction(here).rename("d", "old").mkdir("d").put("d/f", "x" * 9000).commit()
    assert (here / "d/f").read_text() == "x" * 9000 and not os.listdir(here / "old")
    os.chown(here / "old", -1, 1234)
    (here / "old").chmod(0o2755)
    cairn.transaction(here).exchange("d", "old").put("d/g", "x" * 9000).commit()
    assert (here / "d/g").stat().st_gid == 1234


if __name__ == "__main__":
    with contextlib.closing(CLEANUP):
        main(a_swap_wins_once_with_small_and_large_contents,
             a_transaction_publishes_all_or_nothing,
             a_second_commit_does_not_pass_for_a_retry,
             what_is_published_outlasts_the_mount_that_has_written_it,
             a_failure_tells_how_many_jobs_were_put_before_it,
             long_requests_and_replies_travel_in_parts,
             bad_input_is_refused_with_its_cause,
             a_lock_excludes_and_its_loss_is_told,
             registered_files_and_those_with_a_time_to_live_go,
             jobs_come_in_order_and_again_until_they_are_dead,
             a_worker_that_has_timed_out_leaves_no_result,
             idle_workers_cause_no_log_entry_and_hear_ctrl_c,
             a_cursor_is_shared_with_cairn_watch,
             the_pipeline_goes_on_where_it_was_killed,
             the_farm_has_a_result_or_a_dead_letter_for_each_job,
             the_service_has_a_new_leader_when_the_first_dies,
             the_swap_over_grpc_of_the_manual_works,
             an_evicted_holder_changes_nothing_more,
             a_large_put_may_follow_the_replacement_of_its_directory)
