"""`cairn watch` reports each complete file once, and only when the watcher can read it."""

import itertools
import json
import shutil

from accounting.books_test import cairn, changes, newest
from harness import kill_outright, main, wait_until, with_keeper
from mounts.accepted_writes_test import extra_mount
from storage.near_full_test import small_disk
from users.shared_host import ADA, BEN, TEAM, script_as, shared_host, started_as

WAYS = {"written": "cat $1 >$2", "copied": "cp $1 $2", "moved": "cp $1 away; mv away $2",
        "rsynced": "rsync $1 $2", "cloned": "cairn clone $1 $2", "put": "cairn put $2 <$1",
        "renamed": "cp $1 $2.part; mv $2.part $2", "saved": "cp $1 $2XYZ; mv $2XYZ $2",
        "linked": "cp $1 away; ln away $2; rm away", "synced": "dd if=$1 of=$2 bs=1M conv=fsync",
        "moved_open": "exec 3>away; mv away $2; cat $1 >&3; exec 3>&-"}
SIZES = (0, 10, 100_000, 5_000_000)


def each_way_to_deliver_a_file_is_one_arrival():
    with shared_host(mounts=2) as c, extra_mount(c, "dirsync") as (unqueued, _):
        for name, mount in (("a", c.mount), ("b", unqueued)):
            script_as(c, ADA, f"mkdir {name}; sync .")
            inbox = c.mounts[1] / name
            start, wanted = newest(inbox), []
            for size in SIZES:
                script_as(c, ADA, f"head -c {size} /dev/urandom >source", mount)
                for way, script in WAYS.items():
                    script_as(c, ADA, f"set source {name}/{way}{size}; {script}", mount)
                    wanted.append((f"{inbox}/{way}{size}", size))
            script_as(c, ADA, f"mkdir {name}/empty tree; mv tree {name}; cairn sync .", mount)
            *files, tree = sorted(changes(inbox, "--since", start, "--only", "arrived"),
                                  key=lambda change: change["type"] == "directory")
            found = [(change["path"], int(change["size"])) for change in files]
            assert sorted(found) == sorted(wanted), \
                [each for each in found + wanted if found.count(each) != wanted.count(each)]
            assert tree["path"] == f"{inbox}/tree"


def a_journal_that_moves_into_a_chunk_arrives_once():
    with shared_host(mounts=2) as c:
        start, journal = newest(c.mount), c.mounts[1] / "x-journal"
        script_as(c, ADA, "dd if=/dev/urandom of=x-journal bs=9000 count=1 conv=fsync")
        wait_until(lambda: json.loads(cairn("where", "--json", journal).stdout).get("chunks"), 30,
                   "the journal to get a chunk")
        script_as(c, ADA, "cairn sync .")
        assert len(changes(c.mount, "--since", start, "--only", "arrived")) == 1


def a_lagging_mount_shows_a_file_when_its_event_comes():
    with shared_host() as c:
        for level in ("bounded:3s", "eventual"):
            script_as(c, ADA, "echo old | cairn put config")
            with extra_mount(c, f"consistency={level}") as (point, _), \
                    started_as(c, ADA, "exec cairn watch . --only arrived --exec cat",
                               point) as watch:
                watch.stderr.readline()
                assert (point / "config").read_text() == "old\n"
                script_as(c, ADA, "echo new | cairn put config")
                assert watch.stdout.readline() == "new\n"


def names_below_a_covering_mount_are_not_reported():
    with shared_host() as c:
        seen = script_as(c, 0, """mkdir covered bound; touch covered/secret bound/shown
            unshare -m sh -ec 'mount -n -t tmpfs none covered; mount -n --bind -o ro bound bound
                               cairn watch . --since 0 --no-follow'""").stdout
        assert "shown" in seen and "secret" not in seen, seen


