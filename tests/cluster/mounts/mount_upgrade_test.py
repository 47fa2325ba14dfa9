"""`cairn mount --upgrade` replaces the program of a mount that is in use (decision 0072)."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import threading
import time

from caching.replaced_paths_test import gated_cluster
from harness import binaries, cluster, main, run, scaled, stopped, wait_until
from mounts.accepted_writes_test import extra_mount
from mounts.lost_session_test import Program, evict
from mounts.mount_test import source, tls_options

AS_USER = ("setpriv", "--reuid=54321", "--regid=54321", "--clear-groups")
# It checks every result itself, and ends at the end of its input.
BUSY = """
import mmap, os, select, sqlite3, sys
os.chdir(sys.argv[1])
log = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
mapped = os.open("mapped", os.O_RDWR | os.O_CREAT)
os.ftruncate(mapped, 1 << 20)
pages = mmap.mmap(mapped, 1 << 20)
database = sqlite3.connect("db", isolation_level=None)
database.execute("create table rows (n)")
count = 0
while not select.select([sys.stdin], [], [], 0)[0]:
    os.write(log, b"%08d\\n" % count)
    pages[count % 256 * 4096:count % 256 * 4096 + 8] = b"%08d" % count
    database.execute("insert into rows values (?)", (count,))
    data = os.urandom(count % 7 * 30000)
    with open("new", "wb") as file:
        file.write(data)
    os.rename("new", f"file{count % 20}")
    assert open(f"file{count % 20}", "rb").read() == data
    count += 1
