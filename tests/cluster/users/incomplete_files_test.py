"""No host takes a file that has lost writes for a complete one (decision 0062)."""

import contextlib
import itertools

from harness import main, run, wait_until
from mounts.accepted_writes_test import CAIRN, extra_mount
from recovery.power_cut_test import booted_machine
from users.job_durability_test import RUNNERS, WRITE, in_new_directory
from users.shared_host import ADA, BEN, install_for_all, refusal_of, script_as, started_as

ARRIVALS = "cairn watch . --since 0 --no-follow --only arrived"
ALL = ("lock", "queue", "py_lock", "py_queue")
# Each job, and the runners under which its retry must fail.
RETRIES = {"rewrites": (f"{WRITE}; {WRITE.replace('>out', '>>log')}", ()),
           "renames": (f"{WRITE}.$$", ()),
           "verifies": (f"cksum out >/dev/null; {WRITE}", ()),
           "skips": (f"[ -s out ] || {WRITE}; touch out; : <>out", ALL),
           "packs": (f"[ -e out.gz ] || if [ -e out ]; then gzip out; else {WRITE}; fi", ALL),
           "lists": (f": >a >b >c; [ $(echo ou?) = out ] || {WRITE}",
                     ("lock", "queue", "py_queue")),
           "marks": (f"[ -e done ] || {{ {WRITE}; : >done; }}", ("lock", "queue", "py_queue"))}


@contextlib.contextmanager
def host_beside_servers(options="rw"):
    """Yields the cluster, a mount that keeps its power, and a function that cuts the servers'."""
    with booted_machine() as machine, extra_mount(machine.cluster, options) as (point, _):
        c = machine.cluster
        install_for_all(c)
        c.mount.chmod(0o777)

        def cut_power(meanwhile=lambda: None):
            script_as(c, 0, "find . -type f -exec cat {} + >/dev/null")
            machine.cut_power([])
            meanwhile()
            machine.boot()

        yield c, point, cut_power


def a_retry_on_another_host_fails_only_if_it_skips_what_was_lost():
    cases = list(itertools.product(RETRIES, ALL))
    with host_beside_servers() as (c, point, cut_power), contextlib.ExitStack() as stack:
        for kind, (script, _) in RETRIES.items():
            script_as(c, ADA, f"mkdir {kind}; echo '{script}; echo; cat <&9' >{kind}/work", point)
        jobs = [stack.enter_context(
            started_as(c, ADA, in_new_directory(name, RUNNERS[name]), point / kind))
            for kind, name in cases]
        for job in jobs:
            assert job.stdout.readline() == "\n", job.communicate()
        cut_power()
        for job in jobs:
            assert "/out" in job.communicate(timeout=120)[1] and job.returncode == 1
        for kind, name in cases:
            place, retry = c.mount / kind / name, f"exec 9</dev/null; {RUNNERS[name]}"
            script_as(c, ADA, "cairn lock run lock -- true; cairn lock run other -- ls -l", place)
            if name in RETRIES[kind][1]:
                for _ in range(2 if "queue" in name or kind == "skips" else 1):
                    assert "incomplete file" in refusal_of(c, ADA, retry, place), place
                script_as(c, ADA, "rm -f out* done", place)
            script_as(c, ADA, retry, place)


def an_incomplete_file_is_not_published_until_it_is_rewritten_or_accepted():
    with host_beside_servers("root_squash") as (c, point, cut_power):
        script_as(c, ADA, f"""cairn queue create q; mkdir -p a/deep b c d e f g
            for place in a/deep b c d e f g; do (cd $place; {WRITE}); done; chmod 444 b/out""",
                  point)
        cut_power()
        script_as(c, ADA, f"cd e; {WRITE}", point)
        script_as(c, ADA, f"cd f; {WRITE}")
        assert "lost" in refusal_of(c, ADA, "cairn sync .", point)
        script_as(c, ADA, "mv g/out q")
        wait_until((c.mount / "q/.dead/out").exists, 20, "the incomplete job to be set aside")
        assert "lost writes" in script_as(c, ADA, "cairn queue dead q").stdout
        arrived = script_as(c, ADA, ARRIVALS).stdout
        assert "e/out" in arrived and "b/out" not in arrived, arrived
        script_as(c, ADA, "cairn clone c copy; rm d/out")
        restored = script_as(c, ADA, "cairn trash restore d/out 2>&1").stdout
        assert "incomplete" in restored, restored
        listed = script_as(c, ADA, "cairn sync --list-incomplete .").stdout.split()
        assert sorted(listed) == [f"./{place}/out"
                                  for place in ("a/deep", "b", "c", "copy", "d", "q/.dead")], listed

        script_as(c, ADA, "cp -al a linked; mkdir inbox; mv copy inbox")
        assert not script_as(c, ADA, ARRIVALS, c.mount / "inbox").stdout
        publications = ["cairn freeze a", "cairn txn --rename b/out done", "cairn freeze linked",
                        """python3 -c 'import cairn
cairn.transaction(".").symlink("c", "current").commit()'"""]
        for mount, publication in itertools.product((point, point, c.mount), publications):
            assert "incomplete" in refusal_of(c, ADA, publication, mount)
        assert "deep/out" in refusal_of(c, ADA, publications[0])
        assert "denied" in refusal_of(c, BEN, "cairn sync --accept-incomplete b")
        script_as(c, ADA, f"cairn sync --accept-incomplete b; rm c/out; cd a/deep; {WRITE}", point)
        for publication in publications:
            script_as(c, ADA, publication, point)
        c.cairn("fsck")


