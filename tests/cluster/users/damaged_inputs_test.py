"""A job does not pass off what it computed from lost bytes as complete (decision 0062)."""

import contextlib
import os
import signal
import tempfile
import threading

from harness import kill_outright, main
from mounts.accepted_writes_test import extra_mount
from recovery.power_cut_test import booted_machine
from users.incomplete_files_test import ALL, host_beside_servers
from users.job_durability_test import RUNNERS, WRITE, in_new_directory
from users.shared_host import (ADA, BEN, install_for_all, refusal_of, script_as, shared_host,
                               started_as)

SYNC_DIRECTORY = """python3 -c 'import os; os.fsync(os.open(".", 0))'"""


def consumers_wait_until_the_uploading_host_has_marked_its_files():
    scripts = ["cairn lock run lock -- sh -c 'gzip <out >packed && rm -f out'",
               "cairn lock run lock -- sh -c 'mv out claimed; gzip claimed'",
               "cairn lock run lock -- mv out done",
               "cairn lock run lock -- ln out done",
               "mkdir d; mv out d; cairn lock run lock -- mv d done",
               "cairn lock run lock -- cairn clone out done",
               "cairn txn --rename out done",
               "cat out >/dev/null; cairn freeze .",
               "mv out q; cairn queue work q --results . --until-empty -- cat; test -e out",
               """python3 -c 'import cairn\nwith cairn.durable("."): open("out", "rb").read()'"""]
    with booted_machine() as machine, extra_mount(machine.cluster, "rw") as (point, uploader), \
            contextlib.ExitStack() as stack:
        c = machine.cluster
        install_for_all(c)
        c.mount.chmod(0o777)
        for n in range(len(scripts)):
            script_as(c, ADA, f"mkdir {n}; cd {n}; cairn queue create q; {WRITE}", point)
        script_as(c, 0, "cat */out >/dev/null")
        machine.cut_power([])
        os.kill(uploader, signal.SIGSTOP)
        # The leader waits 10 s for a silent mount, and a slow boot must not use them up.
        wake = threading.Timer(9, os.kill, (uploader, signal.SIGCONT))
        wake.start()
        try:
            machine.boot()
            jobs = [stack.enter_context(started_as(c, ADA, f"cd {n}; {script}"))
                    for n, script in enumerate(scripts)]
            script_as(c, 0, "cat 7/out >/dev/null; sleep 1")  # The uploading host is this late.
        finally:
            wake.cancel()
            os.kill(uploader, signal.SIGCONT)
        errors = [job.communicate(timeout=120)[1] for job in jobs]
        missed = [(job.args[-1], text) for job, text in zip(jobs, errors) if job.returncode != 1]
        assert not missed, missed
        listed = script_as(c, ADA, "cairn sync --list-incomplete .").stdout.split()
        assert {"./0/packed", "./1/claimed.gz", "./5/done"} <= set(listed), listed


def outputs_of_a_lost_intermediate_file_are_incomplete():
    build = ("cairn lock run lock -- sh -c '[ -e final ] || "
             f"{{ echo >early; {WRITE}; echo; cat; cat out >final; rm out; }}'")
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, f"mkdir in; cd in; {WRITE}", point)
        with started_as(c, ADA, build, point) as job, \
                tempfile.TemporaryFile(dir=point / "in", buffering=0) as unnamed:
            unnamed.write(os.urandom(300_000))
            os.ftruncate(unnamed.fileno(), 200_000)  # This sends the writes.
            job.stdout.readline()
            cut_power()
            assert "lost" in job.communicate(timeout=120)[1]
            with contextlib.suppress(OSError):
                os.fsync(unnamed.fileno())
            script_as(c, BEN, "mkdir fresh; cairn sync fresh", point)
        for mount in (c.mount, point):
            assert "/final" in refusal_of(c, ADA, build, mount)
        backup = "cairn lock run backup -- tar cf in.tar in"
        assert "/in/out" in refusal_of(c, BEN, backup)
        listed = script_as(c, ADA, "cairn sync --list-incomplete .").stdout.split()
        assert sorted(listed) == ["./final", "./in.tar", "./in/out"], listed
        assert "/in/out" in refusal_of(c, BEN, "cairn lock run sum -- cksum <in/out")

        script_as(c, BEN, SYNC_DIRECTORY, point)
        assert "Input/output" in refusal_of(c, ADA, SYNC_DIRECTORY, point)
        assert "Input/output" in refusal_of(c, BEN, "sync .", point)

        script_as(c, ADA, f"rm final; {build} </dev/null; cairn sync --accept-incomplete in")
        script_as(c, BEN, backup)