pages.flush()
print(count)
"""


def cairn(*words, **options):
    return run(binaries() / "cairn", *words, **options)


def upgrade(point):
    return json.loads(cairn("mount", "--upgrade", point, "--json").stdout)


def program(directory):
    return contextlib.closing(Program(directory))


def is_locked(path):
    return run("flock", "-n", path, "true", check=False).returncode != 0


def locks(c):
    return json.loads(c.cairn("lock", "ls", "--json").stdout)["locks"]


def sessions(c):
    return sorted(each["session"] for each in c.status()["sessions"])


def descriptors_of(pid):
    return [os.readlink(each) for each in pathlib.Path(f"/proc/{pid}/fd").iterdir()]


def open_files_locks_and_mappings_carry_on():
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
                 "os.pwrite(unlinked, b'kept', 9000)",
                 "(hidden := at('read-only', os.O_RDWR))", "os.fchmod(hidden, 0)",
                 "(pages := mmap.mmap(at('mapped', os.O_RDWR), 0))", "pages.write(b'before')",
                 f"os.chdir('{c.mount}/many')", "(listing := os.scandir('.'))",
                 "len(names := [next(listing).name for _ in range(10)])")
        other.do("(awaited := at('awaited'))", "fcntl.flock(awaited, fcntl.LOCK_EX)")
        waiter.begin("fcntl.flock(at('awaited'), fcntl.LOCK_EX)")
        wait_until(lambda: any(lock.get("waiting") for lock in locks(c)), 30, "the waiter to queue")
        before, pid = sessions(c), c.pid("client1")

        for _ in range(2):
            upgrade(c.mount)
            assert is_locked(c.mounts[1] / "lock")

        assert (sessions(c), c.pid("client1")) == (before, pid)
        other.do("(part := at('range', os.O_RDWR))")
        assert other.ask("fcntl.lockf(part, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 105)") == "EAGAIN"
        assert first.ask("os.pread(unlinked, 4, 9000)") == "b'kept'"
        first.do("os.pwrite(hidden, b'x' * 9000, 0)", "os.fsync(hidden)", "pages.write(b' after')",
                 "pages.flush()", "os.stat('7').st_size")
        assert first.ask("len({*names, *(each.name for each in listing)})") == "1500"
        assert (c.mounts[1] / "read-only").read_bytes() == b"x" * 9000
        assert (c.mounts[1] / "mapped").read_bytes().startswith(b"before after")
        other.do("os.pwrite(at('mapped', os.O_RDWR), b'other', 4096)")
        assert first.ask("pages[4096:4101]") == "b'other'"
        other.do("os.close(awaited)")
        assert waiter.end() == "None"
        assert is_locked(c.mounts[1] / "awaited")
        first.do("os.close(lock)", "os.close(part)", "os.close(unlinked)")
        wait_until(lambda: not is_locked(c.mounts[1] / "lock"), 30, "the lock to be released")
        other.do("fcntl.lockf(part, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, 105)")
        wait_until(lambda: sum("fuse" in each for each in descriptors_of(pid)) <= 3, 10,
                   "the descriptors of the former programs to close")


def a_job_a_watch_and_a_frozen_file_carry_on():
    with cluster(meta=1, mounts=2) as c, program(c.mount) as reader:
        (c.mount / "frozen").mkdir()
        (c.mount / "watched").mkdir()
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
                (c.mounts[1] / "watched/before").touch()
                assert any("before" in line for line in watch.stdout)
                upgrade(c.mount)
                (c.mounts[1] / "watched/after").touch()
                assert "after" in watch.stdout.readline()
            finally:
                watch.kill()
            assert is_locked(c.mounts[1] / "lock")
            job.communicate("\n")
            assert job.returncode == 0
        assert (c.mounts[1] / "output").read_text() == "1\n2\n"
        assert reader.ask("os.pread(frozen, 1, 99999)") == "b'1'"
        cairn("thaw", c.mount / "frozen")
        (c.mounts[1] / "frozen/file").write_bytes(b"2" * 100_000)
        assert reader.ask("os.pread(frozen, 1, 99999)") == "b'2'"


def busy_programs_see_only_a_pause():
    with cluster(meta=1, mounts=2) as c:
        stop = threading.Event()

        def read_from_other_mount():
            while not stop.is_set():
                run("cat", c.mounts[1] / "log", c.mounts[1] / "mapped", check=False)

        reader = threading.Thread(target=read_from_other_mount)
        with subprocess.Popen([sys.executable, "-c", BUSY, c.mount], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as busy:
            reader.start()
            try:
                pauses = [upgrade(c.mount)["pause_ms"] for _ in range(scaled(4, 100))]
            finally:
                stop.set()
                reader.join()
            count = int(busy.communicate()[0])
        print(f"{count} rounds; pauses of {min(pauses)} to {max(pauses)} ms")
        other = c.mounts[1]
        assert (other / "log").read_text().split() == [f"{n:08d}" for n in range(count)]
        pages = (other / "mapped").read_bytes()
        for n in range(max(count - 256, 0), count):
            assert pages[n % 256 * 4096:][:8] == b"%08d" % n
        rows = run("sqlite3", other / "db", "pragma integrity_check; select count(*) from rows")
        assert rows.stdout.split() == ["ok", str(count)]
        assert "SESSION_SHUT_OUT" not in c.cairn("events").stdout
        cairn("sync", c.mount)


def a_slow_sync_leaves_the_pauses_their_time():
    """The sync takes 20 s, and a call then defeats all pauses until the 30 s are over."""
    with gated_cluster() as (c, gate):
        point, chunkserver = gate.mount("rw"), c.pid("chunk1")

        def end_the_sync_and_hold_the_call(_):
            os.kill(chunkserver, signal.SIGCONT)
            time.sleep(15)

        (point / "file").write_bytes(b"x" * (4 << 20))
        with (stopped(chunkserver),
              subprocess.Popen([binaries() / "cairn", "mount", "--upgrade", point]) as upgrading):
            time.sleep(20)
            assert upgrading.poll() is None
            gate.on_request = end_the_sync_and_hold_the_call
            os.statvfs(point)
            assert upgrading.wait(60) == 0


def a_deletion_that_spans_an_upgrade_is_undone_as_a_whole():
    with cluster(meta=1) as c, program(c.mount) as remover:
        tree = c.mount / "tree"
        tree.mkdir()
        for name in "ab":
            (tree / name).write_text(name)
        remover.do(f"os.unlink('{tree}/a')")
        upgrade(c.mount)
        remover.do(f"os.unlink('{tree}/b')", f"os.rmdir('{tree}')")
        cairn("trash", "restore", tree)
        assert sorted(os.listdir(tree)) == ["a", "b"]


def an_upgrade_leaks_no_socket():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        with extra_mount(c, "no_unix") as (point, pid):
            def sockets():
                with contextlib.suppress(FileNotFoundError):  # One has just been closed.
                    return {each for each in descriptors_of(pid) if each.startswith("socket:")}

            (point / "file").write_bytes(b"." * 9999)
            cairn("sync", point)
            c.pause("chunk", 1)  # The mount must wait until its socket is writable again.
            (point / "file").write_bytes(os.urandom(32 << 20))
            c.resume("chunk", 1)
            cairn("sync", point)
            before = sockets()
            upgrade(point)
            wait_until(lambda: len((sockets() or before) & before) == 1, 30,
                       "all former sockets but the keeper's to close")


def the_pause_is_short_with_ten_thousand_open_files():
    with cluster(meta=1) as c, program(c.mount) as holder:
        holder.do("len(files := [at(str(n), os.O_RDWR | os.O_CREAT) for n in range(10000)])",
                  "sum(os.write(file, b'%d' % file) for file in files)")
        pauses = [upgrade(c.mount)["pause_ms"] for _ in range(3)]
        print(f"pauses: {pauses} ms")
        assert holder.ask("all(os.pread(file, 9, 0) == b'%d' % file for file in files)") == "True"
        assert max(pauses) < 1000


@contextlib.contextmanager
def mount_of_own_program(c, log):
    """Yields a mount point, and the link through which its program was started."""
    point, link = c.root / "own", c.root / "cairn-fuse"
    point.mkdir()
    link.symlink_to(binaries().resolve() / "cairn-fuse")
    run(link, source(c), point, "-o", f"{tls_options(c)},log={c.root}/{log}")
    try:
        yield point, link
    finally:
        run("umount", "-l", point, check=False)


def install(link, script):
    link.unlink(missing_ok=True)
    link.write_text(f"#!/bin/sh\n{script}\n")
    link.chmod(0o755)


def the_running_program_goes_on_if_the_new_one_cannot():
    with (cluster(meta=1) as c, mount_of_own_program(c, "own.log") as (point, link),
          program(point) as holder):
        real = binaries().resolve() / "cairn-fuse"
        holder.do("(file := at('file', os.O_RDWR | os.O_CREAT | os.O_APPEND))",
                  "fcntl.flock(file, fcntl.LOCK_EX)")

        def is_refused(cause, *prefix):
            result = run(*prefix, c.root / "cairn", "mount", "--upgrade", point, check=False)
            assert result.returncode != 0 and cause in result.stderr, result
            holder.do("os.write(file, b'.')")
            assert is_locked(c.mount / "file")

        shutil.copy(binaries() / "cairn", c.root)
        c.root.chmod(0o755)
        is_refused("only root and the user who mounted", *AS_USER)
        link.unlink()
        is_refused("No such file")
        install(link, "exit 0")
        is_refused("cannot take over")
        install(link, "kill -SEGV $$")
        is_refused("signal 11")
        # This one passes the check, fails after it has replaced the program, and gives it back.
        install(link, f'case "$*" in *--check-takeover) exec {real} "$@";; esac\n'
                      f'exec {real} "$@" -o no_such_option')
        is_refused("no_such_option")
        link.unlink()
        shutil.copy(real, link)
        (c.root / "own.log").unlink()
        (c.root / "own.log").mkdir()
        is_refused("own.log")
        (c.root / "own.log").rmdir()
        upgrade(point)
        holder.do("os.write(file, b'.')", "os.fsync(file)")
        assert (c.mount / "file").read_bytes() == b"." * 7
        holder.close()
        cairn("umount", point)


def a_switched_link_leads_to_the_new_release():
    with cluster(meta=1) as c:
        for release in ("first", "second"):
            (c.root / release).mkdir()
            for name in ("cairn", "cairn-fuse"):
                shutil.copy(binaries() / name, c.root / release)
        point, current = c.root / "own", c.root / "current"
        point.mkdir()
        current.symlink_to("first")
        (c.root / "cairn").symlink_to("current/cairn")
        run(c.root / "cairn", "mount", source(c), point, "-o", tls_options(c))
        try:
            current.unlink()
            current.symlink_to("second")
            shutil.rmtree(c.root / "first")
            upgrade(point)
            assert os.listdir(point) == []
        finally:
            run("umount", "-l", point, check=False)


def a_mount_that_covers_its_log_is_refused():
    with cluster(meta=1) as c, mount_of_own_program(c, "own/log") as (point, _):
        refused = cairn("mount", "--upgrade", point, check=False, timeout=30)
        assert "own/log lies below the mount point" in refused.stderr, refused
        assert os.listdir(point) == []


def a_mount_with_a_lost_session_is_upgraded_once_it_has_recovered():
    with cluster(meta=1) as c, program(c.mount) as holder:
        holder.do("(file := at('file', os.O_RDWR | os.O_CREAT))", "os.write(file, b'x' * 9000)",
                  "os.fsync(file)")
        evict(c, c.mount)
        assert "it was writing 1 file. Paths: /file" in c.cairn("events").stdout
        wait_until(lambda: "session lost" in "".join(c.logs()), 30, "the mount to notice")
        refused = cairn("mount", "--upgrade", c.mount, check=False)
        assert "/file is still open from a lost session" in refused.stderr, refused
        holder.ask("os.close(file)")
        upgrade(c.mount)
        assert (c.mount / "file").read_bytes() == b"x" * 9000


if __name__ == "__main__":
    main(open_files_locks_and_mappings_carry_on, a_job_a_watch_and_a_frozen_file_carry_on,
         busy_programs_see_only_a_pause, the_pause_is_short_with_ten_thousand_open_files,
         a_switched_link_leads_to_the_new_release, a_slow_sync_leaves_the_pauses_their_time,
         a_deletion_that_spans_an_upgrade_is_undone_as_a_whole, an_upgrade_leaks_no_socket,
         the_running_program_goes_on_if_the_new_one_cannot, a_mount_that_covers_its_log_is_refused,
         a_mount_with_a_lost_session_is_upgraded_once_it_has_recovered)