def an_arrival_has_a_path_that_its_watcher_can_use():
    with shared_host() as c:
        def arrivals(script):
            watch = "cairn watch in --cursor cursor --no-follow --only arrived --exec echo"
            script_as(c, BEN, watch)
            script_as(c, ADA, f"{script}; cairn sync .")
            return sorted(script_as(c, BEN, watch).stdout.split())

        script_as(c, ADA, "mkdir in; echo >in/f; echo >in/g; cairn sync .")
        private = "mkdir -m 700 in/t; touch in/t/f; cairn sync .; chmod 755 in/t"
        assert arrivals(private) == ["in/t"]
        assert arrivals("chmod 777 in/t; mkdir -m 700 in/e; chmod 755 in/e") == []
        assert arrivals("mkdir in/a; touch in/a/f; cairn sync .; mv in/a in/b") == ["in/b"]
        assert arrivals("mkdir -m 750 in/s; touch in/s/f; install -m 600 in/f in/p") == []
        assert arrivals(f"setfacl -m u:{BEN}:rx in/s; chmod 644 in/p") == ["in/p", "in/s"]
        assert arrivals(f"setfacl -m g:{TEAM}:rx in/s in/p") == []
        assert arrivals("mkdir in/c.tmp; touch in/c.tmp/f") == []
        for pair in ("in/f in/.new", "in/.new in/f", "in/f new", "new in/f"):
            assert arrivals(f"touch new in/.new; cairn txn --exchange {pair}") == ["in/f"], pair
        assert arrivals("cairn txn --exchange in/f in/g") == ["in/f", "in/g"]
        with started_as(c, ADA, "seq 90000 >in/f; cairn sync . >&2; exec 3>in/f; seq 9000 >&3; "
                                "sync in/f; echo; cat") as writer:
            writer.stdout.readline()
            assert not script_as(c, BEN, "cairn watch in --cursor cursor --no-follow "
                                         "--only arrived").stdout


def a_small_open_file_does_not_arrive_by_a_new_name():
    with shared_host() as c:
        watch = "cairn sync . >&2; cairn watch . --since 0 --no-follow --only arrived --exec cat"
        for number, publish in enumerate(("mv", "ln")):
            seen = script_as(c, ADA, f"""mkdir {number}; cd {number}; touch .a .b .c
                exec 3>.new; seq 2 >&3; {publish} .new file; {watch}
                echo closing; exec 3>&-; {watch}""").stdout
            assert seen.split() == ["closing", "1", "2"], (publish, seen)


def the_closed_files_of_a_fresh_tree_arrive_only_with_it():
    with shared_host() as c:
        seen = script_as(c, ADA, """mkdir in; seq 30000 >placed; sync placed
            for n in 1 2 3 4 5; do mkdir t; seq 30000 >t/f; ls t >&2; mv t in/$n; done
            cairn sync . >&2; cairn watch in --since 0 --no-follow --only arrived --exec echo""")
        assert seen.stdout.split() == [f"in/{n}" for n in range(1, 6)], seen.stdout


def a_late_watcher_gets_only_what_is_complete_now():
    watch = "cairn watch . --since 0 --no-follow --only arrived"
    with shared_host() as c, extra_mount(c, "dirsync") as (point, host):
        script_as(c, ADA, """seq 9000 | tee twice reopened emptied >crashed; cairn sync .
                             seq 9 >twice; cairn sync .""")
        rewrite = "exec 3<>{0}; echo x >&3; sync {0}; echo; cat"
        with started_as(c, ADA, rewrite.format("crashed"), point) as writer:
            writer.stdout.readline()
            kill_outright(host)
        script_as(c, ADA, "cat crashed")  # It waits for the end of that session.
        with started_as(c, ADA, f"exec 4>emptied; {rewrite.format('reopened')}") as writer:
            writer.stdout.readline()
            assert script_as(c, BEN, f"{watch} --exec echo").stdout == "./twice\n"