def no_retry_skips_the_unfinished_output_of_a_crashed_host():
    with shared_host() as c, extra_mount(c, "rw") as (point, host), contextlib.ExitStack() as stack:
        (c.mount / "work").write_text("[ -e out ] || { exec 3>out; sync .; echo; exec cat <&9; }")
        for name in ALL:
            script = f"umask 0; {in_new_directory(name, RUNNERS[name])}"
            assert stack.enter_context(started_as(c, ADA, script, point)).stdout.readline() == "\n"
        kill_outright(host)
        for name in ALL:
            retry = f"exec 9</dev/null; {RUNNERS[name]}"
            user = BEN if "queue" in name else ADA
            assert "has skipped" in refusal_of(c, user, retry, c.mount / name), name
            script_as(c, user, f"rm out; {retry}", c.mount / name)


def a_file_that_was_handed_over_is_synced_and_gets_no_mark():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, "seq 50000 | tee a >b; sleep 1; cairn txn --no-sync --rename a c", point)
        script_as(c, ADA, "mv b d; sleep 5")  # The writer syncs them after a second.
        cut_power()
        script_as(c, ADA, "cairn sync .; seq 50000 | cmp c; cmp c d", point)


def derived_files_are_marked_at_their_close_and_strangers_are_unaffected():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, BEN, "touch usage")
        script_as(c, ADA, "seq 50000 | tee a b c >d", point)
        cut_power()
        assert "lost" in refusal_of(c, ADA, "cairn sync .", point)
        script_as(c, BEN, "cairn lock run usage -- du -s .")
        for n, work in enumerate(("gzip <a >new; cairn txn --rename new published",
                                  "sed -i s/x/y/ b", "cat c >rotated; echo >c")):
            assert "incomplete" in refusal_of(c, ADA, f"cairn lock run {n} -- sh -c '{work}'")
        repair = "cairn lock run repair -- rsync -a good d"
        script_as(c, ADA, f"seq 9 >good; {repair} || {repair}")
        listed = script_as(c, ADA, "cairn sync --list-incomplete .").stdout.split()
        assert sorted(listed) == ["./a", "./b", "./new", "./rotated"], listed


def one_bad_input_fails_no_later_job():
    tally = """cairn lock run lock -- sh -c 'ls -l; cat {} count copy log | wc -c >next
        cp next copy; echo >>log; mv next count'"""
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, BEN, "echo 0 | tee good copy >count; touch log; cairn sync .")
        script_as(c, ADA, WRITE, point)
        cut_power()
        assert "lost" in refusal_of(c, ADA, "cairn sync .", point)
        assert "/out" in refusal_of(c, BEN, tally.format("out"))
        script_as(c, BEN, tally.format("good"))
        for _ in range(2):
            assert "/out" in refusal_of(c, BEN, "cairn lock run pack -- sh -c 'gzip <out >packed'")
        listed = script_as(c, BEN, "cairn sync --list-incomplete .").stdout.split()
        assert sorted(listed) == ["./out", "./packed"], listed
        script_as(c, BEN, "mkdir ice; touch ice/old; cairn freeze ice")
        refusal_of(c, BEN, "cairn lock run other -- sh -c 'gzip <out >kept; mv -f kept ice/old'")
        assert "./kept" in script_as(c, BEN, "cairn sync --list-incomplete .").stdout.split()


