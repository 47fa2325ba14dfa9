"""A host is cut off from the network for a while: how soon does it work again afterwards, and how
long do writes of others wait?

  network_cut_test.py [--seconds S] [--cuts N] [CASE...]     S: how long each cut lasts
"""

import argparse
import concurrent.futures
import datetime
import itertools
import multiprocessing
import os
import subprocess
import sys
import threading
import time

from hand_made import FRAMES, hand_made_cluster
from harness import binaries, main, run, wait_until
from hosts import Hosts

SECONDS = 5
CUTS = 5
BACK_WITHIN = 2  # seconds
CUT_MOUNT, OTHER_MOUNT = 0, 1


class Caller(threading.Thread):
    """Calls `act(directory, number)` again and again; notes when each call began and ended.

    The calls run in a process of their own. A child of this one would inherit their open file, and
    its exec would close that, which waits for the very servers that the child is to bring back.
    """

    def __init__(self, act, directory):
        super().__init__(daemon=True)
        self.act, self.directory = act, directory
        self.ends, self.calls, self.failures = threading.Event(), [], []
        self.process = concurrent.futures.ProcessPoolExecutor(
            1, multiprocessing.get_context("spawn"))

    def run(self):
        for number in itertools.takewhile(lambda _: not self.ends.is_set(), itertools.count()):
            began = time.time()
            try:
                self.process.submit(self.act, self.directory, number).result()
                self.calls.append((began, time.time()))
            except OSError as error:
                self.failures.append((began, error))
            self.ends.wait(0.02)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.join(90)
        self.process.shutdown(wait=False)

    def answered_after(self, moment):
        return next((ended for _, ended in list(self.calls) if ended >= moment), None)

    def take_calls(self, moment):
        """Waits for a call that began after `moment`, and hands over all that have ended."""
        wait_until(lambda: self.calls and self.calls[-1][0] >= moment, 90, "a call to be answered")
        calls, self.calls = self.calls, []
        return calls

    def longest(self, healed):
        """(of the calls that began before, of those that began afterwards), and forgets them"""
        calls = self.take_calls(healed)
        return tuple(max(ended - began for began, ended in calls if (began < healed) == before)
                     for before in (True, False))


def make_and_remove(directory, _):
    os.mkdir(directory / "probe")
    os.rmdir(directory / "probe")


def write_and_sync(directory, number):
    with open(directory / f"file{number % 50}", "wb") as file:
        file.write(os.urandom(64 << 10))
        file.flush()
        os.fsync(file.fileno())


def heartbeat_after(c, chunkserver, moment):
    """When the first one was answered, as the chunkserver's log says."""
    for line in (c.directory / "log" / f"{chunkserver}.log").read_text().splitlines():
        if "heartbeats resumed" in line:
            answered = datetime.datetime.fromisoformat(line[:26] + "+00:00").timestamp()
            if answered >= moment:
                return answered
    return None


def who_is_cut(c):
    """(what it is, names on the hosts), in turn, for ever."""
    while True:
        yield "the leader's host", [f"meta{c.leader()}"]
        yield "a follower's host", [f"meta{next(n for n in c.grpc if n != c.leader())}"]
        yield "a chunkserver's host", ["chunk4"]
        yield "a client", ["mount1"]
        yield "every server", [f"chunk{number}" for number in c.chunks]


def cut_for_a_while(c, names, caller):
    """(when it began, when it ended, when all of the hosts had been answered again)"""
    began = time.time()
    c.network.cut(*names)
    wait_until(lambda: time.time() >= began + SECONDS, SECONDS + 5, "time to pass",
               backs_off=False)
    healed = time.time()
    c.network.heal()
    if names == ["mount1"]:
        back = wait_until(lambda: caller.answered_after(healed), 150, "the mount to be answered")
        return began, healed, back
    chunkservers = [name.replace("meta", "chunk") for name in names]
    back = [wait_until(lambda: heartbeat_after(c, chunkserver, healed), 150,
                       f"a heartbeat of {chunkserver} to be answered")
            for chunkserver in chunkservers]
    return began, healed, max(back)


