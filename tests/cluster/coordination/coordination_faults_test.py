"""Swaps, transfers and jobs while leaders, mounts and workers die and sessions are evicted.

CAIRN_SWAPS (for each of eight clients) and CAIRN_JOBS set the sizes.
"""

import collections
import contextlib
import itertools
import json
import os
import pathlib
import random
import tempfile
import time

from coordination.coordination_clients import ACCOUNTS, TOTAL
from harness import cluster, main, scaled, wait_until
from linearizability import NEVER, Step, first_unexplained
from metaservers import leader_and_term, wait_whole
from python_module import cairn, running_python

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
SWAPS = scaled(200, 1000, "CAIRN_SWAPS")
JOBS = scaled(8000, 100_000, "CAIRN_JOBS")
CLIENT = pathlib.Path(__file__).with_name("coordination_clients.py")
CLIENTS, WORKERS = 8, 16
FAULTS = 12  # About so many strike in a run of any size, because they follow its progress.


def kill_leader(c, meanwhile=lambda: None):
    number = c.leader(60)
    c.kill("meta", number)
    meanwhile()
    wait_until(lambda: leader_and_term(c, but=number), 60, "another leader")
    c.start("meta", number)
    wait_whole(c)


def sessions_of(c, mount):
    return [each["session"] for each in c.status()["sessions"] if each["mount_point"] == str(mount)]


def give_session(c, mount):
    """An evicted mount opens a session only for new work, and its clients may have ended."""
    def has_session():
        with contextlib.suppress(OSError):
            os.listdir(mount)
        return sessions_of(c, mount)

    wait_until(has_session, 60, f"a session of {mount}")


def evict(c, mount):
    for session in wait_until(lambda: sessions_of(c, mount), 60, f"a session of {mount}"):
        c.cairn("session", "evict", session)


def lose_answers(c, number):
    """The mount cannot ask the next leader what has become of its requests."""
    kill_leader(c, meanwhile=lambda: c.pause("client", number))
    evict(c, c.mounts[number - 1])
    c.resume("client", number)


def history_under_faults(c, mode, progress, end):
    """Runs the clients to their end, where progress() is about `end`. Returns all their records."""
    chance, faults = random.Random(SEED), collections.Counter()
    with contextlib.ExitStack() as stack:
        outputs = [stack.enter_context(tempfile.TemporaryFile()) for _ in range(CLIENTS)]
        clients = [stack.enter_context(running_python(
            CLIENT, mode, c.mounts[number % 4], SWAPS, chance.getrandbits(32), stdout=output))
            for number, output in enumerate(outputs)]

        def have_ended():
            return all(client.poll() is not None for client in clients)

        for fault in itertools.cycle(["both at once", "evictions", "leader kills"]):
            goal = progress() + end // FAULTS
            wait_until(lambda: have_ended() or progress() >= goal, 300, "the clients to go on",
                       backs_off=False)
            if have_ended():
                break
            number = chance.randint(1, 4)
            give_session(c, c.mounts[number - 1])
            if fault == "leader kills":
                kill_leader(c)
            elif fault == "evictions":
                evict(c, c.mounts[number - 1])
            else:
                lose_answers(c, number)
            faults[fault] += 1
        assert [client.returncode for client in clients] == [0] * CLIENTS
        history = []
        for output in outputs:
            output.seek(0)
            history += json.load(output)
    outcomes = collections.Counter(f"{each['kind']} {each['outcome']}" for each in history)
    print(dict(faults), dict(outcomes))
    assert len(faults) == 3, "the clients have ended before the faults"
    assert outcomes["swap ok"] == CLIENTS * SWAPS
    return history, outcomes["swap unknown"]


def step_of(record):
    """The state is the contents of the counter."""
    old, is_failed = record["old"], record["outcome"] == "failed"
    returned = NEVER if record["outcome"] == "unknown" else record["returned"]
    if record["kind"] == "get" or is_failed:
        return Step(record["invoked"], returned,
                    lambda state: [state] if (state == old) != is_failed else [], record,
                    observes=True)
    return Step(record["invoked"], returned,
                lambda state: [record["new"]] if state == old else [], record)


def unexplained(history):
    return first_unexplained([step_of(record) for record in history if "old" in record and
                              not record["outcome"].startswith("refused")], "0")


