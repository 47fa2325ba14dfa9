"""What erasure coding costs: the time of an overwrite, layers and space, CPU time and eras."""

import os
import pathlib
import random
import re
import statistics
import time

from files.classes_test import answer
from files.layout_test import MIB, where, write
from harness import cluster, main, scaled, sha256, wait_until
from recovery.backup_test import log_of
from storage.erasure_coding_test import (apply, assert_digests, coded_directory, is_coded,
                                         stored_bytes, uncached, user)

BLOCK = 4096


def seconds_to_overwrite(file, offset):
    data = os.urandom(BLOCK)
    began = time.monotonic()
    os.pwrite(file.fileno(), data, offset)
    os.fsync(file)
    return time.monotonic() - began


def an_overwrite_takes_at_most_twice_its_time_under_a_snapshot():
    size = scaled(32, 256) * MIB
    with cluster(meta=1, chunkservers=3) as c:
        cold, warm = coded_directory(c, chunk_size="16M"), c.mount / "warm"
        warm.mkdir()
        for directory in (cold, warm):
            write(directory / "file", size)
        apply(c, cold)
        assert is_coded(c, cold / "file")
        user("snapshot", "create", warm, "before")
        offsets = random.Random(1).sample(range(0, size, BLOCK), scaled(300, 3000))
        with open(cold / "file", "r+b") as coded, open(warm / "file", "r+b") as replicated:
            pairs = [(seconds_to_overwrite(coded, offset), seconds_to_overwrite(replicated, offset))
                     for offset in offsets]
        over_parts, over_snapshot = map(statistics.median, zip(*pairs))
        print(f"4 KiB and fsync: {over_parts * 1000:.2f} ms coded, {over_snapshot * 1000:.2f} ms "
              f"under a snapshot, ratio {over_parts / over_snapshot:.2f}")
        assert over_parts <= 2 * over_snapshot


