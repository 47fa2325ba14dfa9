"""The kernel caches the names of files and directories, and never uses a stale one (rule L3)."""

import contextlib
import multiprocessing
import os
import pathlib
import resource
import signal
import stat
import subprocess
import time

from hand_made import mount_processes
from harness import binaries, cluster, kill_outright, main, run, scaled, stopped, wait_until
from http_pages import free_port, metrics, total

SMALL = {"meta": 1, "chunkservers": 1, "copies": 1}
USER = 54321
REQUESTS = "cairn_mount_request_duration_seconds_count"
DIRECTORIES = 250  # By its next turn, each has been unchanged for long enough to be cached again.
FORK = multiprocessing.get_context("fork")


@contextlib.contextmanager
def as_user(uid):
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)


def stat_needs_no_request(path):
    """A request to the mount would take this thread off its CPU."""
    before = resource.getrusage(resource.RUSAGE_THREAD)
    os.lstat(path)
    after = resource.getrusage(resource.RUSAGE_THREAD)
    return (before.ru_nvcsw, before.ru_nivcsw) == (after.ru_nvcsw, after.ru_nivcsw)


def cache(path):
    wait_until(lambda: any(stat_needs_no_request(path) for _ in range(5)), 20,
               f"the kernel to cache {path}")
    return path


def make_file(path):
    path.parent.mkdir(exist_ok=True)
    os.mknod(path, 0o644)
    return path


def a_new_file_needs_no_request_for_its_attributes():
    with cluster(**SMALL) as c:
        place, port = c.root / "measured", free_port()
        place.mkdir()
        c.cairn("mount", place, "-o", f"metrics={port}")
        c.mounts.append(place)

        def count_getattrs(directory, create):
            def so_far():
                return total(metrics(f"http://127.0.0.1:{port}"),
                             REQUESTS + '{operation="getattr"}')
            directory.mkdir()
            before = so_far()
            for number in range(500):
                create(directory / str(number))
            return so_far() - before

        # Linux 6.1 asks for the directory's attributes after each change in it.
        of_directory = count_getattrs(place / "nodes", os.mknod)
        getattrs = count_getattrs(place / "own",
                                  lambda path: os.close(os.open(path, os.O_WRONLY | os.O_CREAT)))
        print(f"{getattrs:.0f} GETATTR for 500 creates, and {of_directory:.0f} for 500 mknod")
        assert getattrs < 100 + (of_directory if os.uname().release.startswith("6.1.") else 0)


def a_repeated_stat_needs_no_request():
    with cluster(**SMALL) as c:
        c.root.chmod(0o755)
        place, port = c.root / "measured", free_port()
        place.mkdir()
        c.cairn("mount", place, "-o", f"metrics={port}")
        c.mounts.append(place)

        def requests_per_stat(uid, paths):
            """Returns all requests, and those that are for ACLs."""
            before = metrics(f"http://127.0.0.1:{port}")
            with as_user(uid):
                for path in paths * 100:
                    os.stat(path)
            after = metrics(f"http://127.0.0.1:{port}")
            assert total(before, REQUESTS) > 0
            return [(total(after, series) - total(before, series)) / (100 * len(paths))
                    for series in (REQUESTS, REQUESTS + '{operation="getxattr"}')]

        home = place / "home"
        home.mkdir()
        for uid in (0, USER):
            with contextlib.chdir(home):
                paths = [make_file(pathlib.Path(f"for{uid}/{number}")) for number in range(100)]
                with as_user(uid):
                    cache(paths[-1])
                relative, _ = requests_per_stat(uid, paths)
            absolute, acls = requests_per_stat(uid, [home / path for path in paths])
            print(f"user {uid}: {relative:.3f} requests per stat, {absolute:.3f} by absolute path")
            # Linux 7.3 never caches the ACL of a FUSE mount's root, which only its owner skips.
            root_acls = min(acls, 1) if uid != place.stat().st_uid else 0
            assert relative < 0.1 and absolute - root_acls < 0.1


def name_before(rename):
    return f"d{rename % DIRECTORIES}/{rename // DIRECTORIES}"


def read_along(top, finished, stale):
    """Looks at the name that is being renamed, and checks the last one that is gone."""
    while True:
        rename = finished.value
        os.path.lexists(top / name_before(rename))
        if rename > 0 and os.path.lexists(top / name_before(rename - 1)):
            stale.value += 1
        time.sleep(0.0005)


def no_name_is_stale_after_a_rename_by_another_mount():
    renames = scaled(750, 100_000, "CAIRN_RENAMES")
    with cluster(mounts=2, **SMALL) as c:
        here, there = c.mounts
        for number in range(DIRECTORIES):
            path = there / name_before(number)
            make_file(path) if number % 4 else path.mkdir(parents=True)
        finished, stale = FORK.RawValue("q"), FORK.RawValue("q")
        reader = FORK.Process(target=read_along, args=(here, finished, stale))
        reader.start()
        try:
            for rename in range(renames):
                old, new = name_before(rename), name_before(rename + DIRECTORIES)
                inode = cache(here / old).stat().st_ino
                with stopped(reader.pid) if rename % 3 == 0 else contextlib.nullcontext():
                    os.rename(there / old, there / new)
                    finished.value = rename + 1
                    assert not os.path.lexists(here / old), f"{old} after {rename} renames"
                assert (here / new).stat().st_ino == inode
            assert reader.is_alive() and stale.value == 0
        finally:
            reader.kill()
            reader.join()
        print(f"{renames} renames of cached names")


def threads_of(pid):
    """Returns "NAME STATE" for each thread that has not ended."""
    threads = []
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                threads.append(" ".join((task / "stat").read_text().split()[1:3]))
    return [thread for thread in threads if not thread.endswith("Z")]


