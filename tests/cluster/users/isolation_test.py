"""One user's commands do not expose, freeze, charge or stall the files of another."""

import contextlib
import json
import signal

from access import export_test
from hand_made import hand_made_cluster
from harness import main, wait_until
from users.shared_host import (ADA, BEN, TEAM, install_for_all, refusal_of, script_as, shared_host,
                               started_as)

FILL_MAPPING = """exec python3 -c 'import mmap, os
file = os.open("sparse", os.O_RDWR | os.O_CREAT)
os.ftruncate(file, 1 << 30)
mapping = mmap.mmap(file, 0)
for mebibyte in range(1024):
    mapping.write(b"x" * (1 << 20))
    print(mebibyte + 1, flush=True)'"""


def an_export_gets_neither_earlier_trash_nor_the_administrators_snapshots():
    with hand_made_cluster(metaservers=1) as c:
        install_for_all(c)
        script_as(c, 0, "cairn trash set . --keep 1d; mkdir -p public private/release/{a,b}; "
                        "chmod 700 private; cd private/release; touch a/key b/key late; rm ?/key")
        script_as(c, 0, "cd private; mkdir c; touch c/key; rm c/key; mv c ../public; sync .")
        c.cairn("export", "set", "guest", "--path", "/public")
        script_as(c, 0, """mv private/release public; cd public; mv release/b .; rm -r release
                           cairn snapshot create . safe
                           cairn snapshot schedule . --every 1d --keep 3d""")
        guest = export_test.mount(c, "guest", "/public")
        for user, place in ((0, guest), (BEN, c.mount / "public")):
            listed = script_as(c, user, "cairn trash ls -r .", place).stdout
            assert "late" in listed and "key" not in listed, listed
        refusal_of(c, 0, "cairn trash restore b/key", guest)
        script_as(c, 0, "cairn trash restore release --since 1h; test ! -e release/a/key", guest)
        script_as(c, 0, "cairn trash restore public/b/key")
        for words in ("rm . safe", "schedule . --off", "schedule . --every 1h --keep 1h"):
            assert "administrator" in refusal_of(c, 0, f"cairn snapshot {words}", guest)
        script_as(c, 0, "cairn snapshot create . own; cairn snapshot rm . own", guest)


def a_freeze_binds_no_file_of_a_colleague_and_is_listed():
    with shared_host() as c:
        script_as(c, ADA, "mkdir team; echo a >team/notes; chmod 666 team/notes")
        script_as(c, BEN, "mkdir -m 700 own; cp -al team own/v1")
        assert "hard links" in refusal_of(c, BEN, "cairn freeze own/v1")
        script_as(c, BEN, "cd own; mkdir many; (cd many; touch $(seq 2100)); cp -al many v1")
        script_as(c, ADA, "echo b >>team/notes; touch team/late; chmod 666 team/late")
        script_as(c, BEN, "cd own/v1; rm notes; mkdir many/deep; ln ../../team/late many/deep")
        assert "hard links" in refusal_of(c, BEN, "cairn freeze own/v1")
        script_as(c, BEN, "rm -r own/v1/many/deep; ln own/v1/many/1 outside; cairn freeze own/v1")
        for user, paths in ((0, ["/own/v1"]), (BEN, ["/own/v1"]), (ADA, [])):
            listed = json.loads(script_as(c, user, "cairn freeze --list . --json").stdout)
            assert [tree["path"] for tree in listed["trees"]] == paths
        assert "as part of /own/v1" in script_as(c, 0, "cairn where outside").stdout
        assert "cannot access" in script_as(c, ADA, "cairn where outside").stdout


def a_freeze_neither_pins_nor_names_what_is_private_to_a_colleague():
    with shared_host() as c:
        script_as(c, ADA, "mkdir -m 777 set; echo a >set/data; chmod 666 set/data")
        script_as(c, BEN, "mkdir -m 700 own set/private; ln set/data own")
        assert f"linked by user {BEN}" in refusal_of(c, ADA, "cairn freeze set")
        with started_as(c, BEN, "rm own/data; exec 3>set/private/secret; seq 9000 >&3; echo; "
                                "exec cat >&3") as writer:
            writer.stdout.readline()
            errors = refusal_of(c, ADA, "cairn freeze set")
            assert f"a file of user {BEN}" in errors and "secret" not in errors, errors


