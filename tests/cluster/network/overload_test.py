"""More work than the links carry makes Cairn slower, but nothing fails or is sent twice.

Each case queues enough on one kind of link to outlast the timeouts of single calls. It checks bytes
and events, and no times. It needs root.
"""

import concurrent.futures
import contextlib
import json
import mmap
import os
import random
import threading

from hand_made import hand_made_cluster
from harness import binaries, main, run, wait_until
from hosts import Hosts

KIB, MIB = 1 << 10, 1 << 20
UNLIMITED_MBIT = 10_000
MAX_RATIO = 1.2  # TCP payload also includes TLS, requests, heartbeats and speed tests.
BAD_EVENTS = {"SERVER_SLOW", "SERVER_DOWN", "COPIES_MISSING", "WRITES_LOST", "SESSION_SHUT_OUT"}


class Network:
    """A cluster with a host for each chunkserver and mount. Host 1 also has the metaserver."""

    def __init__(self, cluster, hosts):
        self.cluster, self.hosts = cluster, hosts
        self.servers = [f"chunk{number}" for number in cluster.chunks]
        self.sizes = {}

    def contents(self, name):
        return random.Random(name).randbytes(self.sizes[name])

    def copy_in(self, directory, count, size, mount=0):
        root = self.cluster.mounts[mount]
        (root / directory).mkdir()
        for name in (f"{directory}/{number}" for number in range(count)):
            self.sizes[name] = size
            (root / name).write_bytes(self.contents(name))
        run(binaries() / "cairn", "sync", root / directory)

    def check_files(self, threads=4):
        """Reads on the last mount, which has written nothing."""
        def check(name):
            assert (self.cluster.mounts[-1] / name).read_bytes() == self.contents(name), name
        in_parallel(check, self.sizes, threads)

    def bad_events(self):
        events = json.loads(self.cluster.cairn("events", "--json").stdout)
        return [(event["code"], event["subject"]) for event in events
                if event["code"] in BAD_EVENTS]

    @contextlib.contextmanager
    def overloaded(self, links, mbit, receivers, needed_bytes):
        """Slows the links. The receivers must get the bytes once, and no server may be blamed."""
        events = self.bad_events()
        for name in links:
            self.hosts.limit(name, mbit)
        before = sum(map(self.hosts.received_payload, receivers))
        try:
            yield
        finally:
            ratio = (sum(map(self.hosts.received_payload, receivers)) - before) / needed_bytes
            print(f"{ratio:.2f} bytes received per byte needed")
            for name in links:
                self.hosts.limit(name, UNLIMITED_MBIT)
        assert ratio >= 0.9, "the data did not take the slow links"
        assert ratio <= MAX_RATIO, f"each byte was sent {ratio:.2f} times"
        assert self.bad_events() == events, self.bad_events()[len(events):]


def in_parallel(job, items, threads):
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        list(pool.map(job, items))


@contextlib.contextmanager
def network(chunkservers, copies, mounts=2, **options):
    with Hosts(chunkservers, mounts) as hosts, hand_made_cluster(
            network=hosts, metaservers=1, chunkservers=chunkservers, copies=copies,
            mounts=mounts, **options) as cluster:
        net = Network(cluster, hosts)
        net.copy_in("first", 1, 64 * KIB)  # The first chunk creates the placement groups.
        cluster.wait_healthy()
        yield net


def a_copy_over_a_slow_link_sends_each_byte_once():
    with network(chunkservers=1, copies=1) as net:
        with net.overloaded(["mount1"], 20, net.servers, 40 * MIB):
            net.copy_in("files", 40, MIB)
        net.check_files()


