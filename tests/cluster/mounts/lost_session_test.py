"""After a lost session, no change overtakes what was lost, and the holders of lost locks change
nothing (rules L13, L14). A mount that slept gets its other files back (rule L1)."""

import contextlib
import json
import os
import select
import signal
import subprocess
import sys

from harness import binaries, cluster, end_delegations, freeze, main, run, stopped, wait_until

# Each holder takes the lock of the file $1 and then runs $JOB, which waits for a line and counts.
JOB = 'echo locked; read line; echo stale >"$1.counter" && echo changed || echo refused'
IN_PYTHON = """
import fcntl, os, struct, subprocess, sys, threading
file = os.open(sys.argv[1], os.O_RDWR)
whole = struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 0, 0, 0)
thread = threading.Thread(target=lambda: eval(sys.argv[2]))
thread.start()
thread.join()
subprocess.run(["sh", "-c", os.environ["JOB"], "-", sys.argv[1]])  # It inherits no descriptor.
"""
HOLDERS = {
    "command": 'flock "$1" sh -c "$JOB" - "$1"',
    "command_without_descriptor": 'flock --close "$1" sh -c "$JOB" - "$1"',
    "shell": 'exec 9>>"$1"; flock 9; eval "$JOB"',
    "orphan": 'exec 8<&0 9>>"$1"; flock 9; sh -c "$JOB" - "$1" <&8 &',
    "pid_namespace": 'unshare --pid --fork flock "$1" sh -c "$JOB" - "$1"',
    "thread": '"$PYTHON" -c "$IN_PYTHON" "$1" "fcntl.flock(file, fcntl.LOCK_EX)"',
    "fcntl": '"$PYTHON" -c "$IN_PYTHON" "$1" "fcntl.fcntl(file, fcntl.F_SETLK, whole)"',
    "open_file": '"$PYTHON" -c "$IN_PYTHON" "$1" "fcntl.fcntl(file, fcntl.F_OFD_SETLK, whole)"',
}

PROGRAM = """
import errno, fcntl, mmap, os, resource, sys
resource.setrlimit(resource.RLIMIT_NOFILE, (16384, 16384))
def at(name, flags=os.O_RDONLY):
    return os.open(f"{sys.argv[1]}/{name}", flags)
for line in sys.stdin:
    try:
        print(eval(line))
    except OSError as error:
        print(errno.errorcode[error.errno])
"""


def evict(c, point):
    session, = (each for each in c.status()["sessions"] if each["mount_point"] == str(point))
    c.cairn("session", "evict", session["session"])


@contextlib.contextmanager
def asleep(c):
    """The first mount stands still, and has lost its session when it wakes up."""
    mount = c.pid("client1")
    freeze(mount)
    try:
        evict(c, c.mount)
        yield
    finally:
        os.kill(mount, signal.SIGCONT)


@contextlib.contextmanager
def silent_until_its_session_ends(c):
    mount = c.pid("client1")
    freeze(mount)
    try:
        wait_until(lambda: "SESSION_SHUT_OUT" in c.cairn("events").stdout, 90, "the session to end")
        yield
    finally:
        os.kill(mount, signal.SIGCONT)


