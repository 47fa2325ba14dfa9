"""A job waits for its own writes and hears of its own losses, and of no others (decision 0060)."""

import contextlib
import multiprocessing
import time

from access import export_test
from coordination.python_test import raised
from hand_made import hand_made_cluster
from harness import main, wait_until
from mounts.accepted_writes_test import extra_mount
from python_module import cairn
from recovery.power_cut_test import booted_machine
from users.shared_host import (ADA, BEN, install_for_all, refusal_of, script_as, shared_host,
                               started_as)

# Each runs `sh ../work` in the current directory.
RUNNERS = {
    "lock": "cairn lock run lock -- sh ../work",
    "queue": "cairn queue work q --once -- sh ../work",
    **{name: f"""python3 -c 'import cairn, os\nwith {block}: os.system("sh ../work")'"""
       for name, block in {"py_lock": 'cairn.Lock("lock")', "py_queue": 'cairn.Queue("q").take()',
                           "py_block": 'cairn.durable(".")'}.items()}}
WRITE = "head -c 300000 /dev/urandom >out"


def in_new_directory(name, runner):
    return (f"mkdir {name}; cd {name}; cairn queue create q >&2; cairn queue put q --name job x "
            f">&2; exec 9<&0; {runner}")


def after_a_power_cut_exactly_the_jobs_with_losses_fail():
    with booted_machine() as machine, extra_mount(machine.cluster, "rw") as (point, _), \
            contextlib.ExitStack() as stack:
        c = machine.cluster
        install_for_all(c)
        point.chmod(0o777)
        (point / "work").write_text(f"case $PWD in *-lost) {WRITE};; esac; echo; cat <&9")
        runners = {f"{name}-{fate}": runner
                   for fate in ("safe", "lost") for name, runner in RUNNERS.items()}
        runners = {"all": "cairn lock run lock --sync-mount -- sh ../work", **runners}
        jobs = {}
        for name, runner in runners.items():
            jobs[name] = stack.enter_context(
                started_as(c, ADA, in_new_directory(name, runner), point))
            assert jobs[name].stdout.readline() == "\n", jobs[name].communicate()
        script_as(c, 0, "cat */out >/dev/null")  # Another mount's read makes the servers have it.
        machine.cut_power([])
        machine.boot()
        for name, job in jobs.items():
            errors = job.communicate(timeout=120)[1]
            assert (job.returncode == 0) == name.endswith("safe"), (name, errors)
            if name.endswith("lost"):
                assert f"/{name}/out" in errors and errors.count("/out") == 1, errors
                assert (point / name / "q/job").exists()
        script_as(c, BEN, "cairn lock run later -- true", point)


