"""Workers and locks behave as shells, systemd and containers expect."""

import itertools
import json
import os
import pathlib
import select
import signal
import socket
import subprocess

from harness import is_running, main, wait_until
from python_module import cairn
from users.shared_host import ADA, BEN, refusal_of, script_as, shared_host, started_as

# It says how many signals it has got by the end of its clean-up.
PROGRAM = """import os, signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print(os.getpid(), flush=True)
signal.sigwait([signal.SIGTERM])
print("twice" if signal.sigtimedwait([signal.SIGTERM], 1) else "once")
"""


def state_of(pid):
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]


def a_program_below_a_shell_gets_one_signal_and_time_to_clean_up():
    with shared_host() as c:
        (c.mount / "program").write_text(PROGRAM)
        script_as(c, ADA, "cairn queue create q --delay 0s --attempts 9; cairn queue put q x")
        for runner in ("lock run lock", "queue work q", "queue work q --jobs 2"):
            for send in (os.kill, os.killpg):
                with started_as(c, ADA, f"exec cairn {runner} -- sh -c 'python3 program;:'") as job:
                    job.stdout.readline()
                    send(job.pid, signal.SIGTERM)
                    assert job.communicate(timeout=30)[0] == "once\n", (runner, send)
        with started_as(c, ADA, "exec cairn queue work q -- setsid -fw python3 program") as job:
            program = int(job.stdout.readline())
            os.killpg(job.pid, signal.SIGKILL)
            script_as(c, ADA, "cairn queue work q --once -- true")
            assert not is_running(program)


def a_filter_finishes_before_its_job_is_done():
    with shared_host() as c:
        script_as(c, ADA, """cairn queue create q; cairn queue put q text
            cairn queue work q --once -- bash -c 'sleep 999 | cat & tee >(sleep 1; cat >out)'""")
        assert (c.mount / "out").read_text() == "text"
        script_as(c, ADA, """cairn queue put q --name late x
            cairn queue work q --once --results . -- sh -c '(sleep 2; echo text) &'""")
        assert (c.mount / "late").read_text() == "text\n"
        script_as(c, ADA, """cairn lock run lock -- bash -c 'echo text |
            tee >(read line; exec <&-; sleep 2; echo $line >closed)'; cmp late closed""")
        for body in ("{ sleep 2; } </dev/null; cat >copy",
                     "cat >kept; sleep 1; exec </dev/null; sleep 2; cp kept copy"):
            script_as(c, ADA, f"""cairn lock run lock -- bash -c 'echo text | tee >({body})'
                cmp late copy; rm copy""")


def a_filter_is_recognized_by_any_pipe_that_it_reads():
    slow = "sh -c 'sleep 2; cat >copy'"
    fifo = "mkfifo $f; (exec 3<$f; sleep 2; cat <&3 >copy) & echo text >$f; rm $f"
    scripts = [f"echo text | tee >(exec setsid {slow})",
               f"echo text | tee >(exec cairn lock run inner -- {slow})",
               "echo text | tee >(exec python3 -c 'import os, time; time.sleep(2);"
               ' open("copy", "wb").write(os.read(3, 9))\' 3<&0 </dev/null)',
               f"f=fifo; {fifo}", f"f=/dev/shm/cairn-test-$$; {fifo}",
               f"f=/dev/shm/cairn-test-$$; mkfifo $f; {slow} <$f & echo text >$f; rm $f"]
    with shared_host() as c:
        for script in scripts:
            (c.mount / "work").write_text(script)
            script_as(c, ADA, "cairn lock run lock -- bash work; grep text copy; rm copy")
        daemon = "import os, time; os.pipe(); print(flush=True); time.sleep(99)"
        (c.mount / "work").write_text(f"read < <(exec setsid python3 -c '{daemon}' </dev/null)")
        ended = script_as(c, ADA, "timeout 30 cairn lock run lock -- bash work")
        assert "terminating" in ended.stderr