def a_user_cannot_cancel_the_thaw_of_root_or_block_dead_letters():
    with shared_host() as c:
        script_as(c, ADA, "cairn queue create q --attempts 1; chmod 777 q; cairn queue put q x")
        script_as(c, BEN, "mkdir own q/.dead; cairn freeze own; cairn freeze q/.dead")
        script_as(c, 0, "cairn thaw own --no-wait")
        assert "user 0" in refusal_of(c, BEN, "cairn freeze own --notice 1h")
        script_as(c, ADA, "cairn queue work q --until-empty -- false")
        wait_until(lambda: any((c.mount / "q/.dead").iterdir()), 20, "the dead letter to move")


def a_time_to_live_needs_a_right_that_outlasts_a_chmod():
    with shared_host() as c:
        script_as(c, ADA, "mkdir -m 777 team; cd team; touch own shared; chmod 666 shared")
        renew = "cairn put --renew --ttl 1h team/"
        assert "write permission" in refusal_of(c, BEN, renew + "own")
        script_as(c, BEN, renew + "shared")
        script_as(c, ADA, renew + "own")
        script_as(c, BEN, renew + "own")


def snapshots_and_restores_bypass_no_quota():
    with shared_host() as c:
        script_as(c, ADA, "mkdir -p above/data plain; mkdir -m 777 inbox; sync .")
        script_as(c, BEN, "echo text >inbox/file")
        script_as(c, ADA, "cairn snapshot create inbox s; cairn snapshot restore inbox s --to copy")
        assert (c.mount / "copy/file").stat().st_uid == ADA
        c.cairn("quota", "set", c.mount / "above/data", "--bytes", "10M")
        assert "subdirectory has a quota" in refusal_of(c, ADA, "cairn snapshot create above")
        script_as(c, ADA, "cairn snapshot create plain")
        c.cairn("quota", "set", "--group", TEAM, "--bytes", "10M")
        assert f"group {TEAM}" in refusal_of(c, ADA, "cairn snapshot create plain")


def a_mapping_gets_sigbus_beyond_its_quota_and_keeps_its_pages():
    with shared_host(mounts=2) as c:
        c.cairn("quota", "set", "--user", ADA, "--bytes", "20M")
        filled = script_as(c, ADA, "ulimit -c 0; " + FILL_MAPPING, check=False)
        stored = int(filled.stdout.split()[-1])
        print(f"{stored} MiB were stored under a quota of 20")
        assert filled.returncode == -signal.SIGBUS and 19 <= stored < 400, (stored, filled.stderr)
        with open(c.mounts[1] / "sparse", "r+b") as file:
            assert file.read(stored << 20) == b"x" * (stored << 20)
            file.seek(900 << 20)
            assert file.read(4 << 20) == bytes(4 << 20)


def a_worker_leaves_the_jobs_that_it_may_not_remove():
    with shared_host() as c:
        script_as(c, 0, "cairn queue create q --attempts 1; chmod 1777 q")
        script_as(c, ADA, "cairn queue put q first")
        with started_as(c, BEN, "cairn queue work q --once -- cat") as waiting:
            assert "skipping 1 job" in waiting.stderr.readline()
            script_as(c, BEN, "cairn queue put q second")
            assert waiting.communicate(timeout=60)[0] == "second"
        script_as(c, BEN, "python3 -c 'import cairn; assert not cairn.Queue(\"q\").take(0.2)'")
        assert script_as(c, ADA, "cairn queue work q --until-empty -- cat").stdout == "first"
        script_as(c, 0, "chmod 1733 q")
        script_as(c, BEN, "python3 -c 'import cairn; cairn.Queue(\"q\").put(bytes(9000))'")


def waiting_commands_of_one_user_do_not_delay_another():
    with shared_host() as c, contextlib.ExitStack() as stack:
        script_as(c, ADA, "for n in $(seq 12); do mkdir $n; seq 9999 >$n/f; done; cairn sync .")
        c.kill("chunk", 1)
        waiting = [stack.enter_context(started_as(c, ADA, f"exec cairn snapshot create {n + 1}"))
                   for n in range(12)]
        count = f"cat /proc/{c.pid('client1')}/task/*/comm"
        wait_until(lambda: script_as(c, 0, count, check=False).stdout.count("client-calls") >= 8,
                   20, "the snapshots to wait")
        script_as(c, BEN, "mkdir own; cairn trash set own --keep 2d")
        assert all(each.poll() is None for each in waiting)
        c.start("chunk", 1)


