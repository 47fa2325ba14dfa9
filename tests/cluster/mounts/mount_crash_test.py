"""A mount comes back by itself after its process has crashed (decision 0073)."""

import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import time

from accounting.books_test import changes
from caching.cached_names_test import is_waiting_for_mount
from hand_made import mount_processes
from harness import (binaries, cluster, freeze, is_running, kill_outright, main, run, scaled,
                     stopped, wait_until, worker_of)
from mounts.accepted_writes_test import extra_mount, lost_paths
from mounts.hang_test import start, threads_of
from mounts.lost_session_test import evict
from mounts.mount_test import source
from mounts.mount_upgrade_test import cairn, is_locked, locks, program, sessions, upgrade
from name_cases import mount_as_user

ADA, BEN, CLEO = 54321, 54322, 54323
# These two print what has happened at the end of their input.
READER = """
import errno, json, mmap, os, select, sys
os.chdir(sys.argv[1])
expected = open("data", "rb").read()
kept = os.open("data", os.O_RDONLY)
pages = mmap.mmap(kept, 0, prot=mmap.PROT_READ)
names, errors = sorted(os.listdir()), []
print(flush=True)
while not select.select([sys.stdin], [], [], 0)[0]:
    try:
        os.posix_fadvise(kept, 0, 0, os.POSIX_FADV_DONTNEED)
        assert os.pread(kept, len(expected), 0) == pages[:] == open("data", "rb").read() == expected
        assert sorted(os.listdir()) == names and os.getcwd() == sys.argv[1]
    except OSError as error:
        errors.append(errno.errorcode[error.errno])
print(json.dumps(errors))
"""
WRITER = """
import errno, itertools, json, os, random, select, subprocess, sys
os.chdir(sys.argv[1])
rng, written, synced, errors = random.Random(sys.argv[1]), {}, {}, []
print(flush=True)
for name in map(str, itertools.count()):
    if select.select([sys.stdin], [], [], 0.01)[0]:
        break
    try:
        with open(name, "ab", buffering=0) as file:
            written[name] = synced[name] = 0
            for number in range(rng.choice((1, 3, 60))):
                file.write(b"%0999d\\n" % number)
                written[name] += 1
                if rng.random() < 0.03:
                    rng.choice((os.fsync, os.fdatasync))(file.fileno())
                    synced[name] = written[name]
    except OSError as error:
        errors.append(errno.errorcode[error.errno])
        subprocess.run([sys.argv[2], "resume", ".."], stdout=subprocess.DEVNULL, check=False)
print(json.dumps([written, synced, errors]))
"""


def log_of(c):
    return (c.directory / "log/client1.log").read_text(errors="replace")


def crash(c):
    before = log_of(c).count("recovered from the crash")
    os.kill(c.pid("client1"), signal.SIGKILL)
    wait_until(lambda: log_of(c).count("recovered from the crash") > before, 90, "the recovery")


def as_user(uid, script, *words):
    return run("setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "sh", "-c", script,
               *words, check=False)


def become(process, uid):
    process.do(f"os.setresgid({uid}, {uid}, {uid})", f"os.setresuid({uid}, {uid}, {uid})")


def settle(c):
    """Waits until the mount has committed everything, locks included."""
    cairn("sync", c.mount)
    run("ls", "-lR", c.mounts[1])


def is_in_ioctl(pid):
    """The request is the second argument, and 0xca50 ends that of a MountCall."""
    return re.match(r"\d+ \S+ \S+ca50 ", pathlib.Path(f"/proc/{pid}/syscall").read_text())


def arrivals(c):
    listed = changes(c.mounts[1], "--since", 0, "--only", "arrived")
    return {pathlib.Path(each["path"]).name for each in listed}