def parallel_reads_over_a_slow_link_fetch_each_byte_once():
    with network(chunkservers=3, copies=3) as net:
        net.copy_in("files", 48, MIB // 2)
        with net.overloaded(["mount2"], 4, ["mount2"], 24 * MIB):
            net.check_files(threads=48)


def small_files_over_a_slow_link_reach_the_metaserver_once():
    with network(chunkservers=1, copies=1) as net:
        with net.overloaded(["mount1"], 0.5, ["meta1"], 600 * 4 * KIB):
            net.copy_in("files", 600, 4 * KIB)  # They are stored in their inodes.
        net.check_files()


def a_chain_with_slow_links_forwards_each_byte_once():
    with network(chunkservers=3, copies=3, mounts=5) as net:
        with net.overloaded(net.servers, 10, net.servers, 3 * 40 * MIB):
            in_parallel(lambda mount: net.copy_in(f"of{mount}", 10, MIB, mount), range(4), 4)
        net.check_files()


def copies_between_servers_with_slow_links_send_each_byte_once():
    def copy(number):
        root = net.cluster.mounts[number % 2]
        run("cp", root / "source/0", root / f"copy{number}", timeout=600)

    with network(chunkservers=3, copies=3) as net:
        net.copy_in("source", 1, 6 * MIB)  # It is too small for a clone.
        # A primary receives the source too, over loopback if it holds it.
        with net.overloaded(net.servers, 4, net.servers, 8 * 3 * 6 * MIB):
            in_parallel(copy, range(8), 8)
        for number in range(8):
            assert (net.cluster.mount / f"copy{number}").read_bytes() == net.contents("source/0")


def a_repair_over_slow_links_copies_each_byte_once():
    with network(chunkservers=4, copies=3) as net:
        c, survivors = net.cluster, net.servers[:3]
        net.copy_in("files", 12, 4 * MIB)
        lost_bytes = sum(path.stat().st_size for path in c.chunk_files(4))
        c.kill("chunk", 4)
        wait_until(lambda: {"SERVER_DOWN", "COPIES_MISSING"} <= dict(net.bad_events()).keys(), 60,
                   "the loss to be noticed")
        with net.overloaded(survivors, 3, survivors, lost_bytes):
            c.cairn("repair", "now")
            # Polling the metaserver would add to the bytes that are counted.
            wait_until(lambda: min(stored_bytes(c, number) for number in (1, 2, 3)) >= 48 * MIB,
                       300, "the chunks to be copied")
        wait_until(lambda: (status := c.status())["full_groups"] == status["groups"], 120,
                   "the repair to end")
        net.check_files()


def a_backlog_that_outlasts_the_timeout_fails_neither_reader_nor_writer():
    with network(chunkservers=1, copies=1, mount_timeout=10) as net:
        writer, reader = net.cluster.mounts
        net.sizes["large"] = 25 * MIB
        data = net.contents("large")
        net.hosts.limit("mount1", 20)
        with open(writer / "large", "wb", buffering=0) as file, \
                concurrent.futures.ThreadPoolExecutor(1) as pool:
            assert file.write(data[:23 * MIB]) == 23 * MIB
            net.hosts.limit("mount1", 1.2)  # The buffered writes now need about 50 s.
            read = pool.submit((reader / "large").read_bytes)
            assert file.write(data[23 * MIB:]) == 2 * MIB
            assert read.result()[:23 * MIB] == data[:23 * MIB]
        run(binaries() / "cairn", "sync", writer)
        net.check_files()


def a_snapshot_waits_for_a_backlog_that_outlasts_the_timeout():
    with network(chunkservers=1, copies=1, mount_timeout=15) as net:
        writer, other = (mount / "first" for mount in net.cluster.mounts)
        data = random.Random(1).randbytes(23 * MIB)
        net.hosts.limit("mount1", 20)
        with open(writer / "large", "wb", buffering=0) as file:
            assert file.write(data) == len(data)
            net.hosts.limit("mount1", 1.2)
            run(binaries() / "cairn", "snapshot", "create", other, "one", timeout=300)
        assert (other / ".snapshots/one/large").read_bytes() == data


def an_upgrade_waits_for_a_backlog_that_arises_between_its_attempts():
    with network(chunkservers=1, copies=1) as net, \
            concurrent.futures.ThreadPoolExecutor(2) as pool:
        point, log = net.cluster.mounts[0], next(net.cluster.root.rglob("mount1.log"))
        block, done = random.Random(1).randbytes(MIB), threading.Event()

        def write():
            with open(point / "large", "wb", buffering=0) as file:
                while not done.is_set():
                    assert file.write(block) == MIB
                return file.tell()

        net.hosts.limit("mount1", 20)
        written = pool.submit(write)
        try:
            wait_until(lambda: stored_bytes(net.cluster, 1) >= 12 * MIB, 60, "a steady stream")
            upgraded = pool.submit(run, binaries() / "cairn", "mount", "--upgrade", point,
                                   timeout=300)
            wait_until(lambda: "upgrade postponed" in log.read_text(), 120, "the first attempt")
            net.hosts.limit("mount1", 1)  # The buffered writes now need about a minute.
        finally:
            done.set()
        upgraded.result()
        net.hosts.limit("mount1", UNLIMITED_MBIT)
        assert (net.cluster.mounts[1] / "large").read_bytes() == block * (written.result() // MIB)


def mapped_pages_behind_a_slow_link_do_not_undo_a_later_write():
    with network(chunkservers=1, copies=1) as net:
        paths = [mount / "mapped" for mount in net.cluster.mounts]
        data = random.Random(1).randbytes(8 * MIB)
        net.hosts.limit("mount1", 1)
        with open(paths[0], "w+b") as file:
            file.truncate(len(data))
            with mmap.mmap(file.fileno(), 0) as pages, open(paths[1], "r+b", buffering=0) as other:
                pages[:] = data
                os.pwrite(other.fileno(), b"later", len(data) - 5)
                os.fsync(other.fileno())
                pages.flush()
        assert paths[1].read_bytes() == data[:-5] + b"later"


def stored_bytes(cluster, number):
    return sum(path.stat().st_blocks * 512 for path in cluster.chunk_files(number))


if __name__ == "__main__":
    main(a_copy_over_a_slow_link_sends_each_byte_once,
         parallel_reads_over_a_slow_link_fetch_each_byte_once,
         small_files_over_a_slow_link_reach_the_metaserver_once,
         a_chain_with_slow_links_forwards_each_byte_once,
         a_backlog_that_outlasts_the_timeout_fails_neither_reader_nor_writer,
         a_snapshot_waits_for_a_backlog_that_outlasts_the_timeout,
         an_upgrade_waits_for_a_backlog_that_arises_between_its_attempts,
         mapped_pages_behind_a_slow_link_do_not_undo_a_later_write,
         copies_between_servers_with_slow_links_send_each_byte_once,
         a_repair_over_slow_links_copies_each_byte_once)