class Program:
    """Runs Python in a process of its own. A child of the test would close the descriptors that it
    inherits, and so wait for a mount that stands still."""

    def __init__(self, directory):
        self._process = subprocess.Popen([sys.executable, "-u", "-c", PROGRAM, directory],
                                         text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def begin(self, expression):
        print(expression, file=self._process.stdin, flush=True)

    def end(self):
        return self._process.stdout.readline().strip()

    def ask(self, expression):
        self.begin(expression)
        return self.end()

    def do(self, *expressions):
        for expression in expressions:
            answer = self.ask(expression)
            assert answer and not answer.startswith("E"), (expression, answer)

    def close(self):
        self._process.kill()
        self._process.wait()


def shell(c, script):
    return run("sh", "-c", f"cd {c.mount} && {script}", check=False)


def resume(c):
    return json.loads(run(binaries() / "cairn", "resume", c.mount, "--json").stdout)["was_halted"]


def only_a_rewrite_keeps_a_file_that_has_lost_writes_from_its_mark():
    with (cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c,
          contextlib.closing(Program(c.mount)) as writer):
        others = {"synced": "true", "appended": "echo more >>$0", "touched": "touch $0",
                  "rewritten": "echo new >$0"}
        names = [f"{size}-{change}" for size in (0, 9, 99999) for change in others]
        for name in names:
            writer.do(f"(file := at('{name}', os.O_WRONLY | os.O_CREAT | os.O_APPEND))",
                      f"os.write(file, b'.' * {name.split('-')[0]})", "os.fsync(file)",
                      "[(os.write(file, b'synced'), os.fsync(file)) for _ in range(3)]",
                      "globals().setdefault('files', []).append(file)")
            if name.startswith("0-"):  # A truncation before the loss is no rewrite.
                writer.do("os.ftruncate(file, 0)", "os.fsync(file)")
        c.pause("chunk", 1)
        writer.do("[os.write(file, b'lost' * 9999) for file in files]")
        with asleep(c):
            c.resume("chunk", 1)
            for name in names:
                run("sh", "-c", others[name.split("-")[1]], name, cwd=c.mounts[1])
        expected = sorted(f"./{name}" for name in names if not name.endswith("rewritten"))

        def marked():
            return sorted(run(binaries() / "cairn", "sync", "--list-incomplete", ".",
                              cwd=c.mounts[1], check=False).stdout.split())

        wait_until(lambda: set(marked()) >= set(expected), 30, "the marks")
        run(binaries() / "cairn", "sync", c.mount, check=False)
        assert marked() == expected


def a_dead_mapping_shares_no_page_with_a_later_one():
    with (cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c,
          contextlib.closing(Program(c.mount)) as old, contextlib.closing(Program(c.mount)) as new):
        (c.mount / "file").write_bytes(b"." * 99999)
        run("sync", c.mount / "file")
        old.do("(file := at('file', os.O_RDWR))", "fcntl.lockf(file, fcntl.LOCK_EX)",
               "(pages := mmap.mmap(file, 0))", "pages[:3]", "(c := __import__('ctypes'))",
               "(at_start := c.byref(c.c_char.from_buffer(pages)))")
        assert old.ask("c.CDLL(None).mprotect(at_start, 99999, mmap.PROT_READ)") == "0"
        path = old.ask("at('file', os.O_PATH)")
        link = f"/proc/{old.ask('os.getpid()')}/fd/{path}"
        with asleep(c):
            run("sh", "-c", "printf successor | dd of=file conv=notrunc,fsync", cwd=c.mounts[1])
        wait_until(lambda: len(c.status()["sessions"]) == 2, 30, "the next session")
        assert new.ask(f"os.open('{link}', os.O_RDWR)") == "ESTALE"  # It needs no lookup.
        resume(c)
        new.do("(pages := mmap.mmap(at('file', os.O_RDWR), 0))", "pages[:9]")
        assert old.ask("c.CDLL(None).mprotect(at_start, 99999, mmap.PROT_WRITE)") == "0"
        assert old.ask("pages.write(b'stale')") == "", "it must die of SIGBUS"
        new.do("pages.seek(9)", "pages.write(b'!')", "pages.flush()")
        assert (c.mounts[1] / "file").read_bytes()[:11] == b"successor!."


def no_command_destroys_the_source_of_a_lost_copy():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        assert shell(c, "mkdir in out && for n in a b c; do seq 9999 >in/$n; done").returncode == 0
        assert shell(c, "sync in/*").returncode == 0
        precious = (c.mount / "in/a").read_bytes()
        c.pause("chunk", 1)  # The bytes of the copy stay in the mount.
        (c.mount / "out/a").write_bytes(precious)
        with asleep(c):
            pass
        for script in ("rm in/a", "sync .", "sync .", "rm -r in", "mv in/b in/a", "echo >in/a",
                       "truncate -s 0 in/a", "touch done"):
            result = shell(c, script)
            assert "Input/output error" in result.stderr, (script, result)
        c.resume("chunk", 1)
        assert [(c.mount / "in" / name).read_bytes() for name in "abc"] == [precious] * 3
        wait_until(lambda: "cairn resume" in json.dumps(c.health()), 30, "health to tell")
        assert resume(c)
        assert shell(c, "cp in/a out/again && sync out/again && rm -r in").returncode == 0


def a_mount_that_lost_nothing_goes_on():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        assert shell(c, "seq 9999 >a && sync a && cat a").returncode == 0
        with asleep(c):
            pass
        # A file that is opened before the mount learns of its eviction belongs to the old session.
        wait_until(lambda: any(int(each["session"]) > 1 for each in c.status()["sessions"]), 30,
                   "a new session")
        result = shell(c, "cp a b && sync b . && rm a")
        assert result.returncode == 0, result
        assert not resume(c)


def a_mount_that_slept_gets_its_open_files_back():
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c, \
            contextlib.closing(Program(c.mount)) as program:
        there = c.mounts[1]
        for name in ("grown", "mapped", "stored", "taken", "replaced", "renamed", "log"):
            (there / name).write_bytes(b"old" * 4096)
        (there / "many").mkdir()
        for number in range(1000):
            (there / "many" / str(number)).write_text(str(number))
        run("sync", there)
        program.do(
            "(grown := at('grown')), os.pread(grown, 1 << 20, 0)[:3]",
            "(mapped := mmap.mmap(at('mapped'), 0, prot=mmap.PROT_READ))[:3]",
            "(stored := mmap.mmap(at('stored', os.O_RDWR), 0))[:3]",
            "(taken := at('taken', os.O_RDWR)), (replaced := at('replaced'))",
            "(renamed := at('renamed', os.O_RDWR)), (log := at('log', os.O_WRONLY | os.O_APPEND))",
            "(made := at('made', os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_TRUNC))",
            "os.write(made, b'a' * 9000), os.fsync(made), (directory := at('many'))",
            "len(many := [at(f'many/{number}') for number in range(1000)])",
            "stored.write(b'own')")
        with silent_until_its_session_ends(c):
            for name in ("mapped", "taken"):
                with open(there / name, "r+b") as file:
                    file.write(b"new")
            for name in ("grown", "log"):
                with open(there / name, "ab") as file:
                    file.write(b"more")
            (there / "successor").write_bytes(b"new")
            (there / "successor").rename(there / "replaced")
            (there / "renamed").rename(there / "elsewhere")
            run("sync", there)
            program.begin("os.write(made, b'b'), os.fsync(made)")  # It meets the mount as it wakes.
        assert program.end() == "(1, None)"
        assert program.ask("os.pread(grown, 1 << 20, 0)[-7:]") == "b'oldmore'"
        wait_until(lambda: program.ask("mapped[:3]") == "b'new'", 20, "the mapping to follow")
        program.do("stored.flush()", "os.write(log, b'last'), os.fsync(log)",
                   "fcntl.flock(renamed, fcntl.LOCK_EX), os.ftruncate(renamed, 3)")
        assert program.ask("os.pwrite(taken, b'late', 0)") == "EIO"
        assert program.ask("os.ftruncate(taken, 0)") == "EIO"
        assert program.ask("os.pread(replaced, 3, 0)") in ("EIO", "ESTALE")
        assert program.ask("len(os.listdir(directory))") == "1000"
        assert program.ask("[int(os.read(file, 9)) for file in many] == [*range(1000)]") == "True"
        assert not resume(c)
        assert (there / "made").read_bytes() == b"a" * 9000 + b"b"
        assert (there / "stored").read_bytes() == b"own" + b"old" * 4095
        assert (there / "taken").read_bytes() == b"new" + b"old" * 4095
        assert (there / "log").read_bytes() == b"old" * 4096 + b"morelast"
        assert (there / "elsewhere").read_bytes() == b"old"


def a_running_mount_that_is_evicted_gets_no_file_back():
    with cluster(meta=1, chunkservers=1, copies=1) as c, \
            contextlib.closing(Program(c.mount)) as program:
        assert shell(c, "seq 9999 >a && sync a").returncode == 0
        program.do("(file := at('a', os.O_RDWR))")
        evict(c, c.mount)
        assert shell(c, "mkdir later").returncode == 0
        for call in ("os.pread(file, 1, 0)", "os.pwrite(file, b'x', 0)", "os.ftruncate(file, 0)"):
            assert program.ask(call) == "EIO", call


def start_holder(script, lock):
    holder = subprocess.Popen(
        ["sh", "-c", script, "-", lock], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        env={**os.environ, "JOB": JOB, "PYTHON": sys.executable, "IN_PYTHON": IN_PYTHON})
    assert holder.stdout.readline() == "locked\n", script
    return holder


def expect_holders_to_be_refused(c):
    # With a delegation, a change that begins before the mount knows of the loss may be queued.
    # The mount would then lose it and halt, and refuse the successor too.
    end_delegations(c.mount)
    for name in HOLDERS:
        assert shell(c, f"touch {name} {name}.counter && sync .").returncode == 0
    holders = {name: start_holder(script, c.mount / name) for name, script in HOLDERS.items()}
    # These two begin their change before the mount knows of the loss.
    early = ("command", "fcntl")
    with asleep(c):
        for name in early:
            print(file=holders[name].stdin, flush=True)
    # A successor on the same mount has a descriptor of the same file. If it opened the file before
    # the mount knows, that descriptor would be one of the lost session too (decision 0029).
    log = c.directory / "log/client1.log"
    wait_until(lambda: "session lost" in log.read_text(), 30, "the mount to learn of the loss")
    successor = shell(c, "flock shell sh -c 'echo new >shell.counter && sync shell.counter'")
    answers = {name: holder.communicate(None if name in early else "\n", timeout=60)[0].strip()
               for name, holder in holders.items()}
    assert answers == dict.fromkeys(HOLDERS, "refused"), answers
    assert successor.returncode == 0, successor
    assert shell(c, "cat *.counter").stdout == "new\n"
    for name, script in HOLDERS.items():
        assert start_holder(script, c.mount / name).communicate("\n", timeout=60)[0] == "changed\n"


def the_holder_of_a_lost_lock_changes_nothing():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        expect_holders_to_be_refused(c)


def a_queued_change_of_the_holder_never_reaches_the_cluster():
    """Its change races with the news of the loss. It is refused, or it is lost and reported."""
    with cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c:
        outcomes = []
        for number in range(6):
            assert shell(c, f"mkdir {number} && cd {number} && touch lock lock.counter && sync ."
                         ).returncode == 0
            holder = start_holder(HOLDERS["command"], c.mount / f"{number}/lock")
            with asleep(c):
                c.pause("meta", 1)  # The mount cannot ask what has become of its session.
                print(file=holder.stdin, flush=True)
            select.select([holder.stdout], [], [], 2)
            c.resume("meta", 1)
            outcome = holder.communicate(timeout=60)[0].strip()
            synced = shell(c, "sync .").returncode == 0
            halted = resume(c)
            assert outcome == "refused" or (halted and not synced), (outcome, halted, synced)
            assert (c.mounts[1] / f"{number}/lock.counter").read_text() == ""
            outcomes.append((outcome, halted))
        print(f"     answer of the holder, and whether the mount halted: {outcomes}")


def a_file_whose_size_was_still_queued_is_marked_incomplete():
    def has_stored(size):
        return any(path.read_bytes() == b"x" * size for path in c.chunk_files(1))

    with (cluster(meta=1, chunkservers=1, copies=1, mounts=2) as c,
          contextlib.closing(Program(c.mount)) as writer):
        (c.mount / "own").mkdir()
        writer.do("(file := at('own/file', os.O_WRONLY | os.O_CREAT))",
                  "os.write(file, b'x' * 100_000)", "os.fsync(file)")
        c.pause("meta", 1)
        writer.do("os.write(file, b'x' * 100_000)", "os.close(file)")
        wait_until(lambda: has_stored(200_000), 30, "the bytes to reach their chunk")
        with stopped(c.pid("client1")):
            c.kill("meta", 1)
            c.start("meta", 1)
            wait_until(lambda: c.cairn("session", "ls", check=False).returncode == 0, 30,
                       "a leader")
            evict(c, c.mount)
        wait_until(lambda: resume(c), 60, "the mount to halt")
        assert shell(c, "sync own").returncode == 1
        wait_until(lambda: "own/file" in run(binaries() / "cairn", "sync", "--list-incomplete",
                                             c.mounts[1], check=False).stdout, 30, "the mark")


def a_squashed_holder_is_refused_and_others_are_not():
    with cluster(meta=1, chunkservers=1, copies=1) as c:
        c.mount.chmod(0o777)
        point = c.root / "squashed"
        point.mkdir()
        c.cairn("mount", point, "-o", "root_squash")
        try:
            holder = start_holder(HOLDERS["command"], point / "lock")
            run("sync", point)
            evict(c, point)
            (point / "other").mkdir()
            assert holder.communicate("\n", timeout=60)[0] == "refused\n"
        finally:
            run(binaries() / "cairn", "umount", "--lazy", point)


if __name__ == "__main__":
    main(no_command_destroys_the_source_of_a_lost_copy, a_mount_that_lost_nothing_goes_on,
         a_mount_that_slept_gets_its_open_files_back,
         a_running_mount_that_is_evicted_gets_no_file_back,
         the_holder_of_a_lost_lock_changes_nothing, a_dead_mapping_shares_no_page_with_a_later_one,
         a_queued_change_of_the_holder_never_reaches_the_cluster,
         a_file_whose_size_was_still_queued_is_marked_incomplete,
         only_a_rewrite_keeps_a_file_that_has_lost_writes_from_its_mark,
         a_squashed_holder_is_refused_and_others_are_not)