@contextlib.contextmanager
def running(script, *words):
    """Yields a function that ends the script, and returns its report."""
    with subprocess.Popen([sys.executable, "-c", script, *words], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            yield lambda: json.loads(process.communicate(timeout=120)[0])
        finally:
            process.kill()


def without_uncommitted_work_programs_see_only_a_pause():
    with (cluster(meta=1, mounts=2) as c, program(c.mount) as first, program(c.mount) as waiter,
          program(c.mounts[1]) as other):
        for name in ("lock", "range", "awaited", "unlinked", "read-only", "mapped"):
            (c.mount / name).write_bytes(b"." * 8192)
        (c.mount / "many").mkdir()
        for number in range(1500):
            (c.mount / "many" / str(number)).touch()
        first.do("(lock := at('lock'))", "fcntl.flock(lock, fcntl.LOCK_EX)",
                 "(part := at('range', os.O_RDWR))", "fcntl.lockf(part, fcntl.LOCK_EX, 10, 100)",
                 "(unlinked := at('unlinked', os.O_RDWR))", f"os.unlink('{c.mount}/unlinked')",
                 "os.pwrite(unlinked, b'kept', 9000)", "os.fsync(unlinked)",
                 "(hidden := at('read-only', os.O_RDWR))", "os.fchmod(hidden, 0)",
                 "(pages := mmap.mmap(at('mapped', os.O_RDWR), 0))",
                 f"os.chdir('{c.mount}/many')", "(listing := os.scandir('.'))",
                 "len(names := [next(listing).name for _ in range(10)])")
        other.do("(awaited := at('awaited'))", "fcntl.flock(awaited, fcntl.LOCK_EX)")
        waiter.begin("fcntl.flock(at('awaited'), fcntl.LOCK_EX)")
        wait_until(lambda: any(lock.get("waiting") for lock in locks(c)), 30, "the waiter to queue")
        settle(c)
        first.do("pages.write(b'before')")
        before = sessions(c)

        crash(c)
        assert is_locked(c.mounts[1] / "lock")
        upgrade(c.mount)
        settle(c)
        crash(c)

        assert sessions(c) == before and is_locked(c.mounts[1] / "lock") and not lost_paths(c)
        other.do("(part := at('range', os.O_RDWR))")
        assert other.ask("fcntl.lockf(part, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 105)") == "EAGAIN"
        assert first.ask("os.pread(unlinked, 4, 9000)") == "b'kept'"
        first.do("os.pwrite(hidden, b'x' * 9000, 0)", "os.fsync(hidden)", "pages.write(b' after')",
                 "pages.flush()")
        assert first.ask("os.getcwd()") == str(c.mount / "many")
        assert first.ask("len({*names, *(each.name for each in listing)})") == "1500"
        assert (c.mounts[1] / "read-only").read_bytes() == b"x" * 9000
        assert (c.mounts[1] / "mapped").read_bytes().startswith(b"before after")
        other.do("os.pwrite(at('mapped', os.O_RDWR), b'other', 4096)")
        assert first.ask("pages[4096:4101]") == "b'other'"
        other.do("os.close(awaited)")
        assert waiter.end() == "None"
        assert is_locked(c.mounts[1] / "awaited")
        first.do("os.close(lock)", "os.close(part)")
        wait_until(lambda: not is_locked(c.mounts[1] / "lock"), 30, "the lock to be released")
        other.do("fcntl.lockf(part, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 105)")


def a_loss_is_named_and_halts_only_the_users_that_it_concerns():
    with (cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as ada,
          program(c.mount) as ben, program(c.mount) as holder):
        run("cp", binaries() / "cairn", c.root)
        c.root.chmod(0o755)
        c.mount.chmod(0o777)
        for uid, name in ((ADA, "source"), (ADA, "copy"), (BEN, "log"), (CLEO, "lock")):
            as_user(uid, 'seq 9999 >"$0"', c.mount / name)
        for process, uid in ((ada, ADA), (ben, BEN), (holder, CLEO)):
            become(process, uid)
        ada.do("(copy := at('copy', os.O_WRONLY))", "(source := at('source'))")
        ben.do("(log := at('log', os.O_WRONLY | os.O_APPEND))", "os.write(log, b'before\\n')")
        holder.do("(lock := at('lock'))", "fcntl.flock(lock, fcntl.LOCK_EX)")
        settle(c)
        c.pause("chunk", 1)  # The bytes stay in the mount.
        ada.do("os.write(copy, b'x' * 100_000)")
        as_user(CLEO, ': <"$0"', c.mount / "copy")
        os.kill(c.pid("client1"), signal.SIGKILL)
        c.resume("chunk", 1)

        assert ada.ask("os.write(copy, b'x')") == ada.ask("os.fsync(copy)") == "EIO"
        assert ada.ask("os.pread(source, 2, 0)") == "b'1\\n'"
        for uid in (ADA, CLEO, 0):
            assert "Input/output error" in as_user(uid, 'rm -f "$0"', c.mount / "source").stderr
        ben.do("os.write(log, b'after\\n')", "os.fsync(log)")
        assert as_user(BEN, 'date >"$1/new" && "$0" sync "$1/new"', c.root / "cairn",
                       c.mount).returncode == 0
        assert (c.mounts[1] / "log").read_bytes().endswith(b"9999\nbefore\nafter\n")
        assert 'file has lost writes path="/copy"' in log_of(c)
        assert wait_until(lambda: lost_paths(c), 30, "the event") == {"/copy"}
        assert re.search(r"WRITES_LOST.*\(/copy\)", c.cairn("health").stdout)
        assert not is_locked(c.mounts[1] / "lock")
        events = c.cairn("events").stdout
        assert "SESSION_SHUT_OUT" in events and "/log" not in events, events

        crash(c)
        assert as_user(ADA, 'touch "$0/a"', c.mount).returncode == 1
        for uid in (ADA, CLEO):
            assert as_user(uid, '"$0" resume "$1"', c.root / "cairn", c.mount).returncode == 0
        assert as_user(ADA, 'touch "$0/a"', c.mount).returncode == 0
        assert ada.ask("os.write(copy, b'x')") == "EIO"
        assert holder.ask("at('stale', os.O_WRONLY | os.O_CREAT)") == "EIO", "its lock is lost"
        marked = cairn("sync", "--list-incomplete", c.mounts[1], check=False).stdout
        assert marked.split() == [str(c.mounts[1] / "copy")], marked


def a_loss_through_an_inherited_descriptor_halts_its_writer():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as job:
        for path in (c.root, c.mount):
            path.chmod(0o777)
        (c.mount / "out").write_bytes(b"o" * 99999)
        job.do("(out := at('out', os.O_WRONLY | os.O_APPEND))")
        become(job, ADA)
        settle(c)
        c.pause("chunk", 1)
        job.do("os.write(out, b'lost')")
        crash(c)
        c.resume("chunk", 1)
        assert [as_user(uid, 'touch "$0"', c.mount / "done").returncode
                for uid in (ADA, BEN)] == [1, 0]


def a_user_who_has_synced_goes_on_after_the_loss_of_another():
    changes = {"extended": "os.pwrite({}, b'x' * 5000, 100_000)", "cut": "os.ftruncate({}, 10)",
               "touched": "os.utime({}, (1, 1))", "overwritten": "os.pwrite({}, b'x', 0)"}
    with (cluster(meta=1, chunkservers=1, copies=1) as c, program(c.mount) as ada,
          program(c.mount) as root):
        (c.mount / "lost").touch()
        (c.mount / "lost").chmod(0o666)
        become(ada, ADA)
        c.root.chmod(0o755)
        ada.do("(lost := at('lost', os.O_WRONLY))")
        for name in changes:
            root.do(f"({name} := at('{name}', os.O_RDWR | os.O_CREAT))",
                    f"os.write({name}, b'.' * 100_000)", f"os.fsync({name})")
        root.do("(pages := mmap.mmap(overwritten, 0))")
        for name, change in changes.items():
            root.do(change.format(name), f"os.fdatasync({name})")
        c.pause("chunk", 1)
        ada.do("os.write(lost, b'x' * 100_000)")
        os.kill(c.pid("client1"), signal.SIGKILL)
        c.resume("chunk", 1)
        assert root.ask("pages[:2]") == "b'x.'" and root.ask("os.write(cut, b'x')") == "EIO"
        cairn("resume", c.mount)
        for name in changes:
            root.do(f"os.pwrite({name}, b'after', 0)", f"os.fsync({name})")


def the_next_writer_gets_the_error_unless_the_file_is_emptied_or_accepted():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        names = ("appended", "accepted", "sorted")
        for name in names:
            (c.mount / name).write_bytes(b"." * 100_000)
        settle(c)
        c.pause("chunk", 1)
        for name in names:
            with open(c.mount / name, "ab") as file:
                file.write(b"lost")
        os.kill(c.pid("client1"), signal.SIGKILL)
        c.resume("chunk", 1)
        cairn("resume", c.mount)
        cairn("sync", "--accept-incomplete", c.mount / "accepted")
        append = ("sh", "-c", 'echo more >>"$0"')
        run(*append, c.mount / "accepted")
        run("sort", "-o", c.mount / "sorted", "/etc/passwd")
        assert run(*append, c.mount / "appended", check=False).returncode != 0
        listed = cairn("sync", "--list-incomplete", c.mount).stdout
        assert listed.split() == [str(c.mount / "appended")], listed


def a_copy_that_is_repeated_after_a_crash_succeeds():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        tree, target = c.root / "tree", c.mount / "copy"
        tree.mkdir()
        for number in range(200):
            (tree / str(number)).write_bytes(os.urandom(50_000 if number % 2 else 50))
        command = [binaries() / "cairn", "copy", tree, target, "--limit", "1M"]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as copy:
            wait_until(lambda: len(list(target.glob("*"))) > 40, 60, "some files")
            crash(c)
            copy.wait(60)
        cairn("resume", c.mount)
        cairn("copy", tree, target)
        run("diff", "-r", tree, c.mounts[1] / "copy")


def a_loss_has_its_new_path_and_outlasts_an_ignored_close():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as writer:
        (c.mount / "new").mkdir()
        for name in ("good", "new/a", "new/b"):
            (c.mount / name).write_bytes(b"o" * 100_000)
        writer.do("(files := [at(name, os.O_WRONLY | os.O_APPEND) for name in ('new/a', 'new/b')])")
        settle(c)
        c.pause("chunk", 1)
        writer.do("[os.write(file, b'lost') for file in files]",
                  f"os.rename('{c.mount}/new', '{c.mount}/old')")
        crash(c)
        c.resume("chunk", 1)
        assert writer.ask("os.close(os.dup(files[0]))") == "EIO"  # as a child would
        assert [writer.ask(f"os.close(files[{number}])") for number in (0, 1)] == ["EIO", "EIO"]
        assert 'file has lost writes path="/old/a"' in log_of(c)
        cairn("resume", c.mount)
        for command in ("sync old", "sync old/a", "mv old/b good"):
            said = run("sh", "-c", command, cwd=c.mount, check=False).stderr
            assert "Input/output error" in said, (command, said)


def an_intact_upload_arrives_and_an_unfinished_job_fails():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as ben:
        cairn("queue", "create", c.mount / "q")
        for path in (c.root, c.mount, c.mount / "q"):
            path.chmod(0o777)
        as_user(ADA, 'seq 9999 >"$0"', c.mount / "other.tmp")
        become(ben, BEN)
        for name, path in (("upload", "upload"), ("job", "q/job")):
            ben.do(f"({name} := at('{path}', os.O_WRONLY | os.O_CREAT))",
                   f"os.write({name}, b'x' * 100_000)", f"os.fsync({name})")
        settle(c)
        c.pause("chunk", 1)
        as_user(ADA, 'echo lost >>"$0"', c.mount / "other.tmp")
        crash(c)
        c.resume("chunk", 1)
        assert ben.ask("os.close(job)") == "EIO"
        ben.do("os.fsync(upload)")
        assert "upload" not in arrivals(c)
        ben.do("os.close(upload)")
        wait_until(lambda: "upload" in arrivals(c), 30, "the upload to arrive")


def the_event_has_the_path_that_another_mount_gave_the_file():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as writer:
        (c.mount / "log").write_bytes(b"o" * 100_000)
        writer.do("(log := at('log', os.O_WRONLY | os.O_APPEND))")
        (c.mounts[1] / "log").rename(c.mounts[1] / "log.1")
        settle(c)
        c.pause("chunk", 1)
        writer.do("os.write(log, b'lost')")
        crash(c)
        c.resume("chunk", 1)
        assert wait_until(lambda: lost_paths(c), 30, "the event") == {"/log.1"}


def the_death_of_a_host_names_the_small_log_of_a_shell():
    with cluster(meta=1, mounts=2) as c, program(c.mount) as shell:
        (c.mount / "own").mkdir()  # Its changes are queued.
        shell.do("(log := at('own/log', os.O_WRONLY | os.O_CREAT))")
        for lines in (1, 2, 3):
            shell.do("os.write(log, b'line')", "os.close(os.dup(log))")
            wait_until(lambda: len(changes(c.mounts[1], "--since", 0)) > lines + 1,
                       30, "a commit")
        kill_outright(c.pid("client1"))
        (c.mounts[1] / "own/log").write_text("next")
        assert "it was writing 1 file. Paths: /own/log" in c.cairn("events").stdout


def the_death_of_a_job_marks_the_files_that_it_was_rewriting():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as job:
        for name in ("lock", "output", "log", "log"):
            (c.mounts[1] / name).write_bytes(b"old")
        written = int((c.mounts[1] / "log").stat().st_mtime)
        wait_until(lambda: time.time() > written + 1.1, 5, "the next second")
        job.do("fcntl.flock(at('lock'), fcntl.LOCK_EX)")
        for name, flag in (("output", "O_TRUNC"), ("log", "O_APPEND")):
            job.do(f"(file := at('{name}', os.O_WRONLY | os.{flag}))",
                   "os.write(file, b'half' * 9999)", "os.fsync(file)")
        kill_outright(c.pid("client1"))
        evict(c, c.mount)
        marked = cairn("sync", "--list-incomplete", c.mounts[1], check=False).stdout
        assert marked.split() == [f"{c.mounts[1]}/output"], marked


def the_death_of_a_host_names_a_file_that_was_only_mapped():
    with cluster(meta=1, mounts=2) as c, program(c.mount) as holder:
        for name in ("mapped", "read"):
            (c.mounts[1] / name).write_bytes(b"x" * 99999)
        run("sync", c.mounts[1] / "mapped", c.mounts[1] / "read")
        holder.do("(file := at('mapped', os.O_RDWR))", "(read := at('read', os.O_RDONLY))",
                  "(pages := __import__('mmap').mmap(file, 0))", "pages.write(b'lost')")
        # The renewal that counts both files also lists the writable one.
        wait_until(lambda: any(each["open_files"] == "2" and each.get("version")
                               and each["mount_point"] == str(c.mount)
                               for each in c.status()["sessions"]), 30, "a renewal")
        evict(c, c.mount)
        events = c.cairn("events").stdout
        assert "it had at least 1 file open for writing. Paths: /mapped\n" in events, events


def no_other_mount_gets_a_damaged_file_before_its_mark():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as writer:
        (c.mount / "file").write_bytes(b"o" * 99999)
        writer.do("(file := at('file', os.O_WRONLY | os.O_TRUNC))")
        settle(c)
        c.pause("chunk", 1)
        writer.do("os.write(file, b'n' * 199999)", "os.close(file)")
        os.kill(c.pid("client1"), signal.SIGKILL)
        c.resume("chunk", 1)
        cairn("clone", c.mounts[1] / "file", c.mounts[1] / "clone")
        marked = cairn("sync", "--list-incomplete", c.mounts[1], check=False).stdout
        assert sorted(map(os.path.basename, marked.split())) == ["clone", "file"], marked


def a_file_that_another_mount_has_rewritten_is_not_marked():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as writer:
        names = ("empty", "emptied", "truncated", "small", "appended-empty", "rewritten",
                 "rewritten-empty", "rewritten-small")
        for name in names:
            size = {"empty": 0, "small": 9}.get(name.split("-")[-1], 99999)
            (c.mounts[1] / name).write_bytes(b"o" * size)
        run("sync", *(c.mounts[1] / name for name in names))
        writer.do(f"(files := [at(name, os.O_WRONLY | os.O_APPEND) for name in {names}])",
                  "os.write(files[2], b'x' * 99999)", "os.ftruncate(files[2], 0)",
                  "os.write(files[2], b'y' * 99999)", "os.fsync(files[2])",
                  "os.ftruncate(files[1], 0)")
        c.pause("chunk", 1)
        writer.do("[os.write(file, b'lost' * 9999) for file in files]")
        freeze(c.pid("client1"))
        c.resume("chunk", 1)
        evict(c, c.mount)
        run("sh", "-c", 'seq 99999 >>"$0" && sync "$0"', c.mounts[1] / "appended-empty")
        for name in names[5:]:
            run("sh", "-c", 'seq 99999 >"$0" && sync "$0"', c.mounts[1] / name)
        crash(c)
        cairn("sync", c.mount, check=False)
        marked = cairn("sync", "--list-incomplete", c.mounts[1], check=False).stdout
        assert sorted(map(os.path.basename, marked.split())) == sorted(names[:5]), marked


def a_small_file_that_is_already_in_the_trash_gets_its_mark():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as writer:
        names = {"empty": b"", "small": b"head", "intact": b"all"}
        for name, data in names.items():
            (c.mounts[1] / name).write_bytes(data)
        for name in ("empty", "small"):
            writer.do(f"os.write(at('{name}', os.O_WRONLY | os.O_APPEND), b'.')")
        freeze(c.pid("client1"))
        evict(c, c.mount)
        run("rm", *names, cwd=c.mounts[1])
        crash(c)
        cairn("sync", c.mount, check=False)
        for name, data in names.items():
            restored = cairn("trash", "restore", c.mounts[1] / name, check=False)
            written = data if name == "intact" else data + b"."
            is_whole = (c.mounts[1] / name).read_bytes() == written
            assert is_whole or "incomplete" in restored.stdout + restored.stderr, (name, restored)
            assert name != "intact" or restored.returncode == 0, restored


def a_mapping_that_has_lost_its_lock_writes_nothing_through_a_later_one():
    with (cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as old,
          program(c.mount) as new):
        for name in ("shared", "unmapped"):
            (c.mount / name).write_bytes(b"." * 99999)
        old.do("(file := at('shared', os.O_RDWR))", "fcntl.flock(file, fcntl.LOCK_EX)",
               "(pages := mmap.mmap(file, 0))", "pages[:3]", "at('unmapped', os.O_RDWR)")
        new.do("(reader := at('unmapped'))")
        settle(c)
        freeze(c.pid("client1"))
        evict(c, c.mount)
        crash(c)
        with open(c.mounts[1] / "shared", "r+b") as successor:
            successor.write(b"successor")
        new.do("(file := at('shared', os.O_RDWR))", "(pages := mmap.mmap(file, 0))", "pages[:9]",
               "(other := mmap.mmap(at('unmapped', os.O_RDWR), 0))")
        assert old.ask("os.mkdir(f'{sys.argv[1]}/fenced')") == "EIO"
        cairn("sync", c.mount)
        crash(c)  # The next process must keep both decisions.
        run("cat", c.mount / "shared", c.mount / "unmapped")
        new.do("os.pread(reader, 1, 0)", "other[:1]", "pages[:9]")
        assert old.ask("pages.write(b'stale')") == "", "it must die of SIGBUS"
        new.do("pages.seek(9)", "pages.write(b'!')", "pages.flush()")
        assert (c.mounts[1] / "shared").read_bytes()[:11] == b"successor!."
        new.do("pages.close()", "os.close(file)", "(file := at('shared'))")
        upgrade(c.mount)
        run("cat", c.mount / "shared")
        assert new.ask("os.read(file, 10)") == "b'successor!'"


def other_users_keep_their_descriptors_but_do_not_write_back_a_dead_mapping():
    with (cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as ada,
          program(c.mount) as ben):
        for name in ("plain", "mapped", "log"):
            (c.mount / name).write_bytes(b"." * 99999)
        run("chmod", "-R", "a+rwX", c.mount)
        c.root.chmod(0o755)
        for process, uid in ((ada, ADA), (ben, BEN)):
            become(process, uid)
            process.do("(plain := at('plain', os.O_RDWR))",
                       "(pages := mmap.mmap(at('mapped', os.O_RDWR), 0))")
        ada.do("(log := at('log', os.O_WRONLY))")
        settle(c)
        with stopped(c.pid("chunk1")):
            ada.do("os.write(log, b'lost')")
            crash(c)
        ben.do("os.write(plain, b'kept')", "os.fsync(plain)", "pages[:1]")
        ada.ask("pages.write(b'stale')")
        ben.ask("pages.flush()")
        assert (c.mounts[1] / "plain").read_bytes()[:5] == b"kept."
        assert (c.mounts[1] / "mapped").read_bytes()[:5] == b"....."


def the_successor_of_a_lost_lock_is_stopped_only_by_a_loss_of_its_own():
    with (cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as old,
          program(c.mount) as new):
        (c.mount / "lock").touch()
        take, change = "fcntl.flock(at('lock'), fcntl.LOCK_EX)", "os.utime(sys.argv[1])"
        old.do(take)
        settle(c)
        freeze(c.pid("client1"))
        evict(c, c.mount)
        crash(c)
        new.do(take)
        for _ in range(2):
            settle(c)
            crash(c)
            assert (old.ask(change), new.ask(change)) == ("EIO", "None")
        settle(c)
        freeze(c.pid("client1"))
        evict(c, c.mount)
        crash(c)
        assert (old.ask(change), new.ask(change)) == ("EIO", "EIO")


def a_deletion_that_spans_crashes_is_undone_as_a_whole():
    with cluster(meta=1, mounts=2) as c, program(c.mount) as remover:
        tree = c.mount / "tree"
        tree.mkdir()
        for name in "ab":
            (tree / name).write_text(name)
        remover.do(f"os.unlink('{tree}/a')")
        for _ in range(2):
            settle(c)
            crash(c)
        remover.do(f"os.unlink('{tree}/b')", f"os.rmdir('{tree}')")
        cairn("trash", "restore", tree)
        assert sorted(os.listdir(tree)) == ["a", "b"]


def the_recovery_needs_no_certificate_file():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        point, log = c.root / "home", c.root / "log"
        point.mkdir()
        for place in (c.root / "removed", point / "covered"):
            shutil.copytree(c.directory / "tls", place)
            options = f"no_unix,ca={place}/ca.crt,cert={place}/client.crt,key={place}/client.key"
            before = set(mount_processes(c.directory))
            run(binaries() / "cairn-fuse", source(c), point, "-o", f"{options},log={log}")
            try:
                shutil.rmtree(c.root / "removed", ignore_errors=True)
                [pid] = set(mount_processes(c.directory)) - before
                keeper = keeper_of(pid)
                for crashes in (1, 2):
                    os.kill(worker_of(keeper), signal.SIGKILL)
                    wait_until(lambda crashes=crashes:
                               log.read_text().count("recovered from the crash") == crashes,
                               30, "the recovery")
                (point / place.name).write_bytes(b"." * 99999)
                cairn("umount", point)
            finally:
                run("umount", "-l", point, check=False)
            log.unlink()
            assert (c.mount / place.name).stat().st_size == 99999


def an_idle_database_does_not_halt_its_user():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as ben:
        for path in (c.root, c.mount):
            path.chmod(0o777)
        as_user(ADA, 'seq 9999 >"$0"', c.mount / "other")
        ben.do("(sqlite3 := __import__('sqlite3'))")
        become(ben, BEN)
        ben.do(f"(db := sqlite3.connect('{c.mount}/db', isolation_level=None))",
               "db.executescript('pragma journal_mode=wal; create table t(a)')")
        settle(c)
        ben.do("db.execute('select * from t').fetchall()", "db.execute('insert into t values(1)')")
        as_user(BEN, 'sync "$0"', c.mount / "db-wal")
        c.pause("chunk", 1)
        as_user(ADA, 'echo lost >>"$0"', c.mount / "other")
        crash(c)
        c.resume("chunk", 1)
        ben.ask("db.close()")
        said = as_user(BEN, 'sqlite3 "$0" "insert into t values(2); select sum(a) from t"',
                       c.mount / "db")
        assert said.stdout == "3\n", said


def a_second_crash_leaves_a_synced_file_writable():
    with cluster(meta=1) as c, program(c.mount) as writer:
        writer.do("(file := at('file', os.O_RDWR | os.O_CREAT))", "os.write(file, b'a' * 100_000)",
                  "os.fsync(file)")
        rewrite = ("os.ftruncate(file, 50)", "os.pwrite(file, b'b' * 50, 50)", "os.fsync(file)")
        writer.do(*rewrite * 3)
        crash(c)
        crash(c)
        writer.do("os.pwrite(file, b'z', 0)", "os.fsync(file)")


def root_can_resume_the_mount_of_a_user():
    with cluster(meta=1) as c:
        c.root.chmod(0o755)
        point = mount_as_user(c)
        try:
            assert cairn("resume", point).stdout == "the mount was not halted\n"
        finally:
            cairn("umount", point)


def lost_changes_of_names_are_named():
    with cluster(meta=1) as c, program(c.mount) as maker:
        (c.mount / "work").mkdir()
        maker.do(f"os.chdir('{c.mount}/work')", "[os.mkdir(str(n)) for n in range(50)]")
        maker.do(f"os.kill({c.pid('meta1')}, {signal.SIGSTOP})", "os.mkdir('made')",
                 "os.rmdir('7')", f"os.kill({c.pid('client1')}, {signal.SIGKILL})")
        c.resume("meta", 1)
        assert maker.ask("os.mkdir('later')") == "EIO"
        for name in ("made", "7"):
            assert f'path="/work/{name}"' in log_of(c)
        wait_until(lambda: lost_paths(c), 30, "the event")
        cairn("resume", c.mount)
        assert [maker.ask("os.fsync(at('work'))") for _ in range(2)] == ["EIO", "None"]


def a_command_that_only_reads_is_repeated():
    with cluster(meta=1, mounts=2) as c, program(c.mount) as holder:
        (c.mount / "file").write_text("text")
        holder.do("fcntl.flock(at('file'), fcntl.LOCK_EX)")
        settle(c)
        (c.mount / "file").stat()
        with stopped(c.pid("meta1")):
            get = subprocess.Popen([binaries() / "cairn", "get", c.mount / "file"], text=True,
                                   stdout=subprocess.PIPE)
            wait_until(lambda: is_in_ioctl(get.pid), 30, "the command to wait")
            os.kill(c.pid("client1"), signal.SIGKILL)
        assert get.communicate(timeout=90)[0] == "text"
        assert is_locked(c.mounts[1] / "file")


def an_outage_during_the_recovery_leaves_intact_files_unmarked():
    with (cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, program(c.mount) as ada,
          program(c.mount) as ben):
        for path in (c.root, c.mount):
            path.chmod(0o777)
        for process, uid, name in ((ada, ADA, "lock"), (ben, BEN, "upload")):
            become(process, uid)
            process.do(f"(file := at('{name}', os.O_WRONLY | os.O_CREAT))")
            if process is ada:
                ada.do("fcntl.flock(file, fcntl.LOCK_EX)")
            process.do("os.write(file, b'x' * 100_000)", "os.fsync(file)")
        cairn("sync", c.mount)
        c.kill("meta", 1)
        ada.do("os.write(file, b'lost')")
        crash(c)
        c.start("meta", 1)
        wait_until(lambda: "SESSION_SHUT_OUT" in c.cairn("events").stdout, 90, "the session to end")
        ben.do("os.write(file, b'x')", "os.fsync(file)", "os.close(file)")
        assert "upload" not in cairn("sync", "--list-incomplete", c.mounts[1], check=False).stdout


def synchronous_changes_stay_synchronous():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        run(binaries() / "cairn-fuse", source(c), c.mount, "-o", "remount,sync")
        crash(c)
        for number in range(100):
            (c.mount / str(number)).mkdir()
        crash(c)
        assert len(os.listdir(c.mount)) == 100 and "may be lost" not in log_of(c)


def a_mount_of_a_read_only_export_keeps_its_session():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        (c.mount / "web").mkdir()
        (c.mount / "web/file").write_bytes(b"kept")
        c.cairn("export", "set", "guest", "--path", "/web", "--ro")
        cairn("tls", "issue", "client", "guest", "--ca-dir", c.directory / "tls", "--out", c.root)
        point = c.root / "guest"
        point.mkdir()
        c.mounts.append(point)
        servers = ",".join(member["address"] for member in c.meta_ls()["members"])
        run(binaries() / "cairn-fuse", f"{servers}:/web", point, "-o",
            f"ca={c.root}/ca.crt,cert={c.root}/client.crt,key={c.root}/client.key")
        with program(point) as holder:
            holder.do("(file := at('file'))", "fcntl.flock(file, fcntl.LOCK_SH)")
            worker = next(mount_processes(point))
            # A call stays in flight until its thread has run again after the reply.
            wait_until(lambda: "R" not in run("ps", "-Lo", "state=", "-p", worker).stdout, 30,
                       "the mount to be idle")
            os.kill(worker, signal.SIGKILL)
            assert holder.ask("os.pread(file, 4, 0)") == "b'kept'"
            assert is_locked(c.mount / "web/file")


def a_mount_of_an_export_marks_its_files_with_its_renewed_certificate():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        (c.mount / "web").mkdir()
        for name, size in (("small", 9), ("large", 99999), ("intact", 9)):
            (c.mount / "web" / name).write_bytes(b"o" * size)
        cairn("sync", c.mount)
        c.cairn("export", "set", "guest", "--path", "/web")
        point, tls, log = c.root / "guest", c.root / "guest-tls", c.root / "log"
        issue = ("tls", "issue", "client", "guest", "--ca-dir", c.directory / "tls", "--out", tls)
        cairn(*issue, "--days", 1)
        point.mkdir()
        c.mounts.append(point)
        servers = ",".join(member["address"] for member in c.meta_ls()["members"])
        run(binaries() / "cairn-fuse", f"{servers}:/web", point, "-o",
            f"ca={tls}/ca.crt,cert={tls}/client.crt,key={tls}/client.key,log={log}")
        cairn(*issue, "--force")
        wait_until(lambda: "certificate reloaded" in log.read_text(), 30, "the renewal")
        renewed = (tls / "client.crt").read_bytes()
        shutil.rmtree(tls)
        worker = next(mount_processes(point))
        state, = (each for each in pathlib.Path(f"/proc/{worker}/fd").iterdir()
                  if each.is_symlink() and "cairn-state" in os.readlink(each))
        wait_until(lambda: renewed in state.read_bytes(), 30, "the record of the certificate")
        with program(point) as writer, stopped(c.pid("chunk1")):
            writer.do("at('intact', os.O_WRONLY)",
                      "os.write(at('large', os.O_WRONLY), b'lost')",
                      "os.write(at('small', os.O_WRONLY | os.O_APPEND), b'lost' * 9999)")
            os.kill(worker, signal.SIGKILL)
            wait_until(lambda: "recovered from the crash" in log.read_text(), 90, "the recovery")
        cairn("resume", point)
        wait_until(lambda: sorted(cairn("sync", "--list-incomplete", c.mount, check=False)
                                  .stdout.split()) == [f"{c.mount}/web/large",
                                                       f"{c.mount}/web/small"], 30, "the marks")


def kills_of_a_mount_that_only_reads_keep_its_lock():
    with cluster(meta=1, mounts=2) as c, program(c.mount) as holder:
        (c.mounts[1] / "in").mkdir()
        (c.mounts[1] / "in/data").write_bytes(os.urandom(3 << 20))
        holder.do("fcntl.flock(at('in/data'), fcntl.LOCK_EX)")
        settle(c)
        with running(READER, c.mount / "in") as one, running(READER, c.mount / "in") as other:
            for _ in range(scaled(2, 50)):
                time.sleep(random.uniform(0.2, 0.5))
                crash(c)
                assert is_locked(c.mounts[1] / "in/data")
            assert one() == other() == []
        assert not lost_paths(c)


def a_mount_that_was_evicted_and_killed_keeps_its_next_session():
    with cluster(meta=1, mounts=2) as c, program(c.mount) as holder:
        (c.mounts[1] / "lock").touch()
        settle(c)
        freeze(c.pid("client1"))
        # The next process then has no cached names to wait for, and asks for its session at once.
        wait_until(lambda: any(int(each["silent_ms"]) > 5000 for each in c.status()["sessions"]),
                   30, "the mount to fall silent")
        evict(c, c.mount)
        crash(c)
        holder.do("fcntl.flock(at('lock'), fcntl.LOCK_EX)")
        settle(c)
        before = sessions(c)
        crash(c)
        assert is_locked(c.mounts[1] / "lock") and sessions(c) == before


def every_write_is_there_once_or_its_file_is_named():
    with cluster(meta=1, mounts=2) as c, contextlib.ExitStack() as stack:
        (c.mount / "in").mkdir()
        (c.mount / "in/data").write_bytes(os.urandom(1 << 20))
        for name in "ab":
            (c.mount / name).mkdir()
        settle(c)
        reader = stack.enter_context(running(READER, c.mount / "in"))
        writers = {name: stack.enter_context(running(WRITER, c.mount / name, binaries() / "cairn"))
                   for name in "ab"}
        for _ in range(scaled(4, 200, "CAIRN_KILLS")):
            time.sleep(random.uniform(0.2, 1))
            crash(c)
        reports = {name: end() for name, end in writers.items()}
        read_errors = reader()
        cairn("resume", c.mount)
        cairn("sync", c.mount, check=False)
        named = set(re.findall(r'(?:lost writes|may be lost).* path="(.*?)"', log_of(c)))
        files = short = 0
        for directory, (written, synced, errors) in reports.items():
            assert set(errors) <= {"EIO"}, errors
            for name, count in written.items():
                path = c.mounts[1] / directory / name
                lines = path.read_bytes().splitlines() if path.exists() else None
                numbers = [int(line) for line in lines or []]
                assert numbers == list(range(len(numbers))), path
                assert synced[name] <= len(numbers) <= count + 1, (path, count, len(numbers))
                is_short = lines is None or len(numbers) < count
                assert not is_short or f"/{directory}/{name}" in named, (path, count, len(numbers))
                files, short = files + 1, short + is_short
        print(f"  {files} files, {short} with a loss, {len(named)} named")
        assert named and lost_paths(c)
        assert read_errors == [], read_errors


def a_job_a_watch_and_a_frozen_file_carry_on():
    with cluster(meta=1, mounts=2) as c, program(c.mount) as reader:
        for name in ("frozen", "watched"):
            (c.mount / name).mkdir()
        (c.mount / "frozen/file").write_bytes(b"1" * 100_000)
        cairn("freeze", c.mount / "frozen", "--notice", "2s")
        reader.do("(frozen := at('frozen/file'))", "os.pread(frozen, 1, 0)")
        options = {"text": True, "stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with (subprocess.Popen([binaries() / "cairn", "lock", "run", c.mount / "lock", "--", "sh",
                                "-c", 'echo 1 >"$0"; echo; read line; echo 2 >>"$0"',
                                c.mount / "output"], **options) as job,
              subprocess.Popen([binaries() / "cairn", "watch", c.mount / "watched", "--since", "0",
                                "--only", "created"], **options) as watch):
            try:
                job.stdout.readline()
                (c.mounts[1] / "watched/first").touch()
                assert any("first" in line for line in watch.stdout)
                settle(c)
                crash(c)
                (c.mounts[1] / "watched/second").touch()
                assert "second" in watch.stdout.readline()
                job.communicate("\n", timeout=60)
            finally:
                watch.kill()
                job.kill()
        assert job.returncode == 0 and (c.mounts[1] / "output").read_text() == "1\n2\n"
        assert reader.ask("os.pread(frozen, 1, 99_999)") == "b'1'"


