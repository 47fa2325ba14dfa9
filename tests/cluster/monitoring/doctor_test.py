"""`cairn doctor` names each staged problem to an ordinary user within 10 s, and nothing else."""

import contextlib
import json
import os
import pathlib
import signal
import time

from hand_made import hand_made_cluster
from harness import main, mount_image, run, wait_until
from hosts import Hosts
from users.shared_host import ADA, BEN, install_for_all, script_as, started_as

COPY = "while :; do dd if=/dev/urandom of=big$((n++ % 8)) bs=1M count=32 conv=fsync; done"
READ = "while :; do dd if=data of=/dev/null bs=1M iflag=nocache; done"
SMALL_FILES = "while :; do cp -r /usr/include/linux tree; grep -rc x tree; rm -r tree; done"
DATABASE = "(echo 'create table t(x);'; yes 'insert into t values(1);') | sqlite3 db"


@contextlib.contextmanager
def site():
    with Hosts(3, mounts=2) as hosts, \
            hand_made_cluster(network=hosts, chunkservers=3, copies=3, mounts=2) as c:
        install_for_all(c)
        c.mount.chmod(0o777)
        script_as(c, ADA, "head -c 64M /dev/urandom >data; sync data", c.mounts[1])
        yield c


@contextlib.contextmanager
def running(c, script, mount=0, user=ADA):
    with started_as(c, user, f"exec &>/dev/null; {script}", c.mounts[mount]) as process:
        try:
            yield process
            assert process.poll() is None, script
        finally:
            os.killpg(process.pid, signal.SIGKILL)


def expect(c, code=None, *words, user=ADA):
    began = time.monotonic()
    result = script_as(c, user, f"cairn doctor {c.mount} --json", "/", check=False)
    seconds = time.monotonic() - began
    findings = json.loads(result.stdout)["mounts"][0]["findings"]
    print(f"     {seconds:.1f} s: {[finding['text'] for finding in findings]}")
    assert [finding["code"] for finding in findings] == [code] * bool(code), result.stdout
    assert all(word in findings[0]["text"] for word in words), findings
    assert seconds < 10 and result.returncode == bool(code)


def a_busy_cluster_has_no_problem():
    with site() as c:
        for script in (COPY, READ, SMALL_FILES, DATABASE):
            with running(c, script):
                expect(c)
        with running(c, COPY), running(c, READ), running(c, SMALL_FILES), \
                running(c, f"mkdir own; cd own; {DATABASE}", 1, BEN):
            for user in (ADA, 0, ADA):
                expect(c, user=user)


def a_slow_client_link():
    with site() as c:
        for mbit in (50, 10):
            c.network.limit("mount1", mbit)
            for script in (READ, COPY):
                with running(c, script):
                    expect(c, "SLOW_LINK", "this host")


@contextlib.contextmanager
def throttled_disk(c, number):
    data, image = c.directory / f"chunk{number}/data", c.root / "image"
    group = pathlib.Path("/sys/fs/cgroup/blkio") / c.root.name
    c.stop("chunk", number)
    # Otherwise the cluster can still look healthy before the server is back.
    wait_until(lambda: c.cairn("health", "--check", check=False).returncode != 0, 60,
               "the leader to miss the chunkserver")
    run("mkfs.ext4", "-q", "-d", data, image, "4G")
    mount_image(image, data)
    group.mkdir()
    device = f"{os.major(data.stat().st_dev)}:{os.minor(data.stat().st_dev)}"
    try:
        c.start("chunk", number)
        c.wait_healthy()
        (group / "cgroup.procs").write_text(str(c.pid(f"chunk{number}")))
        (group / "blkio.throttle.write_bps_device").write_text(f"{device} 2000000")
        yield
    finally:
        (group / "blkio.throttle.write_bps_device").write_text(f"{device} 0")
        c.kill("chunk", number)
        group.rmdir()
        run("umount", "-l", data)


def a_slow_disk():
    for script in (COPY, COPY.replace("count=32", "count=1")):
        with site() as c, throttled_disk(c, 2), running(c, script):
            expect(c, "SLOW_DISK", c.network.address(2))


def a_blocked_chunkserver_port():
    with site() as c:
        c.network.block_port("mount1", c.chunks[2].split(":")[1])
        expect(c, "SERVER_UNREACHABLE", c.chunks[2])
        with running(c, COPY):
            expect(c, "SERVER_UNREACHABLE", c.chunks[2])


def two_mounts_contending_for_a_file():
    append = "while :; do echo line >>log; done"
    with site() as c, running(c, append), running(c, append, mount=1):
        expect(c, "LEASE_CONTENTION", f"{c.mount}/log", str(c.mounts[1]))


def a_held_lock():
    transaction = "sqlite3 db '.timeout 60000' 'begin exclusive' '.shell echo; cat'"
    with site() as c:
        for script in ("flock lock sh -c 'echo; cat'", transaction):
            with started_as(c, ADA, f"exec {script}", c.mounts[1]) as holder:
                holder.stdout.readline()
                with running(c, script):
                    expect(c, "LOCK_HELD", f"pid {holder.pid} on", str(c.mounts[1]))


def a_process_that_floods_the_mount():
    poll = """exec python3 -c 'while True: open("data").close()'"""
    with site() as c, running(c, poll, user=BEN) as flooder:
        expect(c, "REQUEST_FLOOD", f"python3 (pid {flooder.pid}", user=0)
        expect(c, "REQUEST_FLOOD", "Another user")


if __name__ == "__main__":
    main(a_busy_cluster_has_no_problem, a_slow_client_link, a_slow_disk,
         a_blocked_chunkserver_port, two_mounts_contending_for_a_file, a_held_lock,
         a_process_that_floods_the_mount)