def a_host_that_was_cut_off_is_back_at_once():
    with Hosts(4, mounts=2) as hosts, \
            hand_made_cluster(network=hosts, mounts=2, chunkservers=4, copies=3,
                              mount_timeout=SECONDS + 60) as c, \
            Caller(make_and_remove, c.mounts[CUT_MOUNT]) as caller, \
            Caller(write_and_sync, c.mounts[OTHER_MOUNT]) as writer:
        late = []
        for what, names in itertools.islice(who_is_cut(c), CUTS):
            c.wait_healthy(180)
            writer.take_calls(time.time())
            began, healed, back = cut_for_a_while(c, names, caller)
            c.wait_healthy(180)
            before, after = writer.longest(healed)
            line = (f"{what} ({names[0]}) cut for {healed - began:.0f} s: answered again after "
                    f"{back - healed:.2f} s; longest write of others {before:.2f} s meanwhile, "
                    f"{after:.2f} s afterwards")
            print(f"     {line}", flush=True)
            if back - healed > BACK_WITHIN or after > max(before, BACK_WITHIN):
                late.append(line)
        assert not late, "\n".join(late)
        assert not writer.failures, writer.failures


# Some of the files belong on each server. They stay open until the input ends, because a close
# would wait for a server that is cut off.
WRITE_AND_HOLD = """
import os, sys
files = [os.open(f"{sys.argv[1]}/file{number}", os.O_WRONLY | os.O_CREAT) for number in range(40)]
for file in files:
    os.write(file, os.urandom(8192))
sys.stdin.read()
for file in files:
    os.close(file)
"""


def a_mount_says_which_server_it_cannot_reach():
    with Hosts(4, mounts=1) as hosts, \
            hand_made_cluster(network=hosts, chunkservers=4, copies=1) as c:
        hosts.part("mount1", "chunk4")
        writer = subprocess.Popen([sys.executable, "-c", WRITE_AND_HOLD, c.mount],
                                  stdin=subprocess.PIPE)
        log = c.directory / "log/mount1.log"
        wait_until(lambda: f"is unreachable address={c.chunks[4]}" in log.read_text(), 15,
                   "the mount's log to name the server")
        found = wait_until(lambda: [item for item in c.health() if item["code"] == "MOUNT_TROUBLE"],
                           15, "cairn health to tell of it")
        assert c.chunks[4] in found[0]["text"] and str(c.mount) in found[0]["subject"], found
        hosts.heal()
        writer.stdin.close()
        assert writer.wait(60) == 0
        c.wait_healthy(30)


def a_chunkserver_that_reaches_only_the_grpc_port_keeps_its_lease():
    with Hosts(4, mounts=1) as hosts, \
            hand_made_cluster(network=hosts, chunkservers=4, copies=3) as c, \
            Caller(write_and_sync, c.mount) as writer:
        c.wait_healthy(60)
        log = c.directory / "log/chunk4.log"
        before = len(log.read_text())
        hosts.block_port("chunk4", FRAMES)
        ends = time.time() + 15  # The chunkserver tries that port about three times meanwhile.
        while time.time() < ends:
            assert not c.health_codes(), c.health()
        assert hosts.blocked_packets() > 0
        assert "heartbeat failed" not in log.read_text()[before:]
        assert writer.calls and not writer.failures, writer.failures


def a_mount_that_ends_leaves_no_warning():
    with hand_made_cluster() as c:
        (c.mount / "file").write_bytes(os.urandom(8192))
        # On a busy host the servers may have given up a handshake with each other at their start.
        logs = [c.directory / "log" / f"{name}.log" for name in c.server_names()]
        before = {log: len(log.read_text()) for log in logs}
        assert before
        run(binaries() / "cairn", "umount", c.mount)
        c.down()
        for log, length in before.items():
            assert "connection refused" not in log.read_text()[length:], log.read_text()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seconds", type=int, default=SECONDS, help="that each cut lasts")
    parser.add_argument("--cuts", type=int, default=CUTS)
    words, sys.argv[1:] = parser.parse_known_args()
    SECONDS, CUTS = words.seconds, words.cuts
    main(a_host_that_was_cut_off_is_back_at_once, a_mount_says_which_server_it_cannot_reach,
         a_chunkserver_that_reaches_only_the_grpc_port_keeps_its_lease,
         a_mount_that_ends_leaves_no_warning)