def a_job_that_has_read_an_incomplete_file_still_fails():
    with cluster(meta=1, chunkservers=1, copies=1) as c, program(c.mount) as writer:
        (c.mount / "input").write_bytes(b"." * 100_000)
        writer.do("(file := at('input', os.O_WRONLY))", "os.fsync(file)")
        with stopped(c.pid("chunk1")):
            writer.do("os.write(file, b'x' * 100_000)")
            os.kill(c.pid("client1"), signal.SIGKILL)
        cairn("resume", c.mount)
        wait_until(lambda: cairn("sync", "--list-incomplete", c.mount, check=False).stdout, 30,
                   "the mark")
        (c.mount / "lock").touch()
        with subprocess.Popen([binaries() / "cairn", "lock", "run", c.mount / "lock", "--", "sh",
                               "-c", 'wc -l <"$0"; read line; date >"$0.out"', c.mount / "input"],
                              text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE) as job:
            job.stdout.readline()
            assert is_locked(c.mount / "lock")
            cairn("sync", c.mount, check=False)
            (c.mount / "barrier").touch()
            cairn("sync", c.mount / "barrier")  # The lock was queued before it.
            crash(c)
            said = job.communicate("\n", timeout=60)[1]
        assert job.returncode == 1 and "incomplete" in said, said