def jobs_and_the_output_of_killed_workers_are_synced():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, """cairn queue create q; cairn queue create killed --delay 0s
            cairn queue put killed x; seq 50000 >q/written
            seq 50000 >moved; mv moved q; seq 50000 >linked; ln linked q""", point)
        with started_as(c, ADA, "exec cairn queue work killed -- sh -c 'seq 50000 >out; echo; "
                                "sleep 999'", point) as worker:
            worker.stdout.readline()
        script_as(c, ADA, "cairn queue work killed --once -- test -s out")
        cut_power()
        script_as(c, ADA, "seq 50000 | cmp out; cairn queue work q --until-empty -- cmp out")
        assert not list((c.mount / "q").iterdir())
        script_as(c, ADA, "cairn sync .", point)


def a_mount_remembers_the_losses_that_no_lock_file_records():
    work = f"[ -e out ] || {{ {WRITE}; echo; cat; }}"
    scripts = [f"cairn lock run ../foreign -- sh -c '{work}'",
               f"cairn lock run lock -- sh -c '{work}; rm lock'",
               *(f"""python3 -c 'import cairn, os\nwith cairn.{block}: exit(os.system("{work}"))'"""
                 for block in ('Lock("lock")', 'durable(".")'))]
    with host_beside_servers() as (c, point, cut_power), contextlib.ExitStack() as stack:
        script_as(c, BEN, "touch foreign")
        scripts = [f"mkdir -p {n}; cd {n}; {script}" for n, script in enumerate(scripts)]
        jobs = [stack.enter_context(started_as(c, ADA, script, point)) for script in scripts]
        for job in jobs:
            assert job.stdout.readline() == "\n", job.communicate()
        cut_power()
        wait_until(lambda: script_as(c, ADA, "cairn sync --list-incomplete 0").stdout, 30,
                   "the mount to discover its losses by itself")
        for job, script in zip(jobs, scripts):
            assert "/out" in job.communicate(timeout=120)[1] and job.returncode == 1, script
            assert "has skipped" in refusal_of(c, ADA, script, point), script
        assert "has skipped" in refusal_of(c, ADA, scripts[0])


def a_retry_after_a_long_outage_waits_until_the_losses_are_known():
    work = f"sh -c '[ -e out ] || {{ {WRITE}; echo; cat <&9; }}'"
    scripts = {"lock": f"exec 9<&0; cairn lock run lock -- {work}",
               "queue": f"exec 9<&0; cairn queue work q --once -- {work}"}
    with host_beside_servers() as (c, point, cut_power), contextlib.ExitStack() as stack:
        other = c.root / "other"
        other.mkdir()
        run(CAIRN, "mount", "--dir", c.directory, ":/", other, "-o", "timeout=300s")
        stack.callback(run, CAIRN, "umount", "--force", other, check=False)
        jobs, retries = [], []
        for name, script in scripts.items():
            first = in_new_directory(name, f"cairn queue create q --delay 0s >&2; {script}")
            jobs.append(stack.enter_context(started_as(c, ADA, first, point)))
            jobs[-1].stdout.readline()
            retries.append(stack.enter_context(started_as(c, ADA, script, other / name)))

        def await_kills():
            for job in jobs:
                assert any("not confirmed" in line for line in job.stderr)

        cut_power(meanwhile=await_kills)
        for retry in retries:
            errors = retry.communicate(timeout=120)[1]
            assert "has skipped" in errors, (retry, errors)


