"""Databases and plain files are written, and all servers and the mount lose power at once.

The cluster lies on an ext4 of its own. Shutting that down drops all that was not synced, and a new
boot id tells the servers of it. It needs root, and runs in a mount namespace of its own.
"""

import contextlib
import fcntl
import itertools
import os
import pathlib
import random
import signal
import struct
import sys
import tempfile
import time
import uuid

from durable_writers import Appender, Overwriter, PostgresWriter, Sqlite, SqliteWithWal
from harness import (Cluster, binaries, is_running, kill_outright, main, mount_image, run, scaled,
                     wait_until)
from storage.full_test import assert_undamaged

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
ROUNDS = scaled(3, 6, "CAIRN_ROUNDS")
CHANGES_PER_ROUND = 60
EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2
UNSYNCED_BYTES = os.urandom(1 << 16)


class Machine:
    """It runs a cluster, with the data on an image and the mount point beside it."""

    def __init__(self, local):
        self._image, self._disk, self._boot_id = local / "image", local / "disk", local / "boot_id"
        with open(self._image, "wb") as image:
            image.truncate(8 << 30)
        run("mkfs.ext4", "-q", self._image)
        self._disk.mkdir()
        self._boot_id.touch()
        run("mount", "--bind", self._boot_id, "/proc/sys/kernel/random/boot_id")
        self.cluster = Cluster(local)
        self.cluster.directory = self._disk / "dev"

    def change_boot_id(self):
        self._boot_id.write_text(f"{uuid.uuid4()}\n")

    def boot(self):
        self.change_boot_id()
        mount_image(self._image, self._disk)
        self.cluster.up().wait_healthy()
        run("sync", "-f", self._disk)  # The files of `cairn dev` are not what is tested.

    def cut_power(self, writers):
        c = self.cluster
        pids = [c.pid(name) for name in (*c.server_names(), "client1")]
        (self._disk / "unsynced").write_bytes(UNSYNCED_BYTES)
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        disk = os.open(self._disk, os.O_RDONLY)
        fcntl.ioctl(disk, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        os.close(disk)
        for writer in writers:
            writer.kill()
        for pid in pids:
            # A server may exit on the disk error before it has stopped.
            with contextlib.suppress(ProcessLookupError):
                kill_outright(pid)
        for writer in writers:
            writer.await_end()
        wait_until(lambda: not any(map(is_running, pids)), 60, "the servers to end")
        run("umount", "-l", c.mount)
        wait_until(lambda: run("umount", self._disk, check=False).returncode == 0, 60,
                   "the last threads to let go of the disk")

    def has_lost_unsynced_bytes(self):
        probe = self._disk / "unsynced"
        lost = not probe.exists() or probe.read_bytes() != UNSYNCED_BYTES
        probe.unlink(missing_ok=True)
        return lost

    def halt(self):
        self.cluster.cairn("dev", "down", check=False)
        for place in (self.cluster.mount, self._disk, "/proc/sys/kernel/random/boot_id"):
            run("umount", "-l", place, check=False)


def kill(writers):
    for writer in writers:
        writer.kill()
    for writer in writers:
        writer.await_end()


def play_round(machine, writers, cuts_power, seconds):
    """Returns whether the disk has lost something."""
    for writer in writers:
        writer.start()
    wait_until(lambda: all(len(writer.reported()) >= CHANGES_PER_ROUND for writer in writers), 180,
               "every writer to make progress")
    time.sleep(seconds)
    if cuts_power:
        machine.cut_power(writers)
        machine.boot()
    else:
        kill(writers)
    for writer in writers:
        writer.check()
    print(f"     {'power cut' if cuts_power else 'kill'}:",
          ", ".join(f"{writer.path.name} {writer.confirmed}" for writer in writers), flush=True)
    return cuts_power and machine.has_lost_unsynced_bytes()


@contextlib.contextmanager
def booted_machine():
    with tempfile.TemporaryDirectory(prefix="cairn-") as local:
        os.chmod(local, 0o755)
        machine = Machine(pathlib.Path(local))
        try:
            machine.boot()
            yield machine
        finally:
            machine.halt()


def a_new_chunk_that_was_never_synced_is_no_error():
    """The size is committed, so the inode lists the chunk. Its bytes may be gone."""
    with booted_machine() as machine:
        c = machine.cluster
        (c.mount / "file").write_bytes(b"x" * 9000)
        time.sleep(2)  # A write is committed within a second.
        machine.cut_power([])
        machine.boot()
        data = (c.mount / "file").read_bytes()
        assert len(data) == 9000 and set(data) <= set(b"x\0")
        assert_undamaged(c)


def two_hosts_of_three_are_enough_after_a_clean_shutdown():
    """The cluster is turned off in the order that the manual gives."""
    with booted_machine() as machine:
        c = machine.cluster
        files = {c.mount / str(number): os.urandom(1 << 16) for number in range(40)}
        for path, data in files.items():
            path.write_bytes(data)
        run(binaries() / "cairn", "umount", c.mount)
        for kind, number in itertools.product(("meta", "chunk"), (1, 2, 3)):
            c.stop(kind, number)
        machine.change_boot_id()
        for kind, number in itertools.product(("meta", "chunk"), (2, 3)):
            c.start(kind, number)
        wait_until(lambda: c.cairn("mount", ":/", c.mount, check=False).returncode == 0, 60,
                   "a mount")
        wait_until(lambda: "UNDER_REPLICATED" in (codes := c.health_codes())
                   and not codes & {"LOST", "NEW_LEADER", "NOT_UP_YET", "LAST_COPY"}, 60,
                   "two copies of all groups")
        assert all(path.read_bytes() == data for path, data in files.items())
        with open(c.mount / "new", "wb") as new:
            new.write(UNSYNCED_BYTES)
            os.fsync(new)
        run(binaries() / "cairn", "umount", c.mount)


def sqlite_alone_comes_back_whole():
    """No other writer flushes the index for it."""
    chance = random.Random(SEED)
    with booted_machine() as machine:
        writer = Sqlite(machine.cluster.mount / "Sqlite", machine.cluster.root)
        try:
            for _ in range(ROUNDS):
                play_round(machine, [writer], True, chance.uniform(0, 0.2))
        finally:
            kill([writer])
        assert_undamaged(machine.cluster)


def nothing_that_was_synced_is_missing_after_kills_and_power_cuts():
    chance = random.Random(SEED)
    with booted_machine() as machine, contextlib.ExitStack() as stack:
        c, writers = machine.cluster, []
        stack.callback(kill, writers)
        for kind in (Appender, Overwriter, Sqlite, SqliteWithWal, PostgresWriter):
            (c.mount / kind.__name__).mkdir()
            writers.append(kind(c.mount / kind.__name__ / kind.__name__, c.root))
        # The cut falls anywhere between two checkpoints.
        losses = [play_round(machine, writers, number % 3 != 0, chance.uniform(0, 6))
                  for number in range(ROUNDS)]
        assert any(losses), "no power cut has lost anything"
        writers[-1].stop_and_check_pages()
        assert_undamaged(c)


if __name__ == "__main__":
    if "CAIRN_OWN_MOUNTS" not in os.environ:
        os.execvpe("unshare", ["unshare", "-m", sys.executable, *sys.argv],
                   dict(os.environ, CAIRN_OWN_MOUNTS="1"))
    print(f"CAIRN_SEED={SEED}")
    main(a_new_chunk_that_was_never_synced_is_no_error, sqlite_alone_comes_back_whole,
         two_hosts_of_three_are_enough_after_a_clean_shutdown,
         nothing_that_was_synced_is_missing_after_kills_and_power_cuts)