def a_worker_that_cannot_exit_is_replaced():
    """It stays in the kernel until its successor has answered the append that locks a page."""
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        pid = c.pid("client1")
        appenders = [start("dd", "if=/dev/zero", f"of={mount}/log", "bs=310", "conv=notrunc",
                           "oflag=append,dsync") for mount in c.mounts]

        def is_blocked():
            time.sleep(0.1)
            return "(fuse-notify) D" in threads_of(pid)

        # A slow append may end at any moment, and a crash after that loses nothing. A stopped
        # worker cannot end it.
        def kill_if_blocked():
            with stopped(c.pid("client2")):
                if not is_blocked():
                    return False
                freeze(pid)
                blocked = is_waiting_for_mount(appenders[0]) and is_blocked()
                os.kill(pid, signal.SIGKILL if blocked else signal.SIGCONT)
                return blocked

        try:
            wait_until(kill_if_blocked, 60, "an invalidation to block")
            assert appenders[0].wait(60) == 1
            wait_until(lambda: not threads_of(pid), 20, "the worker to exit")
            assert os.listdir(c.mount) == ["log"]
        finally:
            for appender in appenders:
                appender.kill()
                appender.wait()


def keeper_of(pid):
    return int(run("ps", "-o", "ppid=", "-p", pid).stdout)