def a_job_that_reads_lost_bytes_fails_and_keeps_the_older_ones():
    scripts = ["seq 9000 >old; sync old; cairn lock run lock -- sh -c 'seq 9000 >>old; echo; cat'",
               "exec 9<&0; cairn queue work q --once -- "
               f"sh -c '[ -e out.gz ] || {{ {WRITE}; echo; cat <&9; gzip out; }}'"]
    with host_beside_servers() as (c, point, cut_power), contextlib.ExitStack() as stack:
        script_as(c, ADA, "cairn queue create q; cairn queue put q x")
        jobs = [stack.enter_context(started_as(c, ADA, script, point)) for script in scripts]
        for job in jobs:
            job.stdout.readline()
        cut_power()
        for job in jobs:
            assert "lost" in job.communicate(timeout=120)[1]
        assert "/out.gz" in refusal_of(c, ADA, scripts[1])
        rewrite = "cairn lock run lock -- sh -c 'cat old | cat >new; mv new old'"
        assert "may be wrong" in refusal_of(c, ADA, rewrite)
        script_as(c, ADA, "seq 9000 | cmp - <(head -n 9000 old)")


def a_file_that_another_host_has_frozen_is_still_marked():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, f"mkdir set; cd set; {WRITE}", point)
        script_as(c, ADA, WRITE, point)
        script_as(c, ADA, "cairn freeze set --notice 1s")
        cut_power()
        assert "lost" in refusal_of(c, ADA, "cairn sync .", point)
        assert "incomplete" in refusal_of(c, ADA, "cairn txn --symlink set current")
        assert "incomplete" in refusal_of(c, ADA, "cairn lock run lock -- mv out moved")


def a_moved_file_is_synced_although_another_host_wrote_it():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, "cairn queue create q; seq 50000 | tee a b >c", point)
        script_as(c, ADA, "mv a q; cairn lock run lock -- sh -c 'mv b moved; ln c linked'")
        cut_power()
        script_as(c, ADA, """for f in moved linked; do seq 50000 | cmp $f; done
                             seq 50000 | { cmp q/a || cmp q/.dead/a; }""")


def a_file_that_has_left_the_export_of_its_writer_is_still_marked():
    with host_beside_servers() as (c, _, cut_power):
        script_as(c, ADA, "mkdir -m 777 upload private")
        c.cairn("export", "set", "guest", "--path", "/upload")
        tls, guest = c.root / "guest-tls", c.root / "guest"
        guest.mkdir()
        run(CAIRN, "tls", "issue", "client", "guest", "--ca-dir", c.directory / "tls", "--out", tls)
        source = ",".join(member["address"] for member in c.meta_ls()["members"])
        run(CAIRN, "mount", f"{source}:/upload", guest, "-o",
            f"ca={tls}/ca.crt,cert={tls}/client.crt,key={tls}/client.key")
        try:
            script_as(c, ADA, f"mkdir set; cd set; {WRITE}", guest)
            script_as(c, 0, "mv upload/set private; sync private")
            cut_power()
            wait_until(lambda: script_as(c, 0, "cairn sync --list-incomplete private").stdout, 30,
                       "the mark")
        finally:
            run("umount", "-l", guest)


def neither_put_nor_a_private_directory_hides_an_incomplete_file():
    with host_beside_servers() as (c, point, cut_power):
        script_as(c, ADA, f"cairn queue create q; mkdir -m 700 own; cd own; {WRITE}", point)
        cut_power()
        assert "lost" in refusal_of(c, ADA, "cairn sync own", point)
        for put in ("put sum", "queue put q --name sum"):
            job = f"cairn lock run lock -- sh -c 'md5sum <own/out | cairn {put}'"
            assert "incomplete" in refusal_of(c, ADA, job)
            assert not list(c.mount.rglob("sum"))
        refusal = refusal_of(c, BEN, "cairn txn --rename own public")
        assert "incomplete" in refusal and "such as" not in refusal, refusal


if __name__ == "__main__":
    main(a_retry_on_another_host_fails_only_if_it_skips_what_was_lost,
         an_incomplete_file_is_not_published_until_it_is_rewritten_or_accepted,
         jobs_and_the_output_of_killed_workers_are_synced,
         a_mount_remembers_the_losses_that_no_lock_file_records,
         a_retry_after_a_long_outage_waits_until_the_losses_are_known,
         a_job_that_reads_lost_bytes_fails_and_keeps_the_older_ones,
         a_file_that_another_host_has_frozen_is_still_marked,
         a_moved_file_is_synced_although_another_host_wrote_it,
         a_file_that_has_left_the_export_of_its_writer_is_still_marked,
         neither_put_nor_a_private_directory_hides_an_incomplete_file)