def results_that_do_not_fit_do_not_end_a_service():
    with shared_host() as c:
        script_as(c, 0, "cairn queue create q --attempts 1; chmod 777 q; mkdir -m 777 r")
        c.cairn("quota", "set", c.mount / "r", "--bytes", "64M")
        c.cairn("quota", "set", "--user", BEN, "--bytes", "1M")
        script_as(c, BEN, """touch r/a r/b r/c r/d r/e; for name in a b c d; do
            cairn queue put q --name $name 2M; done; cairn queue put q --name e 1000K
            head -c 512K /dev/urandom >r/own; sync r/own""")
        script_as(c, ADA, "cairn queue put q --name good 1")
        work = "exec cairn queue work q --results r -- xargs head /dev/urandom -c"
        with started_as(c, 0, work) as worker:
            wait_until(lambda: (c.mount / "r/good").exists() or worker.poll() is not None, 90,
                       "the last job")
            assert worker.poll() is None, worker.stderr.read()
        assert script_as(c, 0, "cairn queue dead q").stdout.count("its limit is 1024 KiB") == 5


def an_interrupted_command_is_trusted_only_if_it_is_declared_graceful():
    work = 'trap "exit 0" TERM HUP; echo >&2; while :; do sleep 0.1; done'
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q --delay 0s; cairn queue put q x")
        for option, number in (("", signal.SIGTERM), ("-j 2", signal.SIGHUP),
                               ("--graceful", signal.SIGTERM)):
            with started_as(c, ADA, f"exec cairn queue work q {option} -- bash -c '{work}'") as job:
                assert job.stderr.readline() == "\n"
                os.killpg(job.pid, number)
                job.wait(30)
            assert len(os.listdir(c.mount / "q")) == (option != "--graceful"), option


def a_failing_worker_leaves_the_jobs_to_a_healthy_one():
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q --delay 0s; chmod 777 q; "
                          "seq 40 | cairn queue put q --lines")
        with started_as(c, ADA, "exec cairn queue work q -- sh -c 'echo; exec sleep 99'") as good:
            good.stdout.readline()
            failed = refusal_of(c, BEN, "timeout 5 cairn queue work q -- false").count("attempt")
            assert 3 <= failed <= 7, failed
            script_as(c, BEN, """python3 -c 'import cairn, time
queue, began = cairn.Queue("q"), time.monotonic()
for _ in range(5): queue.take().release()
assert time.monotonic() - began >= 1.5
queue.take(wait=0).release()'""")
        script_as(c, BEN, "timeout 100 cairn queue work q --until-empty -- false")


def is_drained(queue):
    status = queue.status()
    return status.ready + status.taken + status.delayed == 0


def idle_failing_workers_leave_new_jobs_to_a_healthy_one():
    in_python = """python3 -c 'import cairn
for job in cairn.Queue("q"): print(flush=True); job.release()'"""
    for failing in ("cairn queue work q -j 8 -- sh -c 'echo; false'", in_python):
        with shared_host() as c:
            script_as(c, ADA, "cairn queue create q; chmod 777 q; cairn queue put q 0")
            with started_as(c, ADA, "exec cairn queue work q -- xargs") as good:
                assert good.stdout.readline() == "0\n"
                with started_as(c, BEN, "exec " + failing) as bad:
                    queue = cairn.Queue(c.mount / "q")
                    has_failed = False
                    while not has_failed:
                        queue.put_all(["job"] * 2)  # One wakes a failing worker.
                        wait_until(lambda queue=queue: is_drained(queue), 60, "the jobs to end")
                        has_failed = select.select([bad.stdout], [], [], 0)[0]
                    assert queue.status().dead == 0


def a_command_that_changes_its_user_can_open_its_output():
    with shared_host() as c:
        script_as(c, 0, f"""cairn queue create q; cairn queue put q --name job x
            cairn queue work q --once --results . -- setpriv --reuid={ADA} \
                sh -c 'echo text >/dev/stdout'; grep text job""")


def a_terminated_watch_ends_after_its_command():
    work = 'trap "sleep 1; : >cleaned; exit 0" TERM; echo; while :; do sleep 0.1; done'
    with shared_host() as c:
        watch = "cairn watch in --cursor cursor --only created"
        script_as(c, ADA, f"mkdir in; {watch} --no-follow; touch in/file")
        with started_as(c, ADA, f"exec {watch} --exec '{work}'") as watcher:
            watcher.stdout.readline()
            watcher.terminate()
            assert watcher.wait(20) == -signal.SIGTERM and (c.mount / "cleaned").exists()
        assert "in/file" in script_as(c, ADA, f"{watch} --no-follow").stdout


