"""What a mount has accepted reaches the disks, or its loss is reported (decision 0028)."""

import contextlib
import errno
import fcntl
import json
import os
import signal
import socket
import subprocess
import sys
import time

from hand_made import mount_processes
from harness import binaries, cluster, freeze, is_running, kill_outright, main, run, wait_until
from http_pages import get, origins
from mounts.mount_kinds_test import point_of
from recovery.power_cut_test import booted_machine

CAIRN = binaries() / "cairn"
SMALL = {"meta": 1, "chunkservers": 1, "copies": 1}
DATA = os.urandom(100_000)


@contextlib.contextmanager
def extra_mount(c, options, *wrapper):
    """Yields the mount point and the process of a mount in the background."""
    point = point_of(c, "point")
    before = set(mount_processes(c.directory))
    run(*wrapper, CAIRN, "mount", "--dir", c.directory, ":/", point, "-o", options)
    [pid] = set(mount_processes(c.directory)) - before
    try:
        yield point, pid
    finally:
        with contextlib.suppress(ProcessLookupError):  # It may be exiting.
            if is_running(pid):
                kill_outright(pid)
        run("umount", "-l", point, check=False)


def is_mounted(point):
    return run("findmnt", "-n", "-M", point, check=False).returncode == 0


def loss_events(c):
    events = json.loads(c.cairn("events", "--json").stdout)
    return [event for event in events if event["code"] == "WRITES_LOST"]


def lost_paths(c):
    return {path for event in loss_events(c) for path in event["paths"]}


def error_of_writing(path):
    try:
        path.write_bytes(DATA)
    except OSError as error:
        return error.errno
    return 0


def moved_files_outlast_an_outage_and_umount_refuses_to_drop_them():
    with cluster(**SMALL) as c, extra_mount(c, "timeout=2s") as (point, _):
        c.wait_healthy()
        (point / "warm").write_bytes(DATA)
        run("sync", point / "warm")
        c.kill("chunk", 1)
        (point / "early").write_bytes(DATA)
        refused = run(CAIRN, "umount", point, check=False)
        assert refused.returncode == 5 and "--force" in refused.stderr, refused
        assert error_of_writing(point / "late") == errno.ETIMEDOUT
        c.start("chunk", 1)
        wait_until(lambda: run(CAIRN, "umount", point, check=False).returncode == 0, 60,
                   "the mount to store what it has kept")
        assert (c.mount / "early").read_bytes() == (c.mount / "late").read_bytes() == DATA
        assert not loss_events(c)


def a_reader_on_another_mount_does_not_cost_the_writer_its_session():
    """The leader shuts out a mount that has not answered a recall for 50 s."""
    with cluster(mounts=2, **SMALL) as c:
        c.wait_healthy()
        (c.mount / "warm").write_bytes(DATA)
        run("sync", c.mount / "warm")
        c.kill("chunk", 1)
        (c.mount / "file").write_bytes(DATA)
        began = time.monotonic()
        assert run("cat", c.mounts[1] / "file", check=False).returncode != 0
        assert time.monotonic() - began > 55
        c.start("chunk", 1)
        assert (c.mounts[1] / "file").read_bytes() == DATA