def is_dead(point):
    """A call that is waiting when the keeper ends the connection gets ECONNABORTED."""
    error = run("stat", "-f", point, check=False, timeout=60).stderr
    return "not connected" in error or "connection abort" in error


def a_mount_that_keeps_crashing_or_has_damaged_state_ends():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        with extra_mount(c, f"log={c.root}/log") as (point, pid):
            keeper = keeper_of(pid)
            for crashes in range(1, 6):
                os.kill(pid, signal.SIGABRT)
                wait_until(lambda pid=pid: not is_running(pid), 30, "the worker to end")
                assert is_dead(point) == (crashes == 5), (crashes, (c.root / "log").read_text())
                pid = worker_of(keeper)
            wait_until(lambda: "keeps crashing" in (c.root / "log").read_text(), 30, "the reason")
        with extra_mount(c, "rw") as (point, pid):
            freeze(pid)
            (state,) = (each for each in pathlib.Path(f"/proc/{pid}/fd").iterdir()
                        if "cairn-state" in os.readlink(each))
            with open(state, "r+b") as memory:
                memory.write(b"\xff" * 4096)
            os.kill(pid, signal.SIGKILL)
            wait_until(lambda: is_dead(point), 30, "the mount to end")


def the_keeper_ends_with_the_mount_and_is_not_needed():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        for signalled in ("keeper", "both", "none"):
            with extra_mount(c, "rw") as (point, pid):
                keeper = keeper_of(pid)
                (point / signalled).write_bytes(b"." * 3_000_000)
                for target in {"keeper": [keeper], "both": [keeper, pid], "none": []}[signalled]:
                    os.kill(target, signal.SIGTERM)
                if signalled == "none":
                    os.kill(keeper, signal.SIGKILL)
                    upgrade(point)
                    cairn("umount", point)
                wait_until(lambda pid=pid, keeper=keeper: not is_running(pid) and
                           not is_running(keeper), 30, "both processes to end")
                assert str(point) not in pathlib.Path("/proc/mounts").read_text()
                assert (c.mount / signalled).stat().st_size == 3_000_000


