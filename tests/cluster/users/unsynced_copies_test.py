"""Unsynced data that outlives its file or its mount is flushed or marked (decision 0062)."""

import contextlib

from harness import kill_outright, main, wait_until
from mounts.accepted_writes_test import extra_mount
from recovery.power_cut_test import booted_machine
from users.incomplete_files_test import ARRIVALS, host_beside_servers
from users.job_durability_test import WRITE
from users.shared_host import (ADA, BEN, install_for_all, refusal_of, script_as, shared_host,
                               started_as)

KEEP_WRITING = "for n in $(seq 999); do echo >&3; [ $n != 25 ] || echo; sleep 0.1; done 3>log"


def a_retry_may_keep_the_finished_output_of_a_crashed_host():
    with booted_machine() as machine, extra_mount(machine.cluster, "rw") as (crashing, host):
        c = machine.cluster
        install_for_all(c)
        c.mount.chmod(0o777)
        work = f"seq 50000 >out; {KEEP_WRITING}"
        with started_as(c, ADA, f"cairn lock run lock -- sh -c '{work}'", crashing) as job:
            job.stdout.readline()
            kill_outright(host)
        script_as(c, ADA, "rm log; cairn lock run lock -- test -s out")
        machine.cut_power([])
        machine.boot()
        script_as(c, ADA, "seq 50000 | cmp out")


def snapshots_and_the_trash_hide_no_loss():
    remove = "truncate -s 200000 out; rm out"  # The truncation sends the writes.
    steps = [(":", "cairn snapshot create . s; rm out"),
             (":", "cairn snapshot create . s; rm out; cairn snapshot restore out s"),
             (":", "rm out; cairn trash restore out"),
             (remove, "cairn trash restore out")]
    with host_beside_servers() as (c, point, cut_power), contextlib.ExitStack() as stack:
        script_as(c, ADA, f"""mkdir -p tree/good tree/bad; cd tree/bad; {WRITE}; cd ../..
            seq 50000 >synced; sync synced; rm synced; {WRITE}; {remove}""", point)
        jobs = []
        for n, (before, after) in enumerate(steps):
            work = f"{WRITE}; {before}; echo; cat; {after}; true"
            jobs.append(stack.enter_context(started_as(
                c, ADA, f"mkdir {n}; cd {n}; cairn lock run lock -- sh -c '{work}'", point)))
            jobs[-1].stdout.readline()
        cut_power()
        script_as(c, ADA, "cat tree/bad/out >/dev/null; cairn snapshot create tree s")
        errors = [job.communicate(timeout=120)[1] for job in jobs]
        assert [job.returncode for job in jobs] == [1] * len(jobs), errors
        assert "incomplete" in refusal_of(c, ADA, "cairn trash restore out")
        script_as(c, ADA, "cairn trash restore synced; seq 50000 | cmp synced")
        listed = script_as(c, ADA, "cairn sync --list-incomplete .").stdout.split()
        assert sorted(listed) == ["./1/out", "./2/out", "./3/out", "./out",
                                  "./tree/bad/out"], listed

        for script in ("cairn txn --symlink tree/.snapshots/s current",
                       "cairn lock run lock -- cairn clone tree/.snapshots/s/bad copy"):
            assert "incomplete" in refusal_of(c, ADA, script)
        script_as(c, ADA, """cairn txn --symlink tree/.snapshots/s/good current
                             cairn lock run backup -- cairn snapshot create tree later""")


def a_crash_under_a_lock_marks_the_output_but_no_database():
    work = "cairn lock run lock -- sh -c 'exec 3>out; sync .; echo; exec cat'"
    database = """python3 -uc 'import sqlite3; db = sqlite3.connect("notes")
db.execute("create table t(a)"); print(); input()'"""
    with shared_host() as c, extra_mount(c, "rw") as (point, host), contextlib.ExitStack() as stack:
        script_as(c, BEN, "touch lock")
        stack.enter_context(started_as(c, ADA, work, point)).stdout.readline()
        with started_as(c, BEN, database, point) as editor:
            editor.stdout.readline()
            kill_outright(host)
        listed = script_as(c, ADA, "cat out; flock lock cairn sync --list-incomplete .").stdout
        assert listed.split() == ["./out"], listed


def a_python_block_covers_orphans_in_a_new_session():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, """python3 -c 'import cairn, os
with cairn.durable("."): os.system("setsid -f sh -c \\"seq 50000 >out\\" | cat")'""", point)
        cut_power()
        script_as(c, ADA, "cairn sync .; seq 50000 | cmp out", point)


def a_python_block_covers_orphans_that_a_subreaper_adopts():
    as_tini = """python3 -c 'import ctypes, subprocess, sys
prctl = ctypes.CDLL(None).prctl
prctl(36, 1, 0, 0, 0), prctl(15, b"tini", 0, 0, 0)  # PR_SET_CHILD_SUBREAPER, PR_SET_NAME
exit(subprocess.call(sys.argv[1:]))'"""
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, as_tini + """ python3 -c 'import cairn, os
with cairn.durable("."): os.system("setsid -f sh -c \\"sleep 1; seq 50000 >out\\" | cat")'""",
                  point)
        cut_power()
        script_as(c, ADA, "cairn sync .; seq 50000 | cmp out", point)