def no_command_prints_the_escape_sequences_of_a_name():
    with shared_host() as c:
        printed = script_as(c, 0, r"""set +e; exec 2>&1; d=$'red\e[31m'; mkdir $d; echo x >$d/$d
            cairn queue create $d/q; cairn snapshot create $d s; echo y >$d/$d
            for path in $d $d/$d $d/q $d/missing; do
              for words in where 'layout show' 'layout set --copies 1' du 'quota show' copies sync \
                  'quota set --bytes 1G' 'quota rm' 'lock ls' 'lock break' 'snapshot ls' \
                  'snapshot versions' 'trash ls' 'trash restore' 'trash set --keep 1d' \
                  'trash empty' 'queue ls' 'queue put' 'put --sequential' 'freeze --list' \
                  'watch --since 0 --no-follow' 'snapshot schedule --off' 'get --tag' thaw; do
                cairn $words $path </dev/null | sed "s/^/$words: /"
              done
            done
            cairn snapshot diff $d s; cairn clone $d $d.2; cairn job ls; cairn freeze $d.2
            cairn snapshot restore $d/$d s --replace; cairn snapshot rm $d s; cairn $d; :""").stdout
        assert "red?" in printed
        assert "\x1b" not in printed, [line for line in printed.splitlines() if "\x1b" in line]


def a_mapping_that_was_read_first_is_stopped_by_the_quota_too():
    with shared_host() as c:
        c.cairn("quota", "set", "--user", ADA, "--bytes", "20M")
        read_first = FILL_MAPPING.replace("for mebibyte", 'mapping.find(b"x")\nfor mebibyte')
        filled = script_as(c, ADA, "ulimit -c 0; " + read_first, check=False)
        print(f"{filled.stdout.split()[-1]} MiB were stored under a quota of 20")
        assert filled.returncode == -signal.SIGBUS


def reading_each_page_before_storing_into_it_is_stopped_too():
    fill = """ulimit -c 0; truncate -s 1G sparse; exec python3 -c 'import mmap, os
for start in range(0, 1 << 30, 8 << 20):
    with open("sparse", "rb") as reader, open("sparse", "r+b") as writer:
        os.pread(reader.fileno(), 8 << 20, start)
        with mmap.mmap(writer.fileno(), 8 << 20, offset=start) as mapping:
            mapping.write(b"x" * (8 << 20))
    print((start >> 20) + 8, flush=True)'"""
    with shared_host() as c:
        c.cairn("quota", "set", "--user", ADA, "--bytes", "20M")
        for _ in range(5):
            filled = script_as(c, ADA, fill, check=False)
            assert filled.returncode != 0
        stored = int(filled.stdout.split()[-1])
        print(f"{stored} MiB were stored under a quota of 20")
        assert stored < 400 + 256 + 16  # As above, plus the tolerance and two steps.
        script_as(c, BEN, "truncate -s 9M own; cat 0<>own >/dev/null")
        c.cairn("quota", "set", "--user", ADA, "--bytes", "2G")
        wait_until(lambda: script_as(c, ADA, "tail -c 9M 0<>sparse", check=False).returncode == 0,
                   20, "the holes to be readable again")


def a_put_keeps_the_rights_of_named_users():
    with shared_host() as c:
        for lines in (1, 9000):
            script_as(c, ADA, f"rm -f f; echo >f; setfacl -m u:{ADA}:rw,g::rw,o::- f")
            script_as(c, BEN, f"seq {lines} | cairn put f; getfacl f | grep -x group::---")
            script_as(c, ADA, f"grep -x {lines} f; echo >>f")


if __name__ == "__main__":
    main(an_export_gets_neither_earlier_trash_nor_the_administrators_snapshots,
         a_freeze_binds_no_file_of_a_colleague_and_is_listed,
         a_freeze_neither_pins_nor_names_what_is_private_to_a_colleague,
         a_user_cannot_cancel_the_thaw_of_root_or_block_dead_letters,
         a_time_to_live_needs_a_right_that_outlasts_a_chmod,
         snapshots_and_restores_bypass_no_quota,
         a_mapping_gets_sigbus_beyond_its_quota_and_keeps_its_pages,
         a_worker_leaves_the_jobs_that_it_may_not_remove,
         waiting_commands_of_one_user_do_not_delay_another,
         no_command_prints_the_escape_sequences_of_a_name,
         a_mapping_that_was_read_first_is_stopped_by_the_quota_too,
         reading_each_page_before_storing_into_it_is_stopped_too,
         a_put_keeps_the_rights_of_named_users)
