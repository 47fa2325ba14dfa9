"""Two mounts that want the same things at the same time never wait for each other (rule L4).

Each case runs two loops against each other, one on either mount, in which the kernel holds locks
while it waits for its mount, and the other mount's change needs that very mount's answer. A cycle
would end only when the metaserver shuts one of them out, after ten seconds.
"""

import mmap
import os
import threading
import time

from harness import cluster, main

SECONDS = float(os.environ.get("CAIRN_SECONDS", 5))
LONGEST = 1.0  # of one call


def against_each_other(*loops):
    """Each is a function of the round's number; answers how long the longest call took."""
    ends = time.monotonic() + SECONDS
    longest = [0.0] * len(loops)
    rounds = [0] * len(loops)
    failures = []

    def run(which):
        try:
            while time.monotonic() < ends:
                started = time.monotonic()
                loops[which](rounds[which])
                longest[which] = max(longest[which], time.monotonic() - started)
                rounds[which] += 1
        except Exception as error:  # told by the caller's thread
            failures.append(error)

    threads = [threading.Thread(target=run, args=(which,)) for which in range(len(loops))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(SECONDS + 60)
        assert not thread.is_alive(), "a call does not return"
    assert not failures, failures
    print(f"     {rounds} rounds, the longest {max(longest) * 1000:.0f} ms", flush=True)
    assert all(rounds), rounds
    assert max(longest) < LONGEST, longest


def tolerate(call, *arguments):
    """What the other mount did meanwhile may make a call pointless."""
    try:
        call(*arguments)
    except (FileNotFoundError, FileExistsError):
        pass


def mkdir_and_rename():
    with cluster(mounts=2) as c:
        a, b = c.mounts
        (a / "d").mkdir()

        def make(i):
            tolerate(os.mkdir, a / "d" / str(i))
            tolerate(os.rmdir, a / "d" / str(i))

        def rename(_):
            tolerate(os.rename, b / "d", b / "e")
            tolerate(os.rename, b / "e", b / "d")

        against_each_other(make, rename)


def rename_and_rename():
    with cluster(mounts=2) as c:
        a, b = c.mounts
        for name in ("one", "two"):
            (a / name).mkdir()
        (a / "one" / "x").write_text("x")
        against_each_other(
            lambda _: (tolerate(os.rename, a / "one/x", a / "two/x"),
                       tolerate(os.rename, a / "two/x", a / "one/y")),
            lambda _: (tolerate(os.rename, b / "one/y", b / "two/x"),
                       tolerate(os.rename, b / "two/x", b / "one/x")))


def read_and_invalidate():
    with cluster(mounts=2) as c:
        a, b = c.mounts
        size = 4 << 20
        (a / "f").write_bytes(bytes(size))
        reader = os.open(a / "f", os.O_RDONLY)
        writer = os.open(b / "f", os.O_WRONLY)
        with mmap.mmap(reader, size, mmap.MAP_SHARED, mmap.PROT_READ) as pages:
            against_each_other(lambda i: (os.pread(reader, 1 << 20, i % 4 << 20), pages[i % size]),
                               lambda i: os.pwrite(writer, b"x" * 4096, i * 4096 % size))
        os.close(reader)
        os.close(writer)


def writeback_and_invalidate():
    with cluster(mounts=2) as c:
        a, b = c.mounts
        size = 1 << 20
        (a / "f").write_bytes(bytes(size))
        file = os.open(a / "f", os.O_RDWR)
        other = os.open(b / "f", os.O_RDWR)

        def write_pages(i):
            pages[i * 4096 % size] = i % 256
            if i % 16 == 0:
                pages.flush()

        with mmap.mmap(file, size) as pages:
            against_each_other(write_pages,
                               lambda i: (os.pwrite(other, b"y" * 100, i * 4096 % size + 2000),
                                          os.pread(other, 4096, 0)))
        os.close(file)
        os.close(other)


if __name__ == "__main__":
    main(mkdir_and_rename, rename_and_rename, read_and_invalidate, writeback_and_invalidate)