def a_removed_or_hidden_directory_gives_no_second_holder():
    hold = "exec cairn lock run a/b/lock -- sh -c 'echo $$; exec cat'"
    with shared_host(mounts=2) as c:
        for mode, removal in (("777", "rm -r a; mkdir -pm 777 a/b"), ("733", "rm a/b/lock")):
            script_as(c, ADA, f"rm -rf a; mkdir -pm {mode} a/b")
            with started_as(c, ADA, hold) as first:
                program = int(first.stdout.readline())
                script_as(c, ADA, removal)
                script_as(c, BEN, f"cairn lock run a/b/lock -- test ! -e /proc/{program}",
                          c.mounts[1])
                assert first.wait(20) == 11


def waiting_commands_stop_and_end_at_once():
    with shared_host() as c:
        script_as(c, 0, "cairn queue create q; cairn queue put q x")
        with started_as(c, 0, "exec unshare -pfm --mount-proc --kill-child "
                              "cairn queue work q --json -- true") as container:
            container.stdout.readline()
            children = pathlib.Path(f"/proc/{container.pid}/task/{container.pid}/children")
            os.kill(int(children.read_text()), signal.SIGTERM)
            assert container.wait(8) == 143
        with started_as(c, ADA, "exec cairn watch . --only created") as watch:
            watch.stderr.readline()
            wait_until(lambda: state_of(watch.pid) == "S", 8, "the watch to wait")
            watch.send_signal(signal.SIGSTOP)
            wait_until(lambda: state_of(watch.pid) == "T", 8, "the watch to stop")
            (c.mount / "meanwhile").touch()
            watch.send_signal(signal.SIGCONT)
            assert "meanwhile" in watch.stdout.readline()


def a_removed_lock_file_gives_no_second_holder():
    with shared_host(mounts=2) as c:
        with started_as(c, ADA, "exec cairn lock run lock -- sh -c 'echo $$; exec cat'") as first:
            program = int(first.stdout.readline())
            script_as(c, BEN, f"rm -f lock; cairn lock run lock -- test ! -e /proc/{program}",
                      c.mounts[1])
            assert first.wait(20) == 11 and "removed" in first.stderr.read()
        script_as(c, ADA, "cairn lock run lock -- rm -f lock; echo a >text; "
                          "cairn lock run text -- sed -i s/a/b/ text")
        script_as(c, 0, "cairn snapshot create . s")
        assert "snapshot" in refusal_of(c, ADA, "cairn lock run --shared .snapshots/s/text -- true")


def jobs_run_side_by_side_and_dead_letters_say_why():
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q --attempts 1 --timeout 60s; chmod 777 q; "
                          "seq 3 | cairn queue put q --lines")
        script_as(c, BEN, "cairn queue work q -j 3 --until-empty -- sh -c "
                          "'touch $(cat); until [ -e 1 -a -e 2 -a -e 3 ]; do sleep 0.05; done'")
        workers = {"exit": "cairn queue work q --once -- sh -c 'seq 9999; exit 3'",
                   "python": "python3 -c 'import cairn\nwith cairn.Queue(\"q\").take(): 1 / 0'",
                   "slow": "cairn queue work q --once --timeout 2s -- sh -c 'echo hm >&2;sleep 99'"}
        for name, worker in workers.items():
            script_as(c, ADA, f"cairn queue put q --name {name} x")
            passed_on = script_as(c, BEN, worker, check=False).stdout
            assert len(passed_on.split()) == (9999 if name == "exit" else 0)
            wait_until((c.mount / "q/.dead" / name).exists, 20, "the dead letter")
        listed = script_as(c, ADA, "cairn queue dead q --json").stdout
        failed, raised, slow = json.loads(listed)["dead"]
        assert (failed["exit_code"], failed["host"]) == (3, socket.gethostname())
        assert failed["output"].endswith("\n9999\n") and "division by zero" in raised["output"]
        assert slow["output"] == "hm\n", slow
        assert "exit code 3" in script_as(c, ADA, "cairn queue dead q").stdout
        script_as(c, ADA, "cairn queue put q x")
        assert "No space" in refusal_of(c, BEN, "cairn queue work q -j 2 -- cat >/dev/full")