def a_loss_counts_however_the_file_has_become_output():
    def locked(script):
        return f"cairn lock run lock -- sh -ec '{script}'"

    def in_python(before, inside):
        return (f"python3 -c 'import cairn, mmap, os, subprocess\n{before}\n"
                f'with cairn.durable("."): {inside}; os.system("{pause}")' + "'")

    pause = "echo; cat"
    await_parent = "while grep -qs State:.[^Z] /proc/$$/status; do :; done"
    scripts = [
        locked(f"{WRITE}; {pause}; cp out copy; rm out"),
        f"{WRITE}; " + locked(f"mv out done; {pause}"),
        f"mkdir d; (cd d; {WRITE}); " + locked(f"mv d done; {pause}"),
        # The descriptor keeps the mount from syncing the moved file by itself.
        f"{WRITE}; exec 3<out; mkdir d; cairn txn --no-sync --rename out d/out; {pause}; "
        "cairn freeze d",
        f"{WRITE}; mkdir d; ln out d; rm out; {pause}; cairn txn --rename d done",
        f"{WRITE}; mkdir d; ln out d; cat out >/dev/null; {pause}; sync out || cairn freeze d",
        f"mkdir d; (cd d; {WRITE}); cp -al d copy; {pause}; cairn txn --rename d done",
        f"{WRITE}; {pause}; sqlite3 db 'CREATE TABLE t(n)' || exit 2; sync .",
        in_python("", f'subprocess.getoutput("({await_parent}; {WRITE}) &")'),
        in_python("", f'subprocess.run("({await_parent}; {WRITE}) &", shell=True, '
                      "capture_output=True, process_group=0)"),
        locked(f"{WRITE}; {pause}; dd if=out of=copy iflag=direct bs=1M; : >out"),
        locked(f"{WRITE}; exec 3<out; {pause}; rm out; dd of=copy iflag=direct bs=1M <&3"),
        # Two renamed shells stand in for Docker's daemon and client.
        "cp /bin/sh docker; cp /bin/sh containerd-shim; sync docker containerd-shim; mkfifo a b; "
        f"./containerd-shim -c 'cat a; {WRITE}; : >b' & "
        + locked(f'./docker -c ": >a; cat b; :"; {pause}'),
        "truncate -s 1M out; " + in_python(
            'pages = mmap.mmap(os.open("out", os.O_RDWR), 0)\n'
            "if os.fork(): exit(os.wait()[1] >> 8)",
            "pages.write(os.urandom(9000)); pages.close()")]
    with booted_machine() as machine, extra_mount(machine.cluster, "rw") as (point, _), \
            contextlib.ExitStack() as stack:
        c = machine.cluster
        install_for_all(c)
        point.chmod(0o777)
        jobs = [stack.enter_context(started_as(c, ADA + n, f"mkdir {n}; cd {n}; {script}", point))
                for n, script in enumerate(scripts)]
        for job in jobs:
            assert job.stdout.readline() == "\n", job.communicate()
        script_as(c, 0, "find . -type f -exec cat {} + >/dev/null")
        machine.cut_power([])
        machine.boot()
        errors = [job.communicate(timeout=120)[1] for job in jobs]
        missed = [(job.args[-1], text) for job, text in zip(jobs, errors) if job.returncode != 1]
        assert not missed, missed


def unreachable_files_hold_up_only_what_depends_on_them():
    with shared_host(chunkservers=3, copies=3) as c, extra_mount(c, "timeout=10s") as (point, _):
        script_as(c, ADA, f"mkdir scratch; {WRITE}; sync out; echo '{WRITE}' >work; sync .")
        c.cairn("layout", "set", c.mount / "scratch", "--copies", 1)
        script_as(c, ADA, "for n in $(seq 40); do head -c 20000 out >scratch/$n; done", point)
        script_as(c, 0, "cat scratch/* >/dev/null")
        script_as(c, ADA, "cp -al scratch linked", point)
        c.kill("chunk", 3)
        script_as(c, BEN, f"mkdir own; cd own; {WRITE}; sync .", point)
        script_as(c, BEN, "timeout 8 sqlite3 db 'CREATE TABLE t(n)'; cairn sync own", point)
        assert "not all writes" in refusal_of(c, ADA, "cairn txn --rename scratch done", point)
        for user in (ADA, BEN):
            for name, runner in RUNNERS.items():
                script_as(c, user, in_new_directory(f"{name}{user}", runner), point)
            script_as(c, user, f"""cd lock{user}; {WRITE}; cairn txn --symlink out current
                python3 -c 'import cairn; cairn.transaction(".").rename("out", "done").commit()'
                cairn freeze .""", point)
        c.start("chunk", 3)


def moves_do_not_wait_for_unreachable_files():
    with shared_host(chunkservers=1, copies=1) as c, extra_mount(c, "rw") as (point, _):
        script_as(c, ADA, "cairn queue create q; mkdir results limited; mkdir -m 777 empty")
        c.cairn("quota", "set", c.mount / "limited", "--bytes", "1G")
        script_as(c, ADA, "seq 9000 | tee limited/copy >stored; chmod 444 stored", point)
        script_as(c, ADA, "seq 5000 >foreign; sync foreign", point)
        script_as(c, ADA, "seq 5001 9000 >>foreign; sync foreign")
        expected = (c.mount / "stored").read_text()
        c.pause("chunk", 1)
        script_as(c, ADA, """seq 9000 >buffered; timeout -s KILL 8 mv empty limited
            timeout -s KILL 20 mv stored buffered foreign q <>foreign""", point)
        assert (c.mount / "q/stored").stat().st_size == len(expected)
        queue = cairn.Queue(c.mount / "q")
        assert queue.take(3) is None and queue.status().writing == 3
        c.resume("chunk", 1)
        wait_until(lambda: queue.status().ready == 3, 60, "the synced jobs to become ready")
        script_as(c, ADA, "cairn queue work q --until-empty --results results -- cat")
        assert [path.read_text() for path in (c.mount / "results").iterdir()] == [expected] * 3


