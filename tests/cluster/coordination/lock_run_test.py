"""`cairn lock run` and `cairn register` on a real cluster (rule L14).

CAIRN_LOCKED_UPDATES sets how many updates the five workers make.
"""

import collections
import concurrent.futures
import itertools
import json
import pathlib
import random
import shutil
import signal
import statistics
import threading
import time

from accounting.books_test import CAIRN, SMALL, assert_fails, cairn
from coordination.transaction_test import run_manual, started, told
from harness import cluster, is_running, main, run, scaled, stopped, wait_until
from mounts.lost_session_test import evict

UPDATES = scaled(200, 10_000, "CAIRN_LOCKED_UPDATES")
# It prints its pid and that of a grandchild, which has left its session and its parent.
FAMILY = ("sh", "-c", "echo $$ $(setsid tail -f /dev/null >/dev/null 2>&1 & echo $!); read _")


def family_of(process):
    pids = [int(word) for word in process.stdout.readline().split()]
    assert len(pids) == 2 and all(map(is_running, pids)), process.communicate()
    return pids


def await_waiter(c, path):
    def has_waiter():
        listed = json.loads(c.cairn("lock", "ls", path, "--json").stdout)
        return any(lock["waiting"] for lock in listed["locks"])
    wait_until(has_waiter, 30, "the successor to wait")


def the_command_gets_its_words_its_token_and_its_signals(c):
    lock, other = (mount / "lock" for mount in c.mounts)
    run_manual(c, "sessions.md", only="lock run")
    first = int((c.mounts[1] / "nightly.log").read_text().split()[1])
    assert int(told("lock", "run", other, "--", "sh", "-c", "echo $CAIRN_LOCK_TOKEN")) > first
    words = ["[a,b]", "", "--json", "--", "two words"]
    assert told("lock", "run", lock, "--", "printf", "%s|", *words) == "|".join(words) + "|"
    assert cairn("lock", "run", lock, "--", "sh", "-c", "exit 42").returncode == 42
    assert_fails(cairn("lock", "run", lock, "--", "no-such-command"), 127, "cannot be started")
    assert_fails(cairn("lock", "run", lock, "--"), 2, "command is required")
    assert_fails(cairn("lock", "run", c.root / "lock", "--", "true"), 2, "not on a Cairn mount")
    told("lock", "run", lock, "--", "sh", "-c", '"$0" txn --if-locked "$1" $CAIRN_LOCK_TOKEN',
         CAIRN, other)
    with started("lock", "run", lock, "--shared", "--", *FAMILY) as holder:
        pids = family_of(holder)
        told("lock", "run", other, "--shared", "--no-wait", "--", "true")
        assert_fails(cairn("lock", "run", other, "--no-wait", "--", "true"), 9, "has locked")
        holder.terminate()
        assert holder.wait() == 128 + signal.SIGTERM and not any(map(is_running, pids))
    told("lock", "run", other, "--no-wait", "--", "true")


def a_lost_lock_ends_the_command_and_all_its_descendants(c):
    lock = c.mount / "lock"
    for lose in (lambda: c.cairn("lock", "break", lock, "--all"), lambda: evict(c, c.mount)):
        with started("lock", "run", lock, "--", *FAMILY) as holder:
            pids = family_of(holder)
            lose()
            assert holder.wait() == 11 and "lock was lost" in holder.stderr.read()
            assert not any(map(is_running, pids))


def a_registration_passes_to_the_next_and_comes_back(c):
    here, there = (mount / "leader" for mount in c.mounts)
    assert_fails(cairn("register", here, "--", "true"), 2, "must come before --")
    with started("register", here, "first", "--", *FAMILY) as first:
        pids = family_of(first)
        assert_fails(cairn("register", there, "x", "--no-wait"), 9, "has registered")
        with started("register", there, "second") as second:
            await_waiter(c, here)
            assert there.read_text() == "first"
            first.kill()
            assert second.stdout.readline() == f"{there}\n" and here.read_text() == "second"
            assert not any(map(is_running, pids))
            here.unlink()
            assert second.stdout.readline() == f"{there}\n" and here.read_text() == "second"
            second.terminate()
            assert second.wait() == 0 and not here.exists()
    with started("register", here, "third", "--", *FAMILY) as third:
        pids = family_of(third)
        there.unlink()
        assert third.wait() == 11 and not any(map(is_running, pids))


def a_registration_is_lost_with_its_directory_and_with_its_mount(c):
    def remove_directory():
        shutil.rmtree(c.mount / "members")

    for lose in (remove_directory, lambda: c.kill("client", 2)):
        (c.mount / "members").mkdir()
        with started("register", c.mounts[1] / "members/a", "text") as alone, \
                started("register", c.mounts[1] / "members/b", "text", "--", *FAMILY) as guarded:
            assert alone.stdout.readline().endswith("/members/a\n")
            pids = family_of(guarded)
            with stopped(alone.pid), stopped(guarded.pid):
                lose()
            assert alone.wait(10) != 0 and "was lost" in alone.stderr.read()
            assert guarded.wait(10) == 11 and not any(map(is_running, pids))


def commands_run_only_while_they_hold_their_lock():
    with cluster(mounts=2, **SMALL) as c:
        the_command_gets_its_words_its_token_and_its_signals(c)
        a_registration_passes_to_the_next_and_comes_back(c)
        a_lost_lock_ends_the_command_and_all_its_descendants(c)
        a_registration_is_lost_with_its_directory_and_with_its_mount(c)


