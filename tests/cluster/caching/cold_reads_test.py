"""Cold listings, lookups and reads go in bulk, and nothing prefetched is stale (decision 0066)."""

import concurrent.futures
import errno
import os
import subprocess
import threading

from accounting.quota_test import refused
from caching.cached_names_test import REQUESTS, SMALL, USER, as_user, cache
from harness import binaries, cluster, main, run, scaled, wait_until
from http_pages import free_port, metrics, origins, total

FILE_BYTES = 16384


def make_files(directory, count, size):
    directory.mkdir()
    contents = {f"file{number:04}": os.urandom(size) for number in range(count)}
    for name, data in contents.items():
        (directory / name).write_bytes(data)
    run(binaries() / "cairn", "sync", directory)
    return contents


def new_mount(c):
    """Returns the mount point, and a function that counts the kernel's requests."""
    c.root.chmod(0o755)
    place, port = c.root / "cold", free_port()
    place.mkdir()
    (c.mount / "probe").touch()
    c.cairn("mount", place, "-o", f"metrics={port},no_local_reads")
    c.mounts.append(place)
    cache(place / "probe")
    return place, lambda: total(metrics(f"http://127.0.0.1:{port}"), REQUESTS)


def a_long_listing_needs_few_requests_and_shows_later_changes():
    with cluster(**SMALL) as c:
        there = c.mount / "listed"
        make_files(there, 1000, 1)
        place, requests = new_mount(c)
        here = place / "listed"
        directory = os.open(here, os.O_RDONLY)
        before = requests()
        with as_user(USER):
            sizes = {entry.name: entry.stat().st_size for entry in os.scandir(directory)}
        used = requests() - before
        os.close(directory)
        print(f"{used:.0f} requests for 1,000 entries")
        assert sum(sizes.values()) == 1000 and used < 100

        grown, private, removed = list(sizes)[-3:]
        (there / grown).write_bytes(b"longer")
        assert (here / grown).stat().st_size == 6
        (there / private).chmod(0o600)
        assert (here / private).stat().st_mode & 0o777 == 0o600
        (there / removed).unlink()
        assert not (here / removed).exists()


def a_change_during_the_first_listing_is_never_hidden():
    """The recall may arrive before the kernel has created the listed inode."""
    with cluster(mounts=2, **SMALL) as c, concurrent.futures.ThreadPoolExecutor(1) as pool:
        start = threading.Barrier(2, timeout=60)
        for number in range(scaled(20, 1000, "CAIRN_LISTINGS")):
            here, there = (mount / str(number) for mount in c.mounts)
            make_files(there, 100, 0)
            names = os.listdir(there)[-10:]
            here.stat()
            listing = pool.submit(lambda path: (start.wait(), os.listdir(path)), here)
            start.wait()
            for name in names:
                (there / name).chmod(0o600)
            listing.result()
            assert {(here / name).stat().st_mode & 0o777 for name in names} == {0o600}


def a_cold_stat_needs_one_request():
    with cluster(**SMALL) as c:
        names = make_files(c.mount / "files", 500, 1)
        place, requests = new_mount(c)
        directory = os.open(cache(place / "files"), os.O_RDONLY)
        before = requests()
        sizes = [os.stat(name, dir_fd=directory).st_size for name in names]
        used = requests() - before
        os.close(directory)
        print(f"{used:.0f} requests for 500 files")
        assert sum(sizes) == 500 and used < 750


def a_change_during_the_first_lookup_is_never_hidden():
    """The recall may arrive before the kernel has created the inode. An O_PATH descriptor shows the
    attributes of that lookup, although the recall has revoked its name."""
    with cluster(mounts=2, **SMALL) as c, concurrent.futures.ThreadPoolExecutor(1) as pool:
        here, there = (mount / "files" for mount in c.mounts)
        names = make_files(there, scaled(300, 20000, "CAIRN_LOOKUPS"), 0)
        # With one CPU that is never idle, this thread takes its replies late.
        cpu = {min(os.sched_getaffinity(0))}
        pool.submit(os.sched_setaffinity, 0, cpu).result()
        pool.submit(os.setpriority, os.PRIO_PROCESS, 0, 10).result()
        start = threading.Barrier(2, timeout=60)
        with subprocess.Popen(["sh", "-c", "while :; do :; done"]) as busy:
            try:
                os.sched_setaffinity(busy.pid, cpu)
                for name in names:
                    opening = pool.submit(
                        lambda path: (start.wait(), os.open(path, os.O_PATH))[1], here / name)
                    start.wait()
                    (there / name).chmod(0o600)
                    mode = os.fstat(opening.result()).st_mode
                    os.close(opening.result())
                    assert mode & 0o777 == 0o600, name
            finally:
                busy.kill()


def files_are_read_ahead_in_live_and_frozen_trees():
    with cluster(**SMALL) as c:
        trees = {name: make_files(c.mount / name, 40, FILE_BYTES) for name in ("frozen", "live")}
        run(binaries() / "cairn", "freeze", c.mount / "frozen")
        place, _ = new_mount(c)

        def files_served():
            return sum(total(metrics(origin), "cairn_disk_read_bytes_total")
                       for origin in origins(c).values()) / FILE_BYTES

        def read(tree, names):
            with as_user(USER):
                for name in names:
                    assert (place / tree / name).read_bytes() == trees[tree][name], name

        for tree in trees:
            names, before = os.listdir(place / tree), files_served()
            read(tree, names[:10])
            wait_until(lambda: files_served() - before == 40, 20, f"readahead in the {tree} tree")
            read(tree, names[10:-3])
            assert files_served() - before == 40

        rewritten, private, removed = names[-3:]
        trees["live"][rewritten] = os.urandom(FILE_BYTES)
        with open(c.mount / "live" / rewritten, "r+b") as file:
            file.write(trees["live"][rewritten])
        read("live", [rewritten])
        (c.mount / "live" / private).chmod(0o600)
        with refused(errno.EACCES):
            read("live", [private])
        (c.mount / "live" / removed).unlink()
        with refused(errno.ENOENT):
            read("live", [removed])


if __name__ == "__main__":
    main(a_long_listing_needs_few_requests_and_shows_later_changes,
         a_change_during_the_first_listing_is_never_hidden,
         a_cold_stat_needs_one_request, a_change_during_the_first_lookup_is_never_hidden,
         files_are_read_ahead_in_live_and_frozen_trees)