def a_job_syncs_a_moved_file_that_its_mount_may_not_read():
    with hand_made_cluster(metaservers=1) as c:
        install_for_all(c)
        script_as(c, 0, "mkdir -m 777 inbox; sync .")
        c.cairn("export", "set", "guest", "--path", "/inbox", "--squash", "all")
        guest = export_test.mount(c, "guest", "/inbox", "timeout=3s")
        script_as(c, ADA, "umask 077; seq 9000 | tee inbox/a inbox/b >inbox/c; cairn sync inbox")
        script_as(c, BEN, "cairn lock run lock -- mv a done; ! cat done 2>/dev/null", guest)
        c.pause("chunk", 1)
        for script in ("cairn lock run lock -- mv b done", "cairn txn --rename c done"):
            assert "not all writes" in refusal_of(c, BEN, script, guest)
        c.resume("chunk", 1)


def a_job_syncs_what_its_transactions_move():
    with shared_host(chunkservers=1, copies=1) as c, extra_mount(c, "timeout=3s") as (point, _), \
            contextlib.ExitStack() as stack:
        script_as(c, ADA, "mkdir d tree; touch x; seq 9000 | tee d/a b c >tree/f", point)
        # The readers keep the mount from syncing the files by itself.
        for name in ("d/a", "b", "c", "tree/f"):
            stack.enter_context(open(point / name))
            (c.mount / name).read_bytes()
        c.pause("chunk", 1)
        for step in ("rename d/a done", "link b l", "exchange c x", "rename tree moved"):
            script = f"cairn lock run lock{step[-1]} -- cairn txn --no-sync --{step}"
            errors = refusal_of(c, ADA, script, point)
            assert "not all writes" in errors, (step, errors)
        c.resume("chunk", 1)


def a_published_tree_is_synced_wherever_its_files_were_last_seen():
    with shared_host(chunkservers=1, copies=1) as c, extra_mount(c, "timeout=3s") as (point, _), \
            contextlib.ExitStack() as stack:
        script_as(c, BEN, "mkdir -m 777 stage", point)
        script_as(c, ADA, """mkdir -m 700 home; mkdir build; seq 9000 | tee home/f >build/f
                             cp -al build linked; ls -l build""", point)
        for name in ("home/f", "build/f"):  # As above.
            stack.enter_context(open(point / name))
        script_as(c, ADA, "cat home/f build/f; mv home/f stage")
        c.pause("chunk", 1)
        for user, script in ((ADA, "cairn lock run lock -- mv linked v1"),
                             (BEN, "cairn txn --rename stage v2")):
            assert "not all writes" in refusal_of(c, user, script, point)
        c.resume("chunk", 1)


def the_close_syncs_a_file_that_another_mount_has_made_a_job():
    write = """exec python3 -uc 'import os, sys; file = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
for _ in range(2): print(os.write(file, bytes(50000))); input()
os.close(file)' """
    commands = {"a": "mv a q", "q/.b": "mv q/.b q/b", "c": "ln c q", "d": "mv d plain"}
    with shared_host(chunkservers=1, copies=1) as c, extra_mount(c, "timeout=3s") as (point, _):
        script_as(c, ADA, "cairn queue create q; mkdir plain")
        for name, command in commands.items():
            with started_as(c, ADA, write + name, point) as writer:
                writer.stdout.readline()
                script_as(c, ADA, command)
                print(file=writer.stdin, flush=True)
                writer.stdout.readline()
                script_as(c, ADA, "find . -type f -exec cat {} + >/dev/null")  # It sends the data.
                c.pause("chunk", 1)
                errors = writer.communicate("\n", timeout=60)[1]
                assert ("Errno" in errors) == (name != "d"), (name, errors)
            c.resume("chunk", 1)
            script_as(c, ADA, "cairn sync .", point)