def eight_clients_count_linearizably():
    # The fifth mount is the test's own, and is never evicted.
    with cluster(mounts=5) as c:
        def read():
            return cairn.get(c.mounts[4] / "counter").data.decode()

        cairn.put(c.mounts[4] / "counter", "0")
        history, unknown = history_under_faults(c, "count", lambda: int(read().split()[0]),
                                                CLIENTS * SWAPS)
        now, last = time.monotonic_ns(), read()
        history.append({"kind": "get", "outcome": "ok", "old": last, "invoked": now,
                        "returned": time.monotonic_ns()})
        assert [(mount / "counter").read_text() for mount in c.mounts] == [last] * 5
        c.meta_hash()
    count = int(last.split()[0])
    print(f"the counter is {count}, after {len(history)} operations, {unknown} of them unknown")
    assert CLIENTS * SWAPS <= count <= CLIENTS * SWAPS + unknown
    assert not (step := unexplained(history)), step.operation
    loser = next(record for record in history if record["outcome"] == "failed")
    loser["outcome"] = "ok"
    assert unexplained(history), "the check overlooks two winners"


def transfers_among_ten_files_keep_their_sum():
    with cluster(mounts=5) as c:
        with cairn.transaction(c.mounts[4]) as change:
            for name in ACCOUNTS:
                change.put(name, str(TOTAL // len(ACCOUNTS)))

        def revision():
            change.if_exists(ACCOUNTS[0]).commit()
            return change.revision

        # A put that replaces a file is three events.
        history, _ = history_under_faults(c, "transfer", revision, 6 * CLIENTS * SWAPS)
        assert {record["sum"] for record in history if "sum" in record} == {TOTAL}
        for mount in c.mounts:
            assert sum(int((mount / name).read_text()) for name in ACCOUNTS) == TOTAL
        c.meta_hash()


def work_under_faults(c, queue):
    """Returns when the queue has no living job."""
    chance, faults, workers = random.Random(SEED), collections.Counter(), {}

    def jobs_left():
        for number in range(WORKERS):
            if number not in workers or workers[number].poll() is not None:
                assert number not in workers or workers[number].returncode in (0, -9)
                workers[number] = stack.enter_context(
                    running_python(CLIENT, "work", c.mounts[number % 4], stdout=None))
        status = queue.status()
        return status.ready + status.taken + status.delayed + status.writing

    with contextlib.ExitStack() as stack:
        for fault in itertools.cycle(["leader kills", "mount kills", "evictions"]):
            goal = max(jobs_left() - JOBS // (2 * FAULTS), 0)
            wait_until(lambda: jobs_left() <= goal, 300, "the workers to go on", backs_off=False)
            if goal == 0:
                return faults
            for number in chance.sample(range(WORKERS), 3):
                workers[number].kill()
            faults.update({"worker kills": 3, fault: 1})
            number = chance.randint(1, 4)
            if fault == "leader kills":
                kill_leader(c)
            elif fault == "evictions":
                evict(c, c.mounts[number - 1])
            else:
                c.kill("client", number)
                c.start("client", number)


def each_job_has_exactly_one_result_or_is_a_dead_letter():
    with cluster(mounts=5) as c:
        top = c.mounts[4]
        cairn.transaction(top).mkdir("results").commit()
        jobs = [f"poison{number}" if number % 500 == 7 else str(number) for number in range(JOBS)]
        with cairn.Queue.create(top / "jobs", attempts=3, timeout=10, delay=0.01) as queue:
            queue.put_all(jobs)
            began = time.monotonic()
            faults = work_under_faults(c, queue)
            seconds = time.monotonic() - began
        wait_until(lambda: os.listdir(top / "jobs") == [".dead"], 60, "the last dead letters")
        dead = [path.read_text() for path in (top / "jobs/.dead").iterdir()]
        results = [name.split("-")[0] for name in os.listdir(top / "results")]
        poisoned = {job for job in jobs if job.startswith("poison")}
        print(f"{len(results)} results and {len(dead)} dead letters, {len(poisoned)} of them "
              f"meant, in {seconds:.0f} s: {dict(faults)}")
        assert len(faults) == 4, "the workers have ended before the faults"
        assert sorted(results + dead) == sorted(jobs)
        # Any other job would have to be struck by three faults.
        assert poisoned <= set(dead) and len(dead) <= len(poisoned) + WORKERS
        assert "all is well" in c.cairn("fsck").stdout
        c.meta_hash()


if __name__ == "__main__":
    print(f"CAIRN_SEED={SEED}")
    main(eight_clients_count_linearizably,
         transfers_among_ten_files_keep_their_sum,
         each_job_has_exactly_one_result_or_is_a_dead_letter)
