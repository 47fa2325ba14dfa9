"""Locks of programs on different mounts, and what becomes of them when somebody dies."""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time

from coordination.locker import Locker
from harness import cluster, kill_outright, main, wait_until

SESSION_LIFE = 30

# Said to one process, or to the other where it begins with "2"; the answers are to be those of a
# local disk.
AS_ON_A_LOCAL_DISK = """
    flock sh, 2 flock sh, flock ex, 2 flock ex, flock sh, 2 flock un
    flock ex, dup, flock ex 1, close 0, 2 flock ex, close 1, open_again
    lock w 0 10 2, 2 lock r 5 10, 2 get w 5 10, 2 lock w 10 5, get w 0 0 2, lock r 3 2 2, 2 get r
    2 get w 3 1, lock u 0 0 2, 2 lock u
    lock w 0 0 2, get w 0 0 2, open_again, close 3, 2 lock w, 2 lock u
    lock w 0 10 2, fork get w 0 10 2, fork lock r 0 5 2, fork close 2, 2 lock w 0 10, lock u 0 0 2
    lock r 0 10 2, 2 lock r 0 10, lock w 0 10 2, 2 lock w 0 10, 2 lock u, lock w 0 10 2, 2 get w
    lock u 0 0 2, flock ex 2, 2 lock w, 2 flock sh, flock un 2, 2 lock u
    open_again, ofd w 0 10 2, ofd w 0 10 4, lock r 0 5 2, ofd_get w 0 5 4, close 2, ofd w 0 10 4
    2 lock r, close 4, 2 lock r
    2 open_again, 2 flock ex 1, 2 unlink, 2 flock sh 0, 2 lock w 0 0 1, 2 flock un 1, 2 flock sh 0
"""


def said_on(directory):
    """What the two processes answer, line by line."""
    path = os.path.join(directory, "file")
    with Locker(path) as first, Locker(path) as second:
        pids = {first.ask("pid"): "FIRST", second.ask("pid"): "SECOND"}
        said = []
        for words in AS_ON_A_LOCAL_DISK.replace("\n", ",").split(","):
            words = words.strip()
            if not words:
                continue
            who = second if words.startswith("2 ") else first
            answer = who.ask(words.removeprefix("2 "))
            said.append((words, " ".join(pids.get(word, word) for word in answer.split())))
        return said


def everything_is_as_on_a_local_disk():
    with tempfile.TemporaryDirectory(dir=os.environ.get("CAIRN_TEST_ROOT")) as local, \
            cluster(chunkservers=1, copies=1) as c:
        expected = said_on(local)
        found = said_on(c.mount)
        differ = [f"{words}: {here}, not {there}"
                  for (words, there), (_, here) in zip(expected, found) if here != there]
        assert not differ, "\n".join(differ)


@contextlib.contextmanager
def lockers(c, *mounts, name="file"):
    """One process for each number of a mount."""
    with contextlib.ExitStack() as stack:
        started = [stack.enter_context(Locker(c.mounts[number - 1] / name)) for number in mounts]
        for each in started:
            each.ask("pid")  # One that is still starting would look as if it waited for a lock.
        yield started


def a_lock_goes_from_mount_to_mount_in_the_order_of_coming():
    with cluster(chunkservers=1, copies=1, mounts=2) as c, lockers(c, 1, 2, 1, 2, 2) as all_of_them:
        holder, *waiting = all_of_them
        for unlock, wait in (("flock un", "flock ex!"), ("lock u", "wait w")):
            assert holder.ask(wait) == "ok"
            for each in waiting:
                each.begin(wait)
                assert each.waits()
            last = holder
            for each in waiting:
                assert last.ask(unlock) == "ok"
                started = time.monotonic()
                assert each.end() == "ok"
                took = time.monotonic() - started
                assert took < 1, f"a handover took {took:.2f} s"
                assert all(other.waits(0.05) for other in waiting[waiting.index(each) + 1:])
                last = each
            assert last.ask(unlock) == "ok"


# Adds one to the number in a file, so many times, each under a lock of the kind that is named.
COUNTING = """
import fcntl, os, sys
path, kind, times = sys.argv[1:]
for _ in range(int(times)):
    with open(path, "r+b", buffering=0) as file:
        fcntl.flock(file, fcntl.LOCK_EX) if kind == "flock" else fcntl.lockf(file, fcntl.LOCK_EX)
        number = int(os.pread(file.fileno(), 20, 0))
        os.pwrite(file.fileno(), str(number + 1).encode(), 0)
"""


def what_is_written_under_a_lock_is_there_for_the_next():
    times = 100
    with cluster(mounts=2) as c:
        for kind in ("flock", "fcntl"):
            (c.mount / kind).write_text("0")
            counting = [subprocess.Popen([sys.executable, "-c", COUNTING, mount / kind, kind,
                                          str(times)]) for mount in c.mounts * 2]
            assert [each.wait(timeout=120) for each in counting] == [0] * 4
            found = [(mount / kind).read_text() for mount in c.mounts]
            assert found == [str(4 * times)] * 2, f"{kind}: {found}"