def is_waiting_for_mount(process):
    return any(thread.endswith("S") for thread in threads_of(process.pid))


def a_stopped_mount_shows_no_stale_name():
    with cluster(mounts=2, **SMALL) as c:
        here, there = c.mounts
        make_file(there / "d/old")
        (mount,) = mount_processes(here)
        cache(here / "d/old")
        with stopped(mount):
            os.rename(there / "d/old", there / "d/new")
            reader = subprocess.Popen(["test", "-e", here / "d/old"])
            wait_until(lambda: reader.poll() is not None or is_waiting_for_mount(reader), 20,
                       "the reader to use the name")
        assert reader.wait(60) == 1


def a_new_leader_leaves_no_stale_name():
    with cluster(mounts=2, **SMALL | {"meta": 3}) as c:
        here, there = c.mounts
        make_file(there / "d/old")
        leader = c.pid(f"meta{c.leader()}")
        cache(here / "d/old")
        os.kill(leader, signal.SIGKILL)
        os.rename(there / "d/old", there / "d/new")
        assert not (here / "d/old").exists()
        cache(here / "d/new")


def changed_permissions_apply_at_once():
    with cluster(mounts=2, **SMALL) as c:
        c.root.chmod(0o755)
        here, there = (mount / "d/file" for mount in c.mounts)
        make_file(there)
        cache(here)
        os.chown(there, USER, USER)
        with as_user(USER):
            here.chmod(0o600)  # The kernel checks the owner without a getattr.
            assert stat.S_IMODE(here.stat().st_mode) == 0o600
        cache(here)
        there.parent.chmod(0o700)
        with as_user(USER):
            assert not os.path.lexists(here)


def a_name_that_this_mount_has_moved_is_revoked_too():
    with cluster(mounts=2, **SMALL) as c:
        here, there = c.mounts
        (there / "to").mkdir()
        make_file(there / "from/old")
        cache(here / "from/old").rename(here / "to/old")
        os.rename(there / "to/old", there / "to/new")
        assert not (here / "to/old").exists()


def commands_on_the_same_mount_leave_no_stale_name():
    def cairn(*words):
        return run(binaries() / "cairn", *words, cwd=top)

    with cluster(**SMALL) as c:
        top = c.mount / "d"
        cache(make_file(top / "old"))
        cairn("txn", "--rename", "old", "new")
        assert not (top / "old").exists()

        cairn("txn", "--symlink", "first", "link")
        cache(top / "link")
        cairn("txn", "--symlink", "second", "link")
        assert os.readlink(top / "link") == "second"

        cairn("snapshot", "create", top, "saved")
        cache(make_file(top / "later"))
        cairn("snapshot", "restore", top, "saved", "--replace")
        assert not (top / "later").exists()
        cache(top / ".snapshots/saved/new")
        cairn("snapshot", "rm", top, "saved")
        assert not (top / ".snapshots/saved/new").exists()

        cairn("queue", "create", "jobs")
        cairn("queue", "put", "jobs", "--name", "job", "text")
        (job,) = top.glob("jobs/job*")
        cache(job)
        cairn("queue", "work", "jobs", "--once", "--", "true")
        assert not job.exists()

        cache(top / "new")
        cairn("put", "new", "--renew", "--ttl", "1s")
        wait_until(lambda: not os.path.lexists(top / "new") or "new" not in os.listdir(top), 30,
                   "the file to expire", backs_off=False)
        assert not (top / "new").exists()


@contextlib.contextmanager
def blocked_expiry():
    """Another mount gives a cached file to USER, while a chmod holds its directory's lock and waits
    for a third, stopped mount. Yields the file, the pid of its mount, and the chmod."""
    with cluster(mounts=3, **SMALL) as c:
        c.root.chmod(0o755)
        here, there, silent = (mount / "d" for mount in c.mounts)
        (mount,), (blocker,) = mount_processes(here.parent), mount_processes(silent.parent)
        make_file(there / "file")
        make_file(there / "other")
        cache(silent / "other")
        cache(here / "other")
        with open(there / "file") as file, stopped(blocker):
            cache(here / "file")
            holder = subprocess.Popen(["chmod", "-f", "775", here])
            wait_until(lambda: is_waiting_for_mount(holder), 20, "the chmod to wait")
            os.fchown(file.fileno(), USER, USER)
            wait_until(lambda: "(fuse-expire) D" in threads_of(mount), 20, "a blocked expiry")
            yield here / "file", mount, holder
        holder.wait(20)


def a_revoked_name_is_not_used_while_its_expiry_is_blocked():
    with blocked_expiry() as (path, _, _), as_user(USER):
        path.chmod(0o600)


def a_killed_mount_exits_although_an_expiry_is_blocked():
    with blocked_expiry() as (path, mount, holder):
        kill_outright(mount)
        try:
            wait_until(lambda: not threads_of(mount), 20, "the mount to exit")
        finally:
            run("umount", "--force", "--no-canonicalize", path.parents[1], check=False)
        assert holder.wait(20) == 1


if __name__ == "__main__":
    main(a_repeated_stat_needs_no_request, a_new_file_needs_no_request_for_its_attributes,
         no_name_is_stale_after_a_rename_by_another_mount,
         a_stopped_mount_shows_no_stale_name,
         a_new_leader_leaves_no_stale_name,
         changed_permissions_apply_at_once,
         a_name_that_this_mount_has_moved_is_revoked_too,
         commands_on_the_same_mount_leave_no_stale_name,
         a_revoked_name_is_not_used_while_its_expiry_is_blocked,
         a_killed_mount_exits_although_an_expiry_is_blocked)