def hurry_moves(c):
    """Moves get an era every 2 s instead of 10 s while the disks are over 70% full."""
    def fill_to(size):
        while filler.tell() < size:
            filler.write(os.urandom(MIB))
        os.fsync(filler)

    def reported_pool():
        pool = answer(c, "layout", "status")["pools"][0]
        return int(pool["disk_bytes"]) == 3 * filler.tell() and pool

    disk_mib = scaled(512, 1024)
    c.give_disks(disk_mib)
    with open(c.mount / "filler", "wb", buffering=0) as filler:
        fill_to(disk_mib * MIB // 2)
        available = int(wait_until(reported_pool, 30, "the disks to report")["available_bytes"])
        fill_to(0.73 * (filler.tell() + available))
    wait_until(lambda: answer(c, "layout", "status")["is_urgent"], 30, "moves to become urgent")


def rounds_of_append_and_code_leave_few_layers():
    rounds = scaled(20, 1000, "CAIRN_ROUNDS")
    # Partial stripes cost more than 150%, so the file must end with many whole ones.
    mean_bytes = scaled(1000, 40) << 10
    chance = random.Random(1)
    with cluster(meta=1, chunkservers=3) as c:
        cold = coded_directory(c)
        hurry_moves(c)
        filler_bytes = stored_bytes(c, 3)
        log, model = cold / "log", bytearray()
        most_layers = 0
        began = time.monotonic()
        for _ in range(rounds):
            data = chance.randbytes(chance.randrange(1, 2 * mean_bytes) if model else MIB)
            model += data
            with open(log, "ab") as file:
                file.write(data)
            c.cairn("layout", "apply", cold, "--less-safe")
            wait_until(lambda: all("code" in place["pool"] for place in
                                   where(c, log).get("places") or [{"pool": {}}]),
                       60, "the appended bytes to be coded")
            most_layers = max(most_layers, len(where(c, log)["layers"]))
        seconds = (time.monotonic() - began) / rounds
        apply(c, cold)
        wait_until(lambda: stored_bytes(c, 3) - filler_bytes <= 1.75 * len(model), 60,
                   "the last merge to end, and the file to take at most 175%")
        layers = len(where(c, log)["layers"])
        share = (stored_bytes(c, 3) - filler_bytes) / len(model)
        print(f"{rounds} rounds of {seconds:.1f} s: {layers} layers (at most {most_layers} on the "
              f"way), {share:.0%} of {len(model) / MIB:.1f} MiB")
        assert layers <= 9
        uncached(log)
        assert log.read_bytes() == model
        c.cairn("fsck")


def cpu_seconds(c):
    """Returns the user and system time of all servers and mounts."""
    ticks = 0
    for path in (c.directory / "run").glob("*.pid"):
        fields = pathlib.Path(f"/proc/{c.pid(path.stem)}/stat").read_text().rsplit(")")[-1].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def measure_cpu(c, path, mebibytes, code):
    """Returns the CPU time for writing the file, and that for `code` without the idling."""
    at_start = cpu_seconds(c)
    with open(path, "wb") as file:
        for _ in range(mebibytes):
            file.write(os.urandom(MIB))
        os.fsync(file)
    written, began = cpu_seconds(c), time.monotonic()
    code()
    coded, seconds = cpu_seconds(c), time.monotonic() - began
    time.sleep(seconds)  # The move waits for eras, and an idle cluster takes CPU time too.
    assert is_coded(c, path)
    return written - at_start, coded - written - (cpu_seconds(c) - coded)


def coding_takes_no_more_cpu_time_than_writing():
    """`layout apply` also reads and compares all replicas, so its time is only printed."""
    def code_when_idle():
        c.cairn("layout", "resume")
        wait_until(lambda: not any(path.name.startswith("00000") for path in c.chunk_files(1)), 300,
                   "the last replica to be removed")

    mebibytes = scaled(128, 1024)
    with cluster(meta=1, chunkservers=3) as c:
        idle = coded_directory(c, "idle", after="1s", chunk_size="16M")
        cold = coded_directory(c, chunk_size="16M")
        write(cold / "first", MIB)  # It creates the groups of both pools.
        apply(c, cold)
        ratios = []
        for number in range(3):
            c.cairn("layout", "pause")
            writing, coding = measure_cpu(c, idle / str(number), mebibytes, code_when_idle)
            print(f"CPU time for {mebibytes} MiB: {writing:.2f} s to write, {coding:.2f} s to code")
            ratios.append(coding / writing)
        writing, coding = measure_cpu(c, cold / "file", mebibytes, lambda: apply(c, cold))
        print(f"with layout apply: {writing:.2f} s to write, {coding:.2f} s to code")
        assert statistics.median(ratios) <= 1


def begin_era(c, name):
    """A snapshot begins an era, and the leader logs its number."""
    user("snapshot", "create", c.mount / "empty", name)
    pattern = rf"snapshot taken .*name=\W?{name}\W? era=(\d+)"
    return int(wait_until(lambda: re.search(pattern, log_of(c, "meta1")), 10, "the log line")[1])


def many_files_share_one_era_in_ten_seconds():
    count = scaled(100, 2000)
    with cluster(meta=1, chunkservers=3) as c:
        cold = coded_directory(c, after="1s")
        (c.mount / "empty").mkdir()
        first, second = begin_era(c, "first"), begin_era(c, "second")
        began = time.monotonic()
        digests = {}
        for number in range(count):
            (cold / str(number)).write_bytes(os.urandom(MIB))
            digests[cold / str(number)] = sha256(cold / str(number))
        wait_until(lambda: not any(path.name.startswith("00000") for path in c.chunk_files(1)), 600,
                   "the last replica to be removed")
        seconds = time.monotonic() - began
        eras = begin_era(c, "last") - second - (second - first)
        print(f"{count} files were written and coded in {seconds:.0f} s and {eras} eras")
        assert 0 < eras <= 1 + seconds / 9.5  # The leader looks once a second, and rounds.
        assert stored_bytes(c, 3) <= 1.53 * count * MIB
        assert_digests(digests)


if __name__ == "__main__":
    main(an_overwrite_takes_at_most_twice_its_time_under_a_snapshot,
         rounds_of_append_and_code_leave_few_layers, coding_takes_no_more_cpu_time_than_writing,
         many_files_share_one_era_in_ten_seconds)