def a_result_is_whole_and_replaces_no_waiting_job():
    with shared_host() as c:
        script_as(c, ADA, """cairn queue create q; cairn queue create next
            for count in 1 2 5000; do
                cairn queue put q --name job $count
                cairn queue work q --once --results next -- sh -c 'seq $(cat); echo x >/dev/stdout'
            done""")
        results = [path.read_text().split() for path in (c.mount / "next").iterdir()]
        assert sorted(map(len, results)) == [2, 3, 5001]


def a_job_that_cannot_be_finished_does_not_end_its_worker():
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q --attempts 1; mkdir r; chmod 1777 q r")
        script_as(c, BEN, "mkdir set r/taken; echo >set/f; ln set/f q; cairn freeze set; "
                          "cairn queue put q --name taken x; cairn queue put q --name good x")
        assert "denied" in refusal_of(c, ADA, "cairn queue work q --results set -- cat")
        script_as(c, ADA, "cairn queue work q --results r --until-empty -- cat; test -s r/good")
        c.cairn("quota", "set", c.mount / "r", "--bytes", "4M")
        script_as(c, ADA, """cairn queue put q --name huge 9M; head -c 2M /dev/urandom >r/old
            cairn queue put q --name large 3M; cairn queue put q --name small 1
            cairn queue work q --results r --until-empty -- sh -c 'head -c $(cat) /dev/urandom'
            test -s r/small""")
        trashed = script_as(c, ADA, "cairn trash ls r --json").stdout.splitlines()
        assert sum(int(json.loads(entry)["size"]) for entry in trashed) == 0, trashed
        script_as(c, 0, """mkdir spool; cairn queue put q 3M; cairn queue put q --name next 1
            unshare -m sh -c 'mount -t tmpfs -o size=2M none spool; TMPDIR=spool exec "$@"' sh \
                cairn queue work q --results r --until-empty -- xargs head /dev/zero -c
            test -s r/next""")


def a_lock_outlasts_the_switch_of_a_link_to_its_directory():
    with shared_host() as c:
        script_as(c, ADA, "mkdir a b; touch b/lock; ln -s a current; "
                          "cairn lock run current/lock -- ln -sfn b current")


def ctrl_c_stops_the_script_and_background_programs_may_clean_up():
    with shared_host() as c:
        (c.mount / "program").write_text(PROGRAM.split('print("twice"')[0] + 'open("cleaned", "w")')
        script_as(c, ADA, "cairn lock run lock -- bash -c "
                          "'read < <(exec python3 program </dev/null)'")
        assert (c.mount / "cleaned").exists()
        keyboard, terminal = os.openpty()
        loop = "cairn lock run lock -- sh -c 'echo; exec sleep 99'; echo next"
        with subprocess.Popen(["env", "--default-signal", "setsid", "-c", "bash", "-c", loop],
                              cwd=c.mount, env=c.environment, stdin=terminal,
                              stdout=subprocess.PIPE) as shell:
            shell.stdout.readline()
            os.write(keyboard, b"\x03")
            assert shell.communicate(timeout=30)[0] == b""


def a_job_whose_filter_is_stopped_is_not_acknowledged():
    work = 'trap "exit 0" TERM; exec > >(cat; sleep 99); echo >&2; while :; do sleep 0.1; done'
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q; cairn queue put q --name job x")
        with started_as(c, ADA, f"exec cairn queue work q --results . -- bash -c '{work}'") as job:
            job.stderr.readline()
            job.terminate()
            assert job.wait(30) == 143 and (c.mount / "q/job").exists()


def a_background_pipeline_finishes_its_result():
    with shared_host() as c:
        script_as(c, ADA, """cairn queue create q; cairn queue put q --name job x
            cairn queue work q --once --results . -- sh -c '(sleep 2 >log; seq 9) | cat | gzip &'
            seq 9 | gzip | cmp job""")