def a_crash_during_the_last_flush_is_reported():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        (c.mount / "deep/down").mkdir(parents=True)
        for name in ("unmounted", "signalled"):
            with extra_mount(c, "rw") as (point, pid), program(point) as writer:
                keeper = keeper_of(pid)
                writer.do(f"os.chdir('{point}/deep/down')")
                writer.do(f"(file := os.open('{name}', os.O_WRONLY | os.O_CREAT))",
                          "os.write(file, b'.' * 200_000)", "os.fsync(file)")
                with stopped(c.pid("chunk1")):
                    writer.do("os.write(file, b'.' * 200_000)", "os.close(file)", "os.chdir('/')")
                    if name == "unmounted":
                        run("umount", "-l", "-i", point)
                    else:
                        os.kill(keeper, signal.SIGTERM)
                    wait_until(lambda: str(point) not in pathlib.Path("/proc/mounts").read_text(),
                               30, "the mount to go")
                    os.kill(pid, signal.SIGKILL)
                    wait_until(lambda name=name: f"/deep/down/{name}" in lost_paths(c), 60,
                               "the event")
                wait_until(lambda keeper=keeper: not is_running(keeper), 60, "the keeper to end")


def a_later_loss_in_a_working_directory_has_its_whole_path():
    with cluster(meta=1, chunkservers=1, copies=1) as c, program(c.mount) as writer:
        (c.mount / "deep/down").mkdir(parents=True)
        writer.do(f"os.chdir('{c.mount}/deep/down')")
        cairn("sync", c.mount)
        crash(c)
        with stopped(c.pid("chunk1")):
            writer.do("os.write(os.open('file', os.O_WRONLY | os.O_CREAT), b'.' * 200_000)")
            crash(c)
        assert 'lost writes path="/deep/down/file"' in log_of(c)