def a_writer_has_his_turn_among_readers():
    with cluster(chunkservers=1, copies=1, mounts=2) as c, lockers(c, 1, 2, 1, 2) as all_of_them:
        first, writer, second, third = all_of_them
        assert first.ask("flock sh") == "ok"
        writer.begin("flock ex!")
        assert writer.waits()
        second.begin("flock sh!")
        third.begin("flock sh!")
        assert first.ask("flock un") == "ok"
        assert writer.end() == "ok"
        assert second.waits() and third.waits()
        assert writer.ask("flock un") == "ok"
        assert second.end() == "ok" and third.end() == "ok"


def waits_end_by_signals_and_deadlocks_are_found():
    with cluster(chunkservers=1, copies=1, mounts=2) as c, lockers(c, 1, 2, 2) as all_of_them:
        first, second, third = all_of_them
        assert first.ask("lock w 0 1") == "ok"
        assert second.ask("lock w 1 1") == "ok"
        second.begin("wait w 0 1")
        assert second.waits()
        assert first.ask("wait w 1 1") == "EDEADLK"
        second.interrupt()
        assert second.end() == "EINTR"
        # One that is killed leaves the queue, and makes way for those behind.
        second.begin("wait w 0 1")
        third.begin("wait w 0 1")
        assert second.waits() and third.waits()
        second.kill()
        assert first.ask("lock u") == "ok"
        assert third.end() == "ok"
        assert third.ask("lock w 1 1") == "ok", "the dead process has a lock"


def locks_are_kept_when_the_leader_dies():
    with cluster(chunkservers=1, copies=1, mounts=2) as c, lockers(c, 1, 2, 2) as all_of_them:
        holder, waiting, other = all_of_them
        assert holder.ask("lock w 0 10") == "ok"
        waiting.begin("wait w 0 10")
        assert waiting.waits()
        c.kill("meta", "leader")
        assert other.ask("lock r 5 1", 60) == "EAGAIN"
        assert waiting.waits()
        assert holder.ask("lock u", 60) == "ok"
        assert waiting.end() == "ok"
        # A wait that is interrupted while nobody leads ends all the same.
        other.begin("wait w 0 10")
        assert other.waits()
        for name in [name for name in c.server_names() if name.startswith("meta")]:
            with contextlib.suppress(ProcessLookupError):
                kill_outright(c.pid(name))
        other.interrupt()
        assert other.end(10) == "EINTR"
        c.up()
        assert waiting.ask("lock u", 60) == "ok"
        wait_until(lambda: other.ask("lock w 0 10") == "ok", 20, "no lock to be left behind")


def a_dead_mounts_locks_pass_on():
    with cluster(mounts=2) as c, lockers(c, 1, 2) as (holder, waiting):
        assert holder.ask("flock ex") == "ok"
        waiting.begin("flock ex!")
        assert waiting.waits()
        kill_outright(c.pid("client1"))
        assert waiting.waits(5), "a lock passed on before its holder was shut out"
        assert waiting.end(SESSION_LIFE + 10) == "ok"
        assert "SESSION_SHUT_OUT" in c.cairn("events").stdout


def operators_see_and_break_locks_and_shut_mounts_out():
    with cluster(mounts=2) as c, lockers(c, 1, 2) as (holder, waiting):
        path = c.mount / "file"
        assert holder.ask("flock ex") == "ok"
        waiting.begin("flock ex!")
        assert waiting.waits()
        locks = json.loads(c.cairn("lock", "ls", path, "--json").stdout)["locks"]
        assert [lock["waiting"] for lock in locks] == [False, True], locks
        assert locks[0]["path"] == "/file" and locks[0]["mount_point"] == str(c.mount), locks
        assert locks[0]["lock"]["pid"] == int(holder.ask("pid")), locks
        assert str(c.mounts[1]) in c.cairn("lock", "ls").stdout
        sessions = json.loads(c.cairn("session", "ls", "--json").stdout)["sessions"]
        assert {each["mount_point"]: each["locks"] for each in sessions} == \
            {str(c.mounts[0]): "1", str(c.mounts[1]): "0"}, sessions
        c.cairn("lock", "break", path)
        assert waiting.end() == "ok"
        holder.begin("flock sh!")
        assert holder.waits()
        c.cairn("session", "evict", locks[1]["lock"]["session"])
        assert holder.end() == "ok"
        assert waiting.ask("flock sh") == "EIO"
        with Locker(c.mounts[1] / "file") as again:
            assert again.ask("flock sh") == "ok", "what is opened anew does not work"


if __name__ == "__main__":
    main(everything_is_as_on_a_local_disk, a_lock_goes_from_mount_to_mount_in_the_order_of_coming,
         what_is_written_under_a_lock_is_there_for_the_next,
         a_writer_has_his_turn_among_readers, waits_end_by_signals_and_deadlocks_are_found,
         locks_are_kept_when_the_leader_dies, a_dead_mounts_locks_pass_on,
         operators_see_and_break_locks_and_shut_mounts_out)