def no_user_can_take_the_name_of_the_dead_letters():
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q --attempts 1; chmod 1777 q")
        script_as(c, BEN, "mkdir -m 700 q/.dead; echo >q/.dead/mine")
        script_as(c, ADA, "cairn queue put q --name job x; ! cairn queue work q --once -- false")
        wait_until((c.mount / "q/.dead/job").exists, 20, "the dead letter")
        assert "job: attempt 1" in script_as(c, ADA, "cairn queue dead q").stdout
        script_as(c, BEN, "cat q/.dead.*/mine")


def a_result_after_the_acknowledgement_is_refused():
    with shared_host() as c:
        assert "LockLost" in refusal_of(c, ADA, """cairn queue create q; cairn queue put q x
            python3 -c 'import cairn
with cairn.Queue("q").take() as job: pass
job.result.put("late", "")'""")


def a_small_job_that_is_still_open_is_not_ready_after_a_rename():
    with shared_host() as c:
        script_as(c, ADA, """cairn queue create q; touch q/.a q/.b q/.c
            exec 3>q/job; seq 10 >&3; mv q/job q/renamed
            cairn queue work q --until-empty -- cat; test -e q/renamed; echo last >&3; exec 3>&-
            cairn queue work q --once -- grep last""")


def a_result_waits_for_space_and_leaves_no_partial_copy():
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q; cairn queue put q --name job x; mkdir r")
        c.cairn("quota", "set", c.mount / "r", "--bytes", "1M")
        script_as(c, ADA, """head -c 1M /dev/urandom >r/other; sync r/other
            touch r/.cairn-put.$(stat -c %i q/job).1; cairn queue work q --once -- false || true""")
        with started_as(c, ADA, "cairn queue work q --once --results r -- seq 9999") as worker:
            assert "keeps the job" in worker.stderr.readline()
            (c.mount / "r/other").unlink()
            assert worker.wait(30) == 0
        assert os.listdir(c.mount / "r") == ["job"]


def a_spool_directory_that_is_full_for_a_moment_does_not_end_the_worker():
    with shared_host() as c:
        (c.mount / "work").write_text("""
            [ "$CAIRN_JOB_ATTEMPT" = 1 ] || exec echo result
            cat /dev/zero >spool/other; yes; rm spool/other""")
        script_as(c, 0, """mkdir spool r; cairn queue create q; cairn queue put q --name job x
            unshare -m sh -c 'mount -t tmpfs -o size=2M none spool; TMPDIR=spool exec "$@"' sh \
                cairn queue work q --results r --until-empty -- sh work""")
        assert (c.mount / "r/job").read_text() == "result\n"


def a_dead_letter_says_why_its_python_result_was_refused():
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q --attempts 1; cairn queue put q --name job x")
        refusal_of(c, ADA, """python3 -c 'import cairn
with cairn.Queue("q", base=".").take() as job: job.result.put("missing/out", "")'""")
        wait_until((c.mount / "q/.dead/job").exists, 30, "the dead letter")
        assert "cannot commit the result" in script_as(c, ADA, "cairn queue dead q").stdout


def a_result_block_commits_at_its_own_end():
    with shared_host() as c:
        script_as(c, ADA, """cairn queue create q; cairn queue put q x; python3 -c 'import cairn, os
with cairn.Queue("q", base=".").take() as job:
    with job.result as result: result.put("done", "")
    assert os.path.exists("done") and len(result.results) == 1'""")


def jobs_that_are_synced_before_their_close_keep_their_order():
    with shared_host() as c:
        taken = script_as(c, ADA, """cairn queue create q >&2
            for n in $(seq 20); do echo $n | dd of=q/$n conv=fsync; done
            for n in $(seq 20); do cairn queue work q --once -- cat; done""").stdout
        assert taken.split() == [str(n) for n in range(1, 21)], taken