def nothing_hangs_while_the_cluster_is_away():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        (c.mount / "file").write_bytes(b"kept")
        with extra_mount(c, "timeout=2") as (point, pid), program(point) as reader:
            reader.do("(file := at('file'))")
            c.kill("meta", 1)
            os.kill(pid, signal.SIGKILL)
            assert reader.ask("os.pread(file, 4, 0)") == "ETIMEDOUT"
            c.start("meta", 1)
            wait_until(lambda: reader.ask("os.pread(file, 4, 0)") == "b'kept'", 60, "the file")


def a_hard_mount_keeps_its_lock_through_an_outage_and_can_be_ended():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        (c.mount / "file").write_bytes(b"kept")
        with extra_mount(c, "hard,timeout=1") as (point, pid), program(point) as holder:
            keeper = keeper_of(pid)
            holder.do("(file := at('file', os.O_RDWR))", "fcntl.flock(file, fcntl.LOCK_EX)")
            assert is_locked(c.mount / "file")
            with stopped(c.pid("meta1")):
                os.kill(pid, signal.SIGKILL)
                time.sleep(6)  # The kernel's caches expire, and then the timeout.
            holder.do("os.pwrite(file, b'K', 0)", "os.fsync(file)")
            assert is_locked(c.mount / "file")
            with stopped(c.pid("meta1")):
                os.kill(worker_of(keeper), signal.SIGKILL)
                run("umount", "-f", "--no-canonicalize", "-i", point, check=False)
                wait_until(lambda: not is_running(keeper), 60, "the mount to end")


