"""The kernel cannot write pages of chunks to the disk, and tells another process of it first."""

import contextlib
import os

from harness import cluster, main, mount_image, run, wait_until

FILES = 40
FILE_BYTES = 100_000


@contextlib.contextmanager
def disk_in_a_pool(c, number):
    """The disk of chunkserver `number` lies in a pool of memory, as thin volumes do: once that is
    full, nothing new can be written out. Its index lies elsewhere: only chunks are hit. Root."""
    place, pool, kept = c.directory / f"chunk{number}", c.root / "pool", c.root / "kept"
    c.stop("chunk", number)
    pool.mkdir()
    run("mount", "-t", "tmpfs", "-o", "size=400M", "none", pool)
    with open(pool / "disk", "wb") as file:
        file.truncate(2 << 30)
    run("mkfs.ext4", "-q", "-O", "^has_journal", "-E", "lazy_itable_init=0,nodiscard", "-N", 2000,
        pool / "disk")
    place.rename(kept)
    place.mkdir()
    mount_image(pool / "disk", place)
    try:
        run("cp", "-a", f"{kept}/.", place)
        run("mount", "--bind", kept / "index", place / "index")
        c.start("chunk", number)
        yield pool
    finally:
        for mounted in (place / "index", place, pool):
            run("umount", "-l", mounted, check=False)


def write(c, first):
    """FILES files, named by numbers from `first` on; their chunks are in the page cache then."""
    chunks = len(c.chunk_files(1)) + FILES
    for number in range(first, first + FILES):
        (c.mount / str(number)).write_bytes(os.urandom(FILE_BYTES))
    wait_until(lambda: sum(path.stat().st_size >= FILE_BYTES
                           for path in c.chunk_files(1)) == chunks,
               30, "the chunkserver to have all files")


def a_lost_page_counts_as_a_power_cut_although_another_process_heard_first():
    with cluster(meta=1, chunkservers=1, copies=1) as c, disk_in_a_pool(c, 1) as pool:
        c.wait_healthy()
        chunks = c.directory / "chunk1" / "chunks"
        write(c, 0)
        run("sync", "-f", chunks)  # all directories are there
        room = os.statvfs(pool)
        with open(pool / "ballast", "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, room.f_bavail * room.f_frsize)
        write(c, FILES)
        assert run("sync", "-f", chunks, check=False).returncode != 0, "write-back did not fail"
        (pool / "ballast").unlink()
        wait_until(lambda: "\nlosses 1\n" in (chunks.parent / "identity").read_text(), 90,
                   "the disk to open as after a power cut")
        # Without a journal the file system may have lost its own blocks, and then answers EIO.
        log = c.directory / "log/chunk1.log"
        wait_until(lambda: "back in service" in log.read_text()
                   or any("readmit" in item["text"] for item in c.health()),
                   30, "the disk to return or to fail")
        assert "reason=syncfs" in log.read_text()


if __name__ == "__main__":
    main(a_lost_page_counts_as_a_power_cut_although_another_process_heard_first)