def a_job_fails_although_its_lost_output_was_collected():
    with host_beside_servers() as (c, point, cut_power), contextlib.ExitStack() as stack:
        (c.mount / "work").write_text(f"{WRITE}; echo; cat <&9")
        jobs = {name: stack.enter_context(
            started_as(c, ADA, f"umask 0; {in_new_directory(name, runner)}", point))
            for name, runner in RUNNERS.items()}
        for job in jobs.values():
            assert job.stdout.readline() == "\n"
        cut_power()
        script_as(c, BEN, "cat */out >/dev/null || true; cairn sync . || true; rm */out", point)
        for name, job in jobs.items():
            assert f"{name}/out" in job.communicate(timeout=120)[1] and job.returncode == 1, name


def a_lost_file_hides_no_intact_one_and_fails_no_other_user():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, """mkdir -p in t/sub t/whole; touch t/a t/.b t/sub/c t/whole/d lock
                             chmod 666 lock; cairn sync .""", point)
        work = f"cairn lock run lock -- sh -c 'umask 77; cd t/sub; {WRITE}; echo; cat'"
        with started_as(c, ADA, work, point) as job:
            job.stdout.readline()
            cut_power()
            assert "/out" in job.communicate(timeout=120)[1]
        script_as(c, BEN, "cairn lock run lock -- ls -l t/sub/out")
        assert "has skipped" in refusal_of(c, ADA, "cairn lock run lock -- ls -l t/sub/out")
        script_as(c, ADA, "mv t in; sync in")
        watch = "cairn watch in --since 0 --no-follow --only arrived --exec echo"
        arrived = sorted(script_as(c, BEN, watch).stdout.split())
        assert arrived == ["in/t/a", "in/t/sub/c", "in/t/whole"], arrived
        script_as(c, ADA, "chmod 700 in/t/sub; sync in/t/sub")
        assert "sub" not in script_as(c, BEN, watch).stdout


def a_marked_database_lock_or_neighbor_is_no_input():
    keep_open = """python3 -uc 'import sqlite3; db = sqlite3.connect("db")
print(db.execute("select * from t").fetchall()); input()'"""
    watch = "cairn watch in --cursor cursor --no-follow"
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, f"mkdir in; {watch}; touch lock in/new; seq 9000 >ledger; cairn sync .",
                  point)
        script_as(c, BEN, """umask 0; touch db
            sqlite3 db 'PRAGMA journal_mode=WAL; CREATE TABLE t(n)'; cairn sync .""")
        script_as(c, ADA, "dd if=db of=db conv=notrunc; echo >>ledger", point)
        cut_power()
        assert script_as(c, ADA, watch, point).stdout.count("in/new") > 0
        assert "lost" in refusal_of(c, ADA, "cairn sync .", point)
        with started_as(c, BEN, keep_open, point) as reader:
            reader.stdout.readline()
            script_as(c, ADA, """cairn lock run lock -- sqlite3 db 'INSERT INTO t VALUES(1)'
                cairn lock run lock -- sh -c 'sqlite3 db "SELECT * FROM t" >report'
                cairn lock run ledger -- sh -c 'seq 9000 >out'; cairn lock run lock -- ls -l""",
                      point)
        script_as(c, ADA, "cairn queue create q")
        for script in ("cairn put copy <ledger", "cairn queue put q <ledger",
                       "cairn queue put q --lines <ledger", "cairn lock run ledger -- cat ledger"):
            assert "incomplete" in refusal_of(c, ADA, script)
        listed = script_as(c, ADA, "cairn sync --list-incomplete .").stdout.split()
        assert sorted(listed) == ["./db", "./ledger"], listed


if __name__ == "__main__":
    main(consumers_wait_until_the_uploading_host_has_marked_its_files,
         outputs_of_a_lost_intermediate_file_are_incomplete,
         no_retry_skips_the_unfinished_output_of_a_crashed_host,
         a_file_that_was_handed_over_is_synced_and_gets_no_mark,
         derived_files_are_marked_at_their_close_and_strangers_are_unaffected,
         one_bad_input_fails_no_later_job,
         a_job_fails_although_its_lost_output_was_collected,
         a_lost_file_hides_no_intact_one_and_fails_no_other_user,
         a_marked_database_lock_or_neighbor_is_no_input)
