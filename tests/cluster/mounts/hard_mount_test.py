"""With -o hard, calls wait through any outage and their processes stay killable (decision 0056)."""

import contextlib
import os
import select
import signal
import subprocess
import sys

from hand_made import hand_made_cluster
from harness import cluster, is_running, kill_outright, main, run, wait_until
from hosts import Hosts
from mounts.accepted_writes_test import extra_mount, is_mounted, loss_events, lost_paths

SHAPE = {"meta": 1, "chunkservers": 1, "copies": 1}
HARD = "hard,timeout=2,no_local_reads,sync=all"
PAST_TIMEOUT = 8  # seconds; a soft mount would have failed every call
PAST_SESSION = 40
OLD, NEW = b"o" * 100_000, b"n" * 200_000

CALLER = """
import fcntl, os, signal, sys, threading
path = sys.argv[1]
OLD, NEW = b"o" * 100_000, b"n" * 200_000
fd = os.open(path, os.O_RDWR)
exec(sys.argv[2])
print(flush=True)
input()
exec(sys.argv[3])
print("done", flush=True)
"""
DATA_CALLS = {
    "read": "assert os.read(fd, len(NEW)) == OLD",
    "write": "os.pwritev(fd, [NEW], 0, os.RWF_SYNC)",
    "fsync": "os.write(fd, NEW); os.fsync(fd)",
    "close": "os.write(fd, NEW); os.close(fd)",
    "truncate": "os.write(fd, NEW + OLD); os.ftruncate(fd, len(NEW))",
    "set-id": "os.write(fd, NEW); os.fchmod(fd, 0o4755)",
    "copy": "assert os.copy_file_range(fd, fd, 8192, 0, 1 << 20) == 8192",
}
METADATA_CALLS = {
    "mkdir": "os.mkdir(path + '.new')",
    "rename": "os.rename(path, path + '.new')",
    "chmod": "os.fchmod(fd, 0o600)",
    "list": "assert os.listdir(os.path.dirname(path)) == ['file']",
    "flock": "fcntl.flock(fd, fcntl.LOCK_EX)",
    "lockf": "fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)",
}
ALL_CALLS = DATA_CALLS | METADATA_CALLS


