"""No synced append is lost if its mount ends before it has committed the size (rule L5)."""

import contextlib
import functools
import itertools
import json
import os
import re
import subprocess
import sys

from hand_made import hand_made_cluster, mount_processes
from harness import binaries, cluster, is_running, kill_outright, main, run, wait_until
from mounts.lost_session_test import asleep, evict, silent_until_its_session_ends
from recovery.backup_test import log_of, mount_again
from recovery.rebuild_test import kill_metaservers, place, rebuild, start_empty
from replication.repair_test import server_id

# A separate process holds the files, because each child of the test would flush them.
WRITER = """
import os, sys
files = [os.open(path, os.O_WRONLY | os.O_CREAT) for path in sys.argv[1:]]
for line in sys.stdin:
    for file in files:
        os.write(file, bytes.fromhex(line))
        os.fsync(file)
    print(*(os.fstat(file).st_mtime_ns for file in files), flush=True)
"""


class Logs:
    def __init__(self, directory, count=1):
        directory.mkdir()
        self.names = [f"{directory.name}/{number}" for number in range(count)]
        self.contents = b""
        self._writer = subprocess.Popen(
            [sys.executable, "-c", WRITER, *(directory.parent / name for name in self.names)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.append(5000)

    def append(self, *sizes):
        for size in sizes:
            data = os.urandom(size - 1) + b"\0"
            print(data.hex(), file=self._writer.stdin, flush=True)
            self.times = [int(word) for word in self._writer.stdout.readline().split()]
            assert self.times, "an append has failed"
            self.contents += data

    def check(self, mount):
        for name, time in zip(self.names, self.times):
            status = (mount / name).stat()
            assert (status.st_size, status.st_mtime_ns) == (len(self.contents), time), name
            assert (mount / name).read_bytes() == self.contents, name

    def close(self):
        self._writer.communicate(timeout=120)


def recoveries(c):
    return sum(log.read_text().count("synced appends recovered")
               for log in (c.directory / "log").glob("meta*.log"))


def cairn(*words):
    return run(binaries() / "cairn", *words).stdout


def try_snapshot(directory, name):
    """A snapshot is refused if it has to wait long for the lease of a dead writer."""
    result = run(binaries() / "cairn", "snapshot", "create", directory, name, check=False)
    assert result.returncode == 0 or "may have pending writes" in result.stderr, result
    assert "the mount  on" not in result.stderr, result
    return result.returncode == 0


def members_of(c, path):
    where = json.loads(c.cairn("where", path, "--json").stdout)
    return [member["server"] for member in where["chunks"][-1]["members"]]


def mount_leader_and_primary_die_in_any_order():
    with cluster(mounts=2) as c:
        for number, order in enumerate(itertools.permutations(("client", "meta", "chunk"))):
            c.wait_healthy()
            with contextlib.closing(Logs(c.mount / f"round{number}")) as logs:
                victims = {"client": 1, "meta": c.leader(),
                           "chunk": members_of(c, c.mounts[1] / logs.names[0])[0]}
                for position, kind in enumerate(order):
                    if position <= order.index("client"):
                        logs.append(100, 4096, 9000, 17)
                    kill_outright(c.pid(f"{kind}{victims[kind]}"))
                logs.check(c.mounts[1])
            c.up()
            logs.check(c.mount)
        assert recoveries(c) >= 3  # Now and then the timer commits the last append.
        c.wait_healthy()
        c.cairn("fsck")
        c.meta_hash()


def snapshots_and_the_trash_have_them():
    with cluster(mounts=2) as c:
        c.wait_healthy()
        other = c.mounts[1]
        with contextlib.closing(Logs(c.mount / "logs", 2)) as logs:
            logs.append(100, 5000)
            cairn("snapshot", "create", other, "living")
            logs.check(other / ".snapshots/living")
            (c.mount / logs.names[1]).unlink()
            logs.append(100, 5000, 3)
            kill_outright(c.pid("client1"))
        evict(c, c.mount)
        wait_until(lambda: try_snapshot(other, "dead"), 60, "the first possible snapshot")
        assert (other / ".snapshots/dead" / logs.names[0]).read_bytes() == logs.contents
        cairn("trash", "restore", other / logs.names[1])
        logs.check(other)
        c.cairn("fsck")


def an_evicted_mount_has_lost_nothing():
    with cluster(mounts=2) as c:
        c.wait_healthy()
        with contextlib.closing(Logs(c.mount / "logs")) as logs:
            logs.append(100, 5000)
            with asleep(c):
                logs.check(c.mounts[1])
            wait_until(lambda: "session lost" in log_of(c, "client1"), 60, "the mount to notice")
        (c.mount / "later").write_text("the mount has not halted")
        logs.check(c.mount)
        assert "WRITES_LOST" not in c.health_codes()


def a_suspended_writer_continues_its_log():
    with cluster(mounts=2) as c:
        c.wait_healthy()
        with contextlib.closing(Logs(c.mount / "logs")) as logs:
            logs.append(100, 5000)
            with silent_until_its_session_ends(c):
                pass
            logs.append(100, 5000)
        logs.check(c.mounts[1])


def the_shorter_file_is_never_shown_while_its_chunkservers_are_down():
    with cluster(mounts=2) as c:
        c.wait_healthy()
        other = c.mounts[1]
        with contextlib.closing(Logs(c.mount / "logs")) as logs:
            logs.append(100, 5000)
            for name in ("client1", "chunk1", "chunk2", "chunk3"):
                kill_outright(c.pid(name))
        assert os.listdir(other / "logs") == ["0"]
        (other / "logs/beside").write_text("the directory is usable")
        assert run("timeout", 5, "stat", other / logs.names[0], check=False).returncode == 124
        c.up()
        logs.check(other)


def a_file_of_unknown_size_does_not_block_its_directory():
    with cluster(mounts=2) as c:
        c.wait_healthy()
        other = c.mounts[1] / "logs"
        with contextlib.closing(Logs(c.mount / "logs", 3)) as logs:
            logs.append(100, 5000)
            for name in ("client1", "chunk1", "chunk2", "chunk3"):
                kill_outright(c.pid(name))
        assert len(os.listdir(other)) == 3
        waiting = subprocess.Popen(["stat", "-c%s", other / "0"], stdout=subprocess.PIPE)
        run("timeout", 30, "sh", "-ec", "unlink 1; mv 2 moved; echo text > new; mv moved 2",
            cwd=other)
        # With fs.protected_hardlinks, the kernel stats a file before a link unless it is set-uid.
        run("timeout", 30, sys.executable, "-c",
            "import os; os.chmod('2', 0o4640); os.link('2', 'link'); os.unlink('link')", cwd=other)
        assert waiting.poll() is None
        c.up()
        assert int(waiting.communicate(timeout=60)[0]) == len(logs.contents)
        wait_until(lambda: recoveries(c) == 3 or "logs/1" in cairn("trash", "ls", other), 30,
                   "the removed file to reach the trash")
        cairn("trash", "restore", other / "1")
        logs.check(other.parent)


def a_file_whose_last_chunk_is_lost_is_marked_incomplete(is_removed=False):
    with cluster(mounts=2, chunkservers=4, copies=2) as c:
        c.wait_healthy()
        numbers = {server_id(c, number): number for number in range(1, 5)}
        with contextlib.closing(Logs(c.mount / "logs")) as logs:
            servers = members_of(c, c.mount / logs.names[0])
            logs.append(100, 5000)
            for name in ("client1", *(f"chunk{numbers[server]}" for server in servers)):
                kill_outright(c.pid(name))
        if is_removed:
            (c.mounts[1] / logs.names[0]).unlink()

        def give_up(server):
            result = c.cairn("server", "remove", server, check=False)
            if groups := re.search(r"--give-up (\d+)", result.stderr):
                result = c.cairn("server", "remove", server, "--give-up", groups[1], check=False)
            return result.returncode == 0

        for server in servers:
            wait_until(functools.partial(give_up, server), 60, "the server to be removed")
        path = c.mounts[1] / logs.names[0]
        if is_removed:
            wait_until(lambda: "synced appends may be lost" in log_of(c, f"meta{c.leader()}"), 60,
                       "the recovery to give up")
            restored = run(binaries() / "cairn", "trash", "restore", path, check=False)
            assert "incomplete" in restored.stdout + restored.stderr, restored
        assert path.stat().st_size >= 5000
        listed = run(binaries() / "cairn", "sync", "--list-incomplete", c.mounts[1], check=False)
        assert logs.names[0] in listed.stdout, listed


def a_removed_file_whose_last_chunk_is_lost_is_restored_as_incomplete():
    a_file_whose_last_chunk_is_lost_is_marked_incomplete(is_removed=True)


def a_rebuild_recovers_them():
    with hand_made_cluster(chunkservers=3, copies=3) as c:
        c.wait_healthy()
        with contextlib.closing(Logs(c.mount / "logs", 3)) as logs:
            leader = c.leader()
            mount, = mount_processes(c.directory)
            logs.append(100, 9000, 17)
            kill_outright(mount)
            kill_metaservers(c)
        wait_until(lambda: not is_running(mount), 30, "the mount to end")
        run("umount", "-l", c.mount)
        start_empty(c)
        rebuild(c, place(c, leader, "old"), "--accept", 0)
        logs.check(mount_again(c))
        c.wait_healthy()
        c.cairn("fsck")


if __name__ == "__main__":
    main(mount_leader_and_primary_die_in_any_order, snapshots_and_the_trash_have_them,
         an_evicted_mount_has_lost_nothing, a_suspended_writer_continues_its_log,
         the_shorter_file_is_never_shown_while_its_chunkservers_are_down,
         a_file_of_unknown_size_does_not_block_its_directory,
         a_file_whose_last_chunk_is_lost_is_marked_incomplete,
         a_removed_file_whose_last_chunk_is_lost_is_restored_as_incomplete, a_rebuild_recovers_them)
