"""Workers and lock holders outlast pauses and outages, and another user's stuck job."""

import contextlib
import os
import pathlib
import signal
import time

from harness import main, wait_until
from mounts.accepted_writes_test import extra_mount
from users.shared_host import ADA, BEN, script_as, shared_host, started_as

LONGEST_UNCONFIRMED_SECONDS = 25


def family_of(pid):
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    return [pid, *(each for child in children for each in family_of(int(child)))]


def a_suspended_command_keeps_its_lock():
    with shared_host() as c, contextlib.ExitStack() as stack:
        script = "exec cairn lock run --shared lock -- sh -c 'echo; cat; sleep 6'"
        by_terminal, by_scheduler = jobs = [stack.enter_context(started_as(c, ADA, script))
                                            for _ in range(2)]
        for job in jobs:
            job.stdout.readline()
        targets = [-by_terminal.pid, *family_of(by_scheduler.pid)]
        for target in targets:
            os.kill(target, signal.SIGSTOP)
        time.sleep(LONGEST_UNCONFIRMED_SECONDS + 3)
        for target in targets:
            os.kill(target, signal.SIGCONT)
        for job in jobs:
            output = job.communicate(timeout=60)
            assert output == ("", "") and job.returncode == 0, (output, job.returncode)


def a_command_that_is_suspended_as_it_starts_keeps_its_lock():
    """Only the guard calls setpgid, just after it has started the command."""
    with shared_host() as c:
        script = ("exec strace -f -o /dev/null -e trace=setpgid -e inject=setpgid:signal=STOP "
                  "cairn lock run lock -- sh -c 'echo $PPID; cat; sleep 2'")
        with started_as(c, ADA, script) as job:
            guard = int(job.stdout.readline())
            os.killpg(job.pid, signal.SIGSTOP)
            time.sleep(LONGEST_UNCONFIRMED_SECONDS + 3)
            os.killpg(job.pid, signal.SIGCONT)
            wait_until(lambda: os.getpgid(guard) == guard, 30, "the guard to leave the group")
            os.kill(guard, signal.SIGCONT)
            output = job.communicate(timeout=60)
            assert output == ("", "") and job.returncode == 0, (output, job.returncode)


def a_command_that_is_suspended_while_it_spawns_keeps_its_lock():
    """The parent of vfork cannot stop until its child, which waits for the FIFO, runs a program."""
    spawn = ('import os; print(os.getpid(), flush=True); os.waitpid(os.posix_spawn("/bin/true", '
             '["true"], {}, file_actions=[(os.POSIX_SPAWN_OPEN, 0, "fifo", os.O_RDONLY, 0)]), 0)')
    with shared_host() as c:
        script = f"mkfifo fifo; exec cairn lock run lock -- python3 -c '{spawn}'"
        with started_as(c, ADA, script) as job:
            parent = int(job.stdout.readline())
            wait_until(lambda: len(family_of(parent)) == 2, 30, "the child to start")
            os.killpg(job.pid, signal.SIGSTOP)
            time.sleep(LONGEST_UNCONFIRMED_SECONDS + 3)
            os.killpg(job.pid, signal.SIGCONT)
            fifo = os.open(c.mount / "fifo", os.O_RDWR)
            output = job.communicate(timeout=60)
            os.close(fifo)
            assert output == ("", "") and job.returncode == 0, (output, job.returncode)


def an_idle_python_worker_outlasts_an_outage():
    with shared_host() as c, extra_mount(c, "timeout=2s") as (point, _):
        script_as(c, ADA, "cairn queue create q; cairn queue put q --name first x")
        loop = 'import cairn\nfor job in cairn.Queue("q"):\n with job: pass\n print(job.name)'
        with started_as(c, ADA, f"exec python3 -uc '{loop}'", point) as worker:
            assert worker.stdout.readline() == "first\n"
            c.kill("meta", 1)
            script_as(c, ADA, f"for n in 1 2 3 4; do ! mkdir {point}/$n; done", "/")
            c.start("meta", 1)
            script_as(c, ADA, "cairn queue put q --name second x")
            assert worker.stdout.readline() == "second\n", worker.stderr.read()


def an_interrupted_job_holds_up_no_other_user():
    with shared_host() as c:
        script_as(c, BEN, "cairn queue create q --delay 0s; cairn queue put q x")
        c.kill("meta", 1)
        c.start("meta", 1)
        with started_as(c, ADA, "exec cairn lock run lock -- sh -c 'seq 50000 >out; echo; cat'"
                        ) as stuck:
            stuck.stdout.readline()
            c.kill("chunk", 1)
            stuck.kill()
        with started_as(c, BEN, "exec cairn queue work q -- sh -c 'echo; sleep 999'") as killed:
            killed.stdout.readline()
        with started_as(c, BEN, "exec cairn queue work q --once -- true") as retry:
            wait_until(lambda: retry.poll() == 0, 20, "the other user's job to return")
        c.start("chunk", 1)


if __name__ == "__main__":
    main(a_suspended_command_keeps_its_lock,
         a_command_that_is_suspended_as_it_starts_keeps_its_lock,
         a_command_that_is_suspended_while_it_spawns_keeps_its_lock,
         an_idle_python_worker_outlasts_an_outage,
         an_interrupted_job_holds_up_no_other_user)