if __name__ == "__main__":
    main(without_uncommitted_work_programs_see_only_a_pause,
         a_loss_is_named_and_halts_only_the_users_that_it_concerns,
         a_loss_has_its_new_path_and_outlasts_an_ignored_close,
         a_copy_that_is_repeated_after_a_crash_succeeds,
         the_next_writer_gets_the_error_unless_the_file_is_emptied_or_accepted,
         an_intact_upload_arrives_and_an_unfinished_job_fails,
         the_event_has_the_path_that_another_mount_gave_the_file,
         the_death_of_a_host_names_the_small_log_of_a_shell,
         the_death_of_a_host_names_a_file_that_was_only_mapped,
         the_death_of_a_job_marks_the_files_that_it_was_rewriting,
         a_file_that_another_mount_has_rewritten_is_not_marked,
         no_other_mount_gets_a_damaged_file_before_its_mark,
         a_small_file_that_is_already_in_the_trash_gets_its_mark,
         the_successor_of_a_lost_lock_is_stopped_only_by_a_loss_of_its_own,
         other_users_keep_their_descriptors_but_do_not_write_back_a_dead_mapping,
         a_mapping_that_has_lost_its_lock_writes_nothing_through_a_later_one,
         a_deletion_that_spans_crashes_is_undone_as_a_whole, the_recovery_needs_no_certificate_file,
         an_idle_database_does_not_halt_its_user, a_second_crash_leaves_a_synced_file_writable,
         root_can_resume_the_mount_of_a_user, lost_changes_of_names_are_named,
         a_command_that_only_reads_is_repeated,
         an_outage_during_the_recovery_leaves_intact_files_unmarked,
         synchronous_changes_stay_synchronous, a_mount_of_a_read_only_export_keeps_its_session,
         a_mount_of_an_export_marks_its_files_with_its_renewed_certificate,
         kills_of_a_mount_that_only_reads_keep_its_lock,
         a_mount_that_was_evicted_and_killed_keeps_its_next_session,
         every_write_is_there_once_or_its_file_is_named, a_job_a_watch_and_a_frozen_file_carry_on,
         a_job_that_has_read_an_incomplete_file_still_fails, a_worker_that_cannot_exit_is_replaced,
         a_mount_that_keeps_crashing_or_has_damaged_state_ends,
         the_keeper_ends_with_the_mount_and_is_not_needed, nothing_hangs_while_the_cluster_is_away,
         a_crash_during_the_last_flush_is_reported,
         a_later_loss_in_a_working_directory_has_its_whole_path,
         a_user_who_has_synced_goes_on_after_the_loss_of_another,
         a_loss_through_an_inherited_descriptor_halts_its_writer,
         a_hard_mount_keeps_its_lock_through_an_outage_and_can_be_ended)