def a_signal_and_cairn_sync_write_mapped_pages():
    store = ("import mmap, os, sys\n"
             "pages = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 4096)\n"
             "pages[:4] = b'data'\n"
             "print(flush=True)\n"
             "sys.stdin.read()")
    with cluster(**SMALL) as c:
        for last_word in (signal.SIGTERM, signal.SIGKILL):
            with extra_mount(c, "rw") as (point, pid):
                name = last_word.name
                (point / name).write_bytes(DATA)
                with subprocess.Popen([sys.executable, "-c", store, point / name],
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
                    program.stdout.readline()
                    if last_word == signal.SIGKILL:
                        run(CAIRN, "sync", point)
                        kill_outright(pid)
                    else:
                        os.kill(pid, last_word)
                    wait_until(lambda: not is_running(pid), 60, "the mount to end")
            assert (c.mount / name).read_bytes() == b"data" + DATA[4:], name


def each_way_to_sync_a_tree_survives_a_power_cut():
    ways = {"directory": lambda point, pid: run("sync", point / "directory"),
            "verb": lambda point, pid: run(CAIRN, "sync", point),
            "umount": lambda point, pid: run(CAIRN, "umount", point),
            "plain": lambda point, pid: run("umount", "-i", point),
            "signal": lambda point, pid: os.kill(pid, signal.SIGTERM)}
    with booted_machine() as machine:
        c = machine.cluster
        for name, way in ways.items():
            with extra_mount(c, "rw") as (point, pid):
                (point / name / "sub").mkdir(parents=True)
                for number in range(20):
                    (point / name / "sub" / str(number)).write_bytes(DATA)
                (point / name / "sub" / "removed").write_bytes(DATA)
                (c.mount / name / "sub" / "removed").unlink()
                way(point, pid)
                if name in ("plain", "signal"):
                    wait_until(lambda: not is_running(pid), 60, "the mount to end")
            machine.cut_power([])
            machine.boot()
            whole = [path.read_bytes() == DATA for path in (c.mount / name / "sub").iterdir()]
            assert whole == [True] * 20, (name, whole)


def a_forced_unmount_reports_its_loss_to_syslog_events_and_health():
    own_dev = ('mkdir "$1/own"; mount -t tmpfs none "$1/own"; cp -a /dev/null /dev/fuse '
               '/dev/urandom "$1/own"; ln -s "$1/log" "$1/own/log"; mount --bind "$1/own" /dev')
    with cluster(**SMALL) as c, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as syslog:
        syslog.bind(str(c.root / "log"))
        syslog.settimeout(10)
        c.wait_healthy()
        run("sh", "-ec", own_dev, "sh", c.root)  # Only this mount namespace sees that.
        try:
            with extra_mount(c, "timeout=2s,log_level=error") as (point, pid):
                (point / "warm").write_bytes(DATA)
                run("sync", point / "warm")
                c.kill("chunk", 1)
                (point / "secret\x1b").write_bytes(DATA)
                forced = run(CAIRN, "umount", "--force", point, check=False)
                assert forced.returncode == 1 and "lost" in forced.stderr, forced
                assert not is_mounted(point) and not is_running(pid)
        finally:
            run("umount", "-l", "/dev", c.root / "own")
        assert b'file has lost writes path="/secret?"' in syslog.recv(4096)
        assert lost_paths(c) == {"/secret?"}
        assert "/secret?" in c.cairn("events").stdout
        assert "WRITES_LOST" in c.health_codes()
        assert "(/secret?)" in json.dumps(c.health())  # The administrator's certificate shows it.
        events, overview = (get(f"{origins(c)['meta1']}/api/v1/{page}")[1]
                            for page in ("events", "overview"))
        public = events + json.dumps(json.loads(overview)["health"])
        assert public.count("WRITES_LOST") == 2 and "secret" not in public + overview, public


def what_a_lost_session_drops_is_reported_later_and_fails_sync_and_umount():
    with cluster(**SMALL) as c, extra_mount(c, "rw") as (point, pid):
        c.wait_healthy()
        os.chmod(c.root, 0o755)
        (point / "d").mkdir()
        (point / "d" / "warm").write_bytes(DATA)
        run("sync", point / "d")
        c.kill("chunk", 1)
        (point / "d" / "kept").write_bytes(DATA)
        for number in range(5):  # The mount gets the directory's delegation meanwhile.
            (point / "d" / str(number)).touch()
        freeze(c.pid("meta1"))
        (point / "d" / "queued").mkdir()
        freeze(pid)
        c.kill("meta", 1)
        c.start("meta", 1)
        c.leader(seconds=60)
        [session] = [each["session"] for each in c.status()["sessions"]
                     if each["mount_point"] == str(point)]
        c.cairn("session", "evict", session)
        c.start("chunk", 1)
        os.kill(pid, signal.SIGCONT)
        wait_until(lambda: {"/d/kept", "/d/queued"} <= lost_paths(c), 60, "events with the paths")
        as_nobody = ("import os, sys; os.setuid(65534); "
                     "print(os.getxattr(sys.argv[1], 'system.cairn.sync'))")
        told = run(sys.executable, "-c", as_nobody, point).stdout
        assert "session" in told and "kept" not in told, told
        failed = run(CAIRN, "sync", point / "d", check=False)
        assert failed.returncode == 1 and "/d/kept" in failed.stderr, failed
        halted = run(CAIRN, "sync", point / "d", check=False)
        assert halted.returncode == 1 and "cairn resume" in halted.stderr, halted
        run(CAIRN, "resume", point)
        run(CAIRN, "sync", point / "d")
        with open(point / "d" / "warm", "rb"):
            busy = run(CAIRN, "umount", point, check=False)
        assert busy.returncode != 0 and is_mounted(point), busy
        unmounted = run(CAIRN, "umount", point, check=False)
        assert unmounted.returncode == 1 and "/d/kept" in unmounted.stderr, unmounted
        assert not is_mounted(point)


def a_subdirectory_mount_exits_cleanly_once_sync_has_reported_its_loss():
    with cluster(**SMALL) as c:
        c.wait_healthy()
        (c.mount / "project").mkdir()
        point = point_of(c, "point")
        with subprocess.Popen([CAIRN, "mount", "-f", "--dir", c.directory, ":/project", point],
                              stderr=subprocess.DEVNULL) as mount:
            try:
                wait_until(lambda: is_mounted(point), 30, "the mount")
                (point / "warm").write_bytes(DATA)
                run("sync", point)
                c.kill("chunk", 1)
                (point / "kept").write_bytes(DATA)
                [session] = [each["session"] for each in c.status()["sessions"]
                             if each["mount_point"] == str(point)]
                c.cairn("session", "evict", session)
                wait_until(lambda: "/project/kept" in lost_paths(c), 60, "the event")
                c.start("chunk", 1)
                run(CAIRN, "resume", point)
                failed = run(CAIRN, "sync", point, check=False)
                assert failed.returncode == 1 and "/project/kept" in failed.stderr, failed
                run(CAIRN, "umount", point)
                assert mount.wait(timeout=60) == 0
            finally:
                mount.kill()
                run("umount", "-l", point, check=False)


def root_syncs_a_mount_that_is_closed_to_it_before_it_unmounts():
    owner = ("setpriv", "--regid=1000", "--clear-groups")  # The kernel compares the group too.
    with cluster(**SMALL) as c, extra_mount(c, "timeout=2s,no_allow_other", *owner) as (point, _):
        c.wait_healthy()
        assert error_of_writing(point / "file") == errno.EACCES
        (c.root / "source").write_bytes(DATA)
        run(*owner, "cp", c.root / "source", point / "warm")
        run(*owner, "sync", point / "warm")
        c.kill("chunk", 1)
        run(*owner, "cp", c.root / "source", point / "file", check=False)
        refused = run(CAIRN, "umount", point, check=False)
        assert refused.returncode == 5 and "--force" in refused.stderr, refused
        c.start("chunk", 1)
        wait_until(lambda: run(CAIRN, "umount", point, check=False).returncode == 0, 60,
                   "the mount to store what it has kept")
        assert (c.mount / "file").read_bytes() == DATA


def squashing_lets_no_other_user_resume_a_mount():
    resume = ("import fcntl, os, sys; root = os.open(sys.argv[1], os.O_RDONLY); os.setuid(1000); "
              "fcntl.ioctl(root, 0xCA48)")
    with cluster(**SMALL) as c, extra_mount(c, "all_squash") as (point, _):
        refused = run(sys.executable, "-c", resume, point, check=False)
        assert f"[Errno {errno.EPERM}]" in refused.stderr, refused
        run(CAIRN, "resume", point)


def a_dead_mount_is_unmounted_with_a_warning():
    with cluster(**SMALL) as c, extra_mount(c, "rw") as (point, pid):
        kill_outright(pid)
        wait_until(lambda: not is_running(pid), 10, "the mount process to die")
        assert "cannot query the mount" in run(CAIRN, "umount", point).stderr
        assert not is_mounted(point)


def a_mount_with_the_client_id_of_a_crashed_one_does_not_resume_its_session():
    options = "client_id=" + "x" * 256
    with cluster(**SMALL) as c:
        with extra_mount(c, options) as (point, pid):
            file = os.open(point / "file", os.O_WRONLY | os.O_CREAT)
            fcntl.flock(file, fcntl.LOCK_EX)
            os.fsync(file)
            os.write(file, DATA)
            kill_outright(pid)
            wait_until(lambda: not is_running(pid), 10, "the mount process to die")
            with contextlib.suppress(OSError):
                os.close(file)
        point.rmdir()
        with extra_mount(c, options) as (point, _):
            wait_until(lambda: "SESSION_SHUT_OUT" in c.cairn("events").stdout, 60,
                       "the crashed mount's session to end")
            run("flock", "--timeout", 30, point / "file", "true")
            (point / "new").write_bytes(DATA)
            assert (c.mount / "new").read_bytes() == DATA


def a_mount_without_writes_goes_at_once_although_no_server_answers():
    with cluster(**SMALL) as c, extra_mount(c, "rw") as (point, _):
        (point / "file").write_bytes(DATA)
        run("sync", point)
        c.kill_all_servers()
        run(CAIRN, "umount", point, timeout=30)


def a_signal_ends_a_mount_in_time_although_a_call_goes_on_waiting():
    with cluster(**SMALL) as c, extra_mount(c, "timeout=60m") as (point, pid):
        c.wait_healthy()
        (point / "warm").write_bytes(DATA)
        run("sync", point)
        c.kill("chunk", 1)
        (point / "file").write_bytes(DATA)
        with subprocess.Popen(["sync", point / "file"], stderr=subprocess.DEVNULL) as waiting:
            with contextlib.suppress(subprocess.TimeoutExpired):
                raise AssertionError(f"sync returned {waiting.wait(timeout=2)} without a server")
            os.kill(pid, signal.SIGTERM)
            wait_until(lambda: not is_running(pid), 85, "the mount to end")
            assert waiting.wait(timeout=10) != 0
        wait_until(lambda: not is_mounted(point), 10, "the dead mount to go")
        assert lost_paths(c) == {"/file"}


if __name__ == "__main__":
    if not os.environ.get("CAIRN_OWN_MOUNTS"):
        os.environ["CAIRN_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, *sys.argv])
    main(moved_files_outlast_an_outage_and_umount_refuses_to_drop_them,
         a_reader_on_another_mount_does_not_cost_the_writer_its_session,
         a_signal_and_cairn_sync_write_mapped_pages,
         each_way_to_sync_a_tree_survives_a_power_cut,
         a_forced_unmount_reports_its_loss_to_syslog_events_and_health,
         what_a_lost_session_drops_is_reported_later_and_fails_sync_and_umount,
         a_subdirectory_mount_exits_cleanly_once_sync_has_reported_its_loss,
         root_syncs_a_mount_that_is_closed_to_it_before_it_unmounts,
         squashing_lets_no_other_user_resume_a_mount,
         a_dead_mount_is_unmounted_with_a_warning,
         a_mount_with_the_client_id_of_a_crashed_one_does_not_resume_its_session,
         a_mount_without_writes_goes_at_once_although_no_server_answers,
         a_signal_ends_a_mount_in_time_although_a_call_goes_on_waiting)