def a_job_that_is_opened_for_rewriting_waits_for_its_close():
    with shared_host(mounts=2) as c:
        script_as(c, ADA, "cairn queue create q --delay 0s")
        for mount, lines, opening in itertools.product(c.mounts, (1, 9000), (">", ">>")):
            script_as(c, ADA, f"seq {lines} >q/job; cairn sync .")
            with started_as(c, ADA, f"exec 3{opening}q/job; echo; cat >&3", mount) as writer:
                writer.stdout.readline()
                assert not script_as(c, ADA, "cairn queue work q --until-empty -- wc").stdout
                writer.communicate("new\n", timeout=30)
            assert script_as(c, ADA, "cairn queue work q --once -- tail -1").stdout == "new\n"
        script_as(c, ADA, """echo old >link; ln link q; cairn sync .; exec 3>link
            cairn queue work q --until-empty -- wc 3>&-; echo new >&3; exec 3>&-
            timeout 30 cairn queue work q --once -- grep new""")
        script_as(c, ADA, "cairn queue put q --name job x")
        refusal_of(c, ADA, "cairn queue work q --once -- sh -c ': >q/job'")
        script_as(c, ADA, "cairn queue work q --once -- true")


def a_job_is_kept_if_it_was_truncated_or_its_log_was_refused():
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q --delay 0s; mkdir logs; seq 90000 >q/job")
        script_as(c, 0, "cairn quota set logs --bytes 64K")
        for command in ("'cat >&2' 2>logs/log", "'truncate -s 5 q/job'"):
            refusal_of(c, ADA, f"cairn queue work q --once -- sh -c {command}")
            assert (c.mount / "q/job").exists(), command
        refusal_of(c, ADA, "cairn queue work q --until-empty --results . -- "
                           "sh -c 'seq 90000 >&2' 2>logs/log")
        assert (c.mount / "q/job").exists()


def a_timeout_kills_the_job_although_proc_is_of_an_outer_namespace():
    with shared_host() as c:
        script_as(c, 0, "cairn queue create q --timeout 1s; cairn queue put q x")
        worker = "unshare -pf cairn queue work q --once -- sh -c 'sleep 20; echo survived >&2'"
        errors = refusal_of(c, 0, worker)
        assert "was killed" in errors and "survived" not in errors, errors


if __name__ == "__main__":
    main(a_program_below_a_shell_gets_one_signal_and_time_to_clean_up,
         waiting_commands_stop_and_end_at_once, a_removed_lock_file_gives_no_second_holder,
         a_filter_finishes_before_its_job_is_done, jobs_run_side_by_side_and_dead_letters_say_why,
         a_filter_is_recognized_by_any_pipe_that_it_reads,
         results_that_do_not_fit_do_not_end_a_service,
         an_interrupted_command_is_trusted_only_if_it_is_declared_graceful,
         a_failing_worker_leaves_the_jobs_to_a_healthy_one,
         idle_failing_workers_leave_new_jobs_to_a_healthy_one,
         a_command_that_changes_its_user_can_open_its_output,
         a_terminated_watch_ends_after_its_command,
         a_removed_or_hidden_directory_gives_no_second_holder,
         a_result_is_whole_and_replaces_no_waiting_job,
         a_job_that_cannot_be_finished_does_not_end_its_worker,
         a_lock_outlasts_the_switch_of_a_link_to_its_directory,
         ctrl_c_stops_the_script_and_background_programs_may_clean_up,
         a_job_whose_filter_is_stopped_is_not_acknowledged,
         a_background_pipeline_finishes_its_result,
         no_user_can_take_the_name_of_the_dead_letters,
         a_result_after_the_acknowledgement_is_refused,
         a_small_job_that_is_still_open_is_not_ready_after_a_rename,
         a_result_waits_for_space_and_leaves_no_partial_copy,
         a_spool_directory_that_is_full_for_a_moment_does_not_end_the_worker,
         a_dead_letter_says_why_its_python_result_was_refused,
         a_result_block_commits_at_its_own_end,
         jobs_that_are_synced_before_their_close_keep_their_order,
         a_job_that_is_opened_for_rewriting_waits_for_its_close,
         a_job_is_kept_if_it_was_truncated_or_its_log_was_refused,
         a_timeout_kills_the_job_although_proc_is_of_an_outer_namespace)