def a_result_is_not_committed_from_a_spool_file_that_lost_writes():
    work = "seq 1000000; echo >&2; until [ -e go ]; do sleep 0.1; done"
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, "mkdir tmp; cairn queue create q; cairn queue put q --name job x", point)
        worker = f"TMPDIR=tmp cairn queue work q --no-sync --once --results . -- sh -c '{work}'"
        with started_as(c, ADA, worker, point) as job:
            job.stderr.readline()
            wait_until(lambda: sum(path.stat().st_size for path in c.chunk_files(1)) > 6 << 20, 30,
                       "the servers to have the spooled bytes")
            cut_power()
            script_as(c, ADA, "touch go", point)
            if job.wait(120) == 0:
                script_as(c, ADA, "seq 1000000 | cmp job")
            else:
                assert (point / "q/job").exists()


def a_job_that_is_written_through_another_link_is_synced():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, "cairn queue create q; seq 9000 >f; ln f q/job; seq 9001 90000 >>f",
                  point)
        cut_power()
        script_as(c, ADA, "cairn sync .; cairn queue work q --once --results . -- cat; "
                          "seq 90000 | cmp job", point)


def the_jobs_of_a_restored_queue_are_synced():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, """mkdir d; for q in q d/q; do cairn queue create $q; done; rm -r q d
            cairn trash restore q d; seq 90000 | tee q/a >d/q/b""", point)
        cut_power()
        script_as(c, ADA, """for q in q d/q; do
                timeout 30 cairn queue work $q --once --results . -- cat; done
            seq 90000 | cmp a; cmp a b""", point)


def a_bad_job_does_not_taint_the_next_ones_of_a_worker_under_a_lock():
    work = "read f; cat $f >$f.$CAIRN_JOB_TOKEN"
    workers = [f"cairn lock run a -- cairn queue work q --until-empty -- sh -c '{work}'",
               """python3 -c 'import cairn, contextlib, pathlib
queue = cairn.Queue("q")
with cairn.Lock("b"):
    while job := queue.take(0):
        with contextlib.suppress(OSError), job:
            name = job.data.decode()
            pathlib.Path(f"{name}.{job.token}").write_bytes(pathlib.Path(name).read_bytes())'"""]
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, BEN, "seq 50000 | tee good >bad; sync good", point)
        cut_power()
        script_as(c, ADA, "cairn queue create q --attempts 1", point)
        for count, worker in enumerate(workers, 1):
            script_as(c, ADA, "cairn queue put q bad; cairn queue put q good", point)
            script_as(c, ADA, worker, point, check=False)
            listed = script_as(c, ADA, "cairn sync --list-incomplete .", point, check=False).stdout
            assert "good" not in listed and listed.count("bad") == count + 1, listed
            assert len(list(point.glob("good.*"))) == count


def a_job_syncs_both_sides_of_an_exchange():
    exchange = 'import ctypes; exit(ctypes.CDLL(None).renameat2(-100, b"live", -100, b"new", 2))'
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, f"""touch live; seq 50000 >new
                              cairn lock run lock -- python3 -c '{exchange}' """, point)
        cut_power()
        script_as(c, ADA, "cairn sync .; seq 50000 | cmp live", point)


def an_outage_costs_a_large_result_no_attempt():
    work = "exec cairn queue work q --results . --json -- seq 50000"
    with host_beside_servers("timeout=4s") as (c, point, _):
        script_as(c, ADA, "cairn queue create q --attempts 1; cairn queue put q --name job x")
        script_as(c, ADA, "seq 50000 >expected; sync expected")
        for number in (1, 2):
            c.cairn("dev", "pause", "chunk", number)
        with started_as(c, ADA, work, point) as worker:
            warning = worker.stderr.readline()
            for number in (1, 2):
                c.cairn("dev", "resume", "chunk", number)
            assert "keeps the job" in warning, warning
            worker.stdout.readline()
            worker.terminate()
        script_as(c, ADA, "cmp expected job")


def the_output_of_a_job_arrives_although_its_host_crashes_right_after():
    ways = {"job": """with cairn.durable("."):
                          os.system("dd if=/dev/urandom of=job bs=9k count=1 conv=fsync")""",
            "put": 'cairn.transaction(".").put("put", os.urandom(9000)).commit()'}
    with shared_host() as c:
        for name, way in ways.items():
            with extra_mount(c, "dirsync") as (point, host):
                script_as(c, 0, f"python3 -c 'import cairn, os\n{way}\nos.kill({host}, 9)'", point)
            assert f"./{name}" in script_as(c, 0, ARRIVALS).stdout, name


if __name__ == "__main__":
    main(a_retry_may_keep_the_finished_output_of_a_crashed_host,
         snapshots_and_the_trash_hide_no_loss,
         a_crash_under_a_lock_marks_the_output_but_no_database,
         a_python_block_covers_orphans_in_a_new_session,
         a_python_block_covers_orphans_that_a_subreaper_adopts,
         a_result_is_not_committed_from_a_spool_file_that_lost_writes,
         a_job_that_is_written_through_another_link_is_synced,
         a_bad_job_does_not_taint_the_next_ones_of_a_worker_under_a_lock,
         the_jobs_of_a_restored_queue_are_synced,
         a_job_syncs_both_sides_of_an_exchange,
         an_outage_costs_a_large_result_no_attempt,
         the_output_of_a_job_arrives_although_its_host_crashes_right_after)