def a_slow_handler_is_not_given_a_file_that_has_gone_meanwhile():
    handler = "echo handled; sleep 0.3; rm *"
    watchers = [f"cairn watch . --since 0 --no-follow --only arrived --exec '{handler}; :'",
                f"""python3 -c 'import cairn, os
for _ in cairn.watch(".", since=0, only="arrived", follow=False): os.system("{handler}")'"""]
    with shared_host() as c:
        for watcher in watchers:
            seen = script_as(c, ADA, f"echo >a; echo >b; cairn sync . >&2; {watcher}").stdout
            assert seen == "handled\n", seen


def a_synced_close_survives_a_crash_of_its_mount():
    write = "dd if=/dev/zero of=f bs=50k count=1 conv=fsync status=none"
    with shared_host() as c:
        for number, (options, sync) in enumerate(itertools.product(
                ("rw", "dirsync"), ("sync f", "sync .", "exec 3<f; sync ."))):
            with extra_mount(c, options) as (point, host):
                script_as(c, 0, f"mkdir {number}; cd {number}; touch .a .b .c; {write}; {sync}; "
                                f"kill -9 {' '.join(map(str, with_keeper(host)))}", point)
            seen = changes(c.mount, "--since", 0, "--only", "arrived")
            assert len(seen) == number + 1, (options, sync, seen)


def a_file_arrives_when_it_is_copied_again_after_a_full_disk():
    def events(kind):
        script_as(c, ADA, "cairn sync .", check=False)
        return [each["path"] for each in changes(c.mount, "--since", 0, "--only", kind)]

    with small_disk("600m"), shared_host(mounts=2) as c:
        assert "No space" in script_as(c, ADA, "cat /dev/zero >f", check=False).stderr
        assert (events("arrived"), events("abandoned")) == ([], [f"{c.mount}/f"])
        script_as(c, ADA, ": >f", c.mounts[1])
        wait_until(lambda: shutil.disk_usage(c.mount).free > 50 << 20, 60, "free space")
        script_as(c, ADA, "seq 9000 >f; cairn sync f", c.mounts[1])
        assert events("arrived") == [f"{c.mount}/f"]


def only_the_readable_parts_of_a_tree_arrive_and_each_once():
    with shared_host() as c:
        def arrivals():
            watch = "cairn watch in --cursor cursor --no-follow --only arrived --exec echo"
            return sorted(script_as(c, BEN, watch).stdout.split())

        script_as(c, ADA, "mkdir in; mkdir -p t/a t/b; echo | tee t/{a/f,b/f,b/secret}; "
                          "chmod 600 t/b/secret; cairn sync .")
        assert arrivals() == []
        script_as(c, ADA, "mv t in; cairn sync .")
        assert arrivals() == ["in/t/a", "in/t/b/f"]
        script_as(c, ADA, "umask 077; mkdir -p in/u/d; echo >in/u/d/f; cairn sync .; "
                          "chmod 755 in/u; cairn sync .")
        assert arrivals() == []
        script_as(c, ADA, "chmod -R a+rX in/u; cairn sync .")
        assert arrivals() == ["in/u/d"]


if __name__ == "__main__":
    main(only_the_readable_parts_of_a_tree_arrive_and_each_once,
         each_way_to_deliver_a_file_is_one_arrival,
         a_journal_that_moves_into_a_chunk_arrives_once,
         a_lagging_mount_shows_a_file_when_its_event_comes,
         names_below_a_covering_mount_are_not_reported,
         an_arrival_has_a_path_that_its_watcher_can_use,
         a_small_open_file_does_not_arrive_by_a_new_name,
         the_closed_files_of_a_fresh_tree_arrive_only_with_it,
         a_late_watcher_gets_only_what_is_complete_now,
         a_slow_handler_is_not_given_a_file_that_has_gone_meanwhile,
         a_synced_close_survives_a_crash_of_its_mount,
         a_file_arrives_when_it_is_copied_again_after_a_full_disk)