def an_exchange_or_a_transaction_adds_no_unsynced_job():
    exchange = """python3 -c 'import ctypes
assert ctypes.CDLL(None).renameat2(-100, b"q/old", -100, b"a", 2) == 0'"""
    with shared_host(chunkservers=1, copies=1) as c, extra_mount(c, "rw") as (point, _), \
            contextlib.ExitStack() as stack:
        script_as(c, ADA, "cairn queue create q; touch q/old; seq 9000 | tee a >b", point)
        for name in "ab":  # As above.
            stack.enter_context(open(point / name))
            (c.mount / name).read_bytes()
        c.pause("chunk", 1)
        script_as(c, ADA, f"{exchange}; cairn txn --no-sync --rename b q/new", point)
        queue = cairn.Queue(c.mount / "q")
        assert queue.status().writing == 2
        c.resume("chunk", 1)
        wait_until(lambda: queue.status().ready == 2, 60, "the synced jobs to become ready")


def a_python_transaction_syncs_in_a_renamed_directory():
    with shared_host(chunkservers=1, copies=1) as c, extra_mount(c, "timeout=3s") as (point, _):
        script_as(c, ADA, "mkdir old", point)
        change = cairn.transaction(point / "old")
        change.put("first", "").commit()
        c.pause("chunk", 1)
        script_as(c, ADA, "mv old new; seq 9000 >new/stage", point)
        raised(cairn.Unavailable, change.rename("stage", "v").commit)
        c.resume("chunk", 1)


def idle_children_do_not_keep_a_lock_whose_sync_has_timed_out():
    with shared_host(chunkservers=1, copies=1) as c, extra_mount(c, "timeout=3s") as (point, _), \
            contextlib.ExitStack() as stack:
        def work():
            with cairn.Lock(point / "lock"):
                stack.enter_context(multiprocessing.get_context("fork").Pool(1))
                (point / "out").write_bytes(b"x" * 50_000)
                c.pause("chunk", 1)

        raised(cairn.Unavailable, work)
        c.resume("chunk", 1)
        script_as(c, BEN, "timeout 40 cairn lock run lock -- test -s out")


def a_published_file_is_synced_whatever_its_age_and_path():
    with shared_host(chunkservers=1, copies=1) as c, extra_mount(c, "timeout=3s") as (point, _):
        script_as(c, ADA, "seq 9000 | tee old >upload; sync .; mkdir -p d/e; ln -s d/e link")
        time.sleep(181)  # A birth time cannot be set.
        script_as(c, ADA, "seq 9000 | tee d/f >>upload; touch -d yesterday upload")
        script_as(c, ADA, "cat upload d/f", point)
        c.pause("chunk", 1)
        script_as(c, ADA, "cairn lock run lock -- mv old archived", point)
        for script in ("cairn lock run lock -- mv upload done",
                       "cairn lock run lock -- mv done open <done",
                       "cairn txn --rename open claimed <>open",
                       "cairn txn --symlink link/../f l",
                       """python3 -c 'import cairn
cairn.transaction(".").symlink("link/../f", "l").commit()'"""):
            assert "not all writes" in refusal_of(c, ADA, script, point)

        def produce():
            with cairn.durable(point):
                yield (point / "out").write_bytes(b"x" * 50_000)

        next(generator := produce())
        raised(cairn.Unavailable, generator.close)
        c.resume("chunk", 1)


if __name__ == "__main__":
    main(after_a_power_cut_exactly_the_jobs_with_losses_fail,
         a_loss_counts_however_the_file_has_become_output,
         unreachable_files_hold_up_only_what_depends_on_them,
         moves_do_not_wait_for_unreachable_files,
         a_job_syncs_a_moved_file_that_its_mount_may_not_read,
         a_job_syncs_what_its_transactions_move,
         a_published_tree_is_synced_wherever_its_files_were_last_seen,
         the_close_syncs_a_file_that_another_mount_has_made_a_job,
         an_exchange_or_a_transaction_adds_no_unsynced_job,
         a_python_transaction_syncs_in_a_renamed_directory,
         idle_children_do_not_keep_a_lock_whose_sync_has_timed_out,
         a_published_file_is_synced_whatever_its_age_and_path)