class Callers(contextlib.ExitStack):
    """One process for each call, with a file in a directory of its own, ready to make the call."""

    def __init__(self, c, point, calls, prepare=""):
        super().__init__()
        self.other_mount, self.processes = c.mount, {}
        for name, call in calls.items():
            (c.mount / name).mkdir(exist_ok=True)
            (c.mount / name / "file").write_bytes(OLD)
            process = subprocess.Popen(
                [sys.executable, "-Sc", CALLER, point / name / "file", prepare, call], text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            self.callback(process.kill)
            assert process.stdout.readline() == "\n"
            self.processes[name] = process

    def start(self):
        for process in self.processes.values():
            print(file=process.stdin, flush=True)

    def assert_waiting(self, seconds):
        names = {process.stdout: name for name, process in self.processes.items()}
        ended = select.select(names, [], [], seconds)[0]
        assert not ended, {names[output]: os.read(output.fileno(), 4096) for output in ended}

    def outputs(self):
        return {name: each.communicate(timeout=90)[0] for name, each in self.processes.items()}

    def assert_success(self):
        outputs = self.outputs()
        assert set(outputs.values()) == {"done\n"}, outputs
        for name in {"write", "fsync", "close", "truncate"} & set(outputs):
            assert (self.other_mount / name / "file").read_bytes() == NEW, name

    def kill(self):
        for process in self.processes.values():
            process.kill()
        for process in self.processes.values():
            process.wait(30)


def threads_of(pid):
    return len(os.listdir(f"/proc/{pid}/task"))


def wait_through(calls, kinds, seconds):
    with cluster(**SHAPE) as c, extra_mount(c, HARD) as (point, _), \
            Callers(c, point, calls) as callers, \
            Callers(c, point, {f"killed {name}": call for name, call in calls.items()}) as killed:
        for kind in kinds:
            c.kill(kind, 1)
        callers.start()
        killed.start()
        callers.assert_waiting(seconds)
        killed.kill()
        for kind in kinds:
            c.start(kind, 1)
        callers.assert_success()
        assert not loss_events(c)


def calls_wait_for_all_servers_and_can_be_killed():
    wait_through(ALL_CALLS, ["meta", "chunk"], PAST_TIMEOUT)


def calls_wait_for_chunkservers_and_can_be_killed():
    wait_through(DATA_CALLS, ["chunk"], PAST_SESSION)


def calls_wait_for_metaservers_beyond_the_session_timeout():
    wait_through(METADATA_CALLS | {"fsync": DATA_CALLS["fsync"]}, ["meta"], PAST_SESSION)


@contextlib.contextmanager
def mount_on_its_own_host(options=HARD):
    with Hosts(1, mounts=2) as hosts, hand_made_cluster(network=hosts, metaservers=1) as c, \
            extra_mount(c, options, *hosts.enter("mount2")) as (point, _):
        yield c, point


def a_partition_beyond_the_session_timeout_loses_nothing():
    lock_and_write = "fcntl.lockf(fd, fcntl.LOCK_EX); os.pwrite(fd, OLD, 0)"
    with mount_on_its_own_host() as (c, point), \
            Callers(c, point, ALL_CALLS) as callers, \
            Callers(c, point, {"leased": DATA_CALLS["fsync"]}, lock_and_write) as writer:
        c.network.cut("mount2")
        callers.start()
        writer.start()
        callers.assert_waiting(PAST_SESSION)
        c.network.heal()
        callers.assert_success()
        writer.assert_success()
        assert (c.mount / "leased/file").read_bytes() == NEW
        assert not loss_events(c)


def calls_that_wait_through_a_partition_see_the_size_from_another_mount():
    sizes = {"shrunk": 5000, "emptied": 0, "grown": 300_000}
    asks = {"seek": "os.lseek(fd, 0, os.SEEK_END)", "read": "len(os.pread(fd, 1 << 20, 0))"}
    calls = {f"{change} {name} {copy}": f"size = {ask}; assert size == {size}, size"
             for change, size in sizes.items() for name, ask in asks.items() for copy in range(3)}
    cache_pages = "fd = os.open(path, os.O_RDONLY); assert os.read(fd, len(NEW)) == OLD"
    with mount_on_its_own_host() as (c, point), Callers(c, point, calls, cache_pages) as callers:
        c.network.cut("mount2")
        for name in calls:
            os.truncate(c.mount / name / "file", sizes[name.split()[0]])
        callers.start()
        callers.assert_waiting(1)
        c.network.heal()
        callers.assert_success()


def a_partitioned_mount_loses_a_lock_that_another_one_tries_to_take():
    with mount_on_its_own_host() as (c, point), \
            Callers(c, point, {"holder": ""}, METADATA_CALLS["lockf"]):
        c.network.cut("mount2")
        take = f"import fcntl, sys; fd = open(sys.argv[1], 'r+'); {METADATA_CALLS['lockf']}"
        command = [sys.executable, "-Sc", take, c.mount / "holder/file"]
        assert run(*command, check=False).returncode != 0
        wait_until(lambda: run(*command, check=False).returncode == 0, 90, "the lock to pass on")
        c.network.heal()


def the_session_of_a_crashed_mount_ends_once_it_is_mounted_again():
    def sessions():
        return c.cairn("session", "ls").stdout.count(str(point))

    with cluster(**SHAPE) as c:
        with extra_mount(c, HARD) as (point, pid):
            kill_outright(pid)
        with extra_mount(c, HARD):
            assert sessions() == 2
            wait_until(lambda: sessions() == 1, 90, "the old session to end")


def a_handled_signal_ends_the_wait_for_a_lock_during_an_outage():
    call = ("signal.signal(signal.SIGALRM, lambda *_: sys.exit('interrupted')); signal.alarm(1); "
            + METADATA_CALLS["flock"])
    with cluster(**SHAPE) as c, extra_mount(c, HARD) as (point, _), \
            Callers(c, point, {"flock": call}) as caller:
        c.kill("meta", 1)
        caller.start()
        output = caller.processes["flock"].stdout
        assert select.select([output], [], [], 60)[0] and output.readline() == "interrupted\n"
        c.start("meta", 1)
        run("flock", "-w", "60", c.mount / "flock/file", "true")


def queued_changes_and_buffered_writes_survive_a_partition():
    create = "for i in range({}): open(f'{{path}}{{i}}', 'wb').write(NEW[:i * 200])"
    rest = create.format("50, 100") + "\nos.fsync(os.open(os.path.dirname(path), os.O_RDONLY))"
    with mount_on_its_own_host("hard,timeout=2") as (c, point), \
            Callers(c, point, {"tree": rest}, create.format("50")) as copy:
        c.network.cut("mount2")
        copy.start()
        copy.assert_waiting(PAST_SESSION)
        c.network.heal()
        copy.assert_success()
        for i in range(100):
            assert (c.mount / f"tree/file{i}").read_bytes() == NEW[:i * 200], i
        assert not loss_events(c)


def a_partitioned_writer_that_blocks_another_mount_is_fenced_and_reports_its_loss():
    read_only = "os.close(fd); fd = os.open(path, os.O_RDONLY)"
    with mount_on_its_own_host() as (c, point), \
            Callers(c, point, {"read": DATA_CALLS["read"]}, read_only) as reader, \
            Callers(c, point, {"leased": DATA_CALLS["fsync"]}, "os.pwrite(fd, OLD, 0)") as writer:
        c.network.cut("mount2")
        reader.start()
        writer.start()
        assert (c.mount / "leased/file").read_bytes() == OLD
        c.network.heal()
        assert "Input/output error" in writer.outputs()["leased"]
        reader.assert_success()
        wait_until(lambda: "/leased/file" in lost_paths(c), 60, "the loss to be reported")


def callers_can_be_killed_after_a_crash_during_an_outage():
    with cluster(**SHAPE) as c, extra_mount(c, HARD) as (point, pid), \
            Callers(c, point, {"list": METADATA_CALLS["list"]}) as callers:
        c.kill("meta", 1)
        os.kill(pid, signal.SIGKILL)
        callers.start()
        callers.assert_waiting(2)
        callers.processes["list"].kill()
        callers.processes["list"].wait(90)


def thousands_of_callers_can_be_killed_and_their_calls_are_not_retried():
    count = 4200  # more than a soft mount has threads
    crowd = (f"for i in range({count}):\n"
             "    threading.Thread(target=os.stat, args=(f'{path}{i}',)).start()")
    with cluster(**SHAPE) as c, extra_mount(c, HARD) as (point, pid), \
            Callers(c, point, {"crowd": crowd}) as many, \
            Callers(c, point, {"late": "os.ftruncate(fd, 0)"}) as late:
        c.kill("meta", 1)
        many.start()
        wait_until(lambda: threads_of(pid) > count, 180, "all calls to wait")
        late.start()
        late.assert_waiting(2)
        late.kill()
        many.kill()
        wait_until(lambda: threads_of(pid) < 200, 60, "the threads to be freed")
        c.start("meta", 1)
        assert (point / "late/file").read_bytes() == OLD


def a_forced_unmount_fails_the_calls_and_ends_the_mount():
    with cluster(**SHAPE) as c, extra_mount(c, HARD) as (point, pid), \
            Callers(c, point, DATA_CALLS) as data, Callers(c, point, METADATA_CALLS) as metadata:
        for kind, callers in (("chunk", data), ("meta", metadata)):
            c.kill(kind, 1)
            callers.start()
            callers.assert_waiting(2)
        run("umount", "-f", point, check=False, timeout=30)  # Open files keep the mount point busy.
        outputs = data.outputs() | metadata.outputs()
        assert all("Errno" in output for output in outputs.values()), outputs
        wait_until(lambda: not is_running(pid), 30, "the mount's process to end")
        if is_mounted(point):
            run("umount", "-f", point, timeout=30)


if __name__ == "__main__":
    main(calls_wait_for_all_servers_and_can_be_killed,
         calls_wait_for_chunkservers_and_can_be_killed,
         calls_wait_for_metaservers_beyond_the_session_timeout,
         a_partition_beyond_the_session_timeout_loses_nothing,
         calls_that_wait_through_a_partition_see_the_size_from_another_mount,
         a_partitioned_mount_loses_a_lock_that_another_one_tries_to_take,
         the_session_of_a_crashed_mount_ends_once_it_is_mounted_again,
         a_handled_signal_ends_the_wait_for_a_lock_during_an_outage,
         queued_changes_and_buffered_writes_survive_a_partition,
         a_partitioned_writer_that_blocks_another_mount_is_fenced_and_reports_its_loss,
         callers_can_be_killed_after_a_crash_during_an_outage,
         thousands_of_callers_can_be_killed_and_their_calls_are_not_retried,
         a_forced_unmount_fails_the_calls_and_ends_the_mount)