def a_command_is_killed_when_its_mount_stands_still():
    with cluster(**SMALL) as c, started("lock", "run", c.mount / "lock", "--", *FAMILY) as holder:
        pids = family_of(holder)

        def is_killed(pid):
            # A killed process cannot close its files before the mount answers, but has no memory.
            return not is_running(pid) or not pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()

        with stopped(c.pid("client1")):
            wait_until(lambda: all(map(is_killed, pids)), 28, "the command to be killed")
        assert holder.wait() == 11 and "not confirmed the lock for 25 s" in holder.stderr.read()


def the_successor_of_a_killed_holder_runs_within_200_ms():
    with cluster(mounts=2) as c:
        here, there = c.mounts
        runs, removals = [], []
        for _ in range(20):
            with started("lock", "run", here / "lock", "--", CAIRN, "register", here / "leader",
                         "address", "--", *FAMILY) as holder:
                pids = family_of(holder)
                with started("lock", "run", there / "lock", "--", "echo", "runs") as successor, \
                        started("watch", there, "--only", "removed") as watch:
                    assert "watching" in watch.stderr.readline()
                    await_waiter(c, here / "lock")
                    began = time.monotonic()
                    holder.kill()
                    assert successor.stdout.readline() == "runs\n"
                    runs.append(time.monotonic() - began)
                    assert not any(map(is_running, pids))
                    assert watch.stdout.readline().endswith("/leader\n")
                    assert not (there / "leader").exists()
                    removals.append(time.monotonic() - began)
                    assert successor.wait() == 0
        for what, times in (("the successor runs", runs), ("the registration is gone", removals)):
            print(f"{what} after {statistics.median(times) * 1000:.0f} ms, and at most after "
                  f"{max(times) * 1000:.0f} ms, in {len(times)} rounds")
        assert max(runs + removals) < 0.2


def disturb(c, done, acknowledged):
    """Pauses or evicts a mount after every few updates. Returns how often it has done each."""
    chance = random.Random(40)
    faults = collections.Counter()

    def await_updates(count):
        goal = len(acknowledged) + count
        wait_until(lambda: len(acknowledged) >= goal, 120, "further updates")

    def evict_between_read_and_write():
        (c.root / "trap").touch()
        sprung, = wait_until(lambda: list(c.root.glob("sprung.*")), 120, "a holder")
        number = int(sprung.suffix[1:])
        with stopped(c.pid(f"client{number}")):
            evict(c, c.mounts[number - 1])
            await_updates(3)  # What the holder has read is old when its mount wakes up.
        sprung.unlink()

    for fault in itertools.cycle(("holder paused and evicted", "evicted", "paused")):
        await_updates(max(UPDATES // 100, 20))
        if len(acknowledged) >= UPDATES:
            break
        faults[fault] += 1
        number = chance.randrange(len(c.mounts))
        if fault == "evicted":
            evict(c, c.mounts[number])
        elif fault == "paused":
            with stopped(c.pid(f"client{number + 1}")):
                done.wait(chance.uniform(0.1, 1))
        else:
            evict_between_read_and_write()
    return dict(faults)


def no_acknowledged_update_is_lost_under_pauses_and_evictions():
    # An update reads the whole file, and replaces it by a copy with one more line. If it finds the
    # trap in between, it pauses its own mount.
    update = """cd "$0/mnt$1"; old=$(cat list)
        if [ -e "$0/trap" ]; then kill -STOP $2; mv "$0/trap" "$0/sprung.$1"; fi
        printf '%s\\n' "$old" $3 >new.$3; mv new.$3 list"""
    acknowledged, failures, done = [], [], threading.Event()
    numbers = itertools.count(1)

    def work(index, mount):
        pid = c.pid(f"client{index}")
        while not done.is_set():
            number = next(numbers)
            result = cairn("lock", "run", mount / "lock", "--", "sh", "-ec", update, c.root, index,
                           pid, number)
            if result.returncode == 0:
                acknowledged.append(number)
            else:
                failures.append(result.returncode)
                cairn("resume", mount)

    with cluster(mounts=5) as c, concurrent.futures.ThreadPoolExecutor(5) as pool:
        (c.mount / "list").write_text("0\n")
        run(CAIRN, "sync", c.mount)
        began = time.monotonic()
        workers = [pool.submit(work, *each) for each in enumerate(c.mounts, 1)]
        try:
            faults = disturb(c, done, acknowledged)
        finally:
            done.set()
        for worker in workers:
            worker.result()
        listed = [int(line) for line in (c.mount / "list").read_text().split()]
        lost = set(acknowledged) - set(listed)
        print(f"{len(lost)} of {len(acknowledged)} acknowledged updates lost in "
              f"{time.monotonic() - began:.0f} s; mounts: {faults}; "
              f"other exit codes: {dict(collections.Counter(failures))}")
        assert not lost and len(listed) == len(set(listed)) and 11 in failures, sorted(lost)


if __name__ == "__main__":
    main(commands_run_only_while_they_hold_their_lock,
         a_command_is_killed_when_its_mount_stands_still,
         the_successor_of_a_killed_holder_runs_within_200_ms,
         no_acknowledged_update_is_lost_under_pauses_and_evictions)
