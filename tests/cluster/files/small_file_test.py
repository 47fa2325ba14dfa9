"""Files of at most 4 KiB live in their inode: no chunkserver is needed for them, and two mounts
that write to one lose nothing of each other's (rule L6)."""

import json
import os
import random
import threading

from harness import cluster, main, wait_until

SEED = int(os.environ.get("CAIRN_SEED", random.randrange(1 << 30)))
LIMIT = 4096


def write_synced(path, data, offset=0):
    file = os.open(path, os.O_CREAT | os.O_WRONLY)
    os.pwrite(file, data, offset)
    os.fsync(file)
    os.close(file)


def small_files_need_no_chunkserver():
    with cluster(chunkservers=1, copies=1, mounts=2) as c:
        c.kill("chunk", 1)
        written = {f"f{size}": os.urandom(size) for size in (1, 100, LIMIT - 1, LIMIT)}
        for name, data in written.items():
            write_synced(c.mounts[0] / name, data)
        for name, data in written.items():
            assert (c.mounts[1] / name).read_bytes() == data, name
            assert (c.mounts[1] / name).stat().st_blocks == 8, name
        where = c.cairn("where", c.mounts[0] / "f1").stdout
        assert "stored inline on the metaservers" in where, where
        for name in written:
            (c.mounts[1] / name).unlink()
        c.empty_trash(c.mounts[1])
        # No chunks to be removed first, by a server that is away.
        wait_until(lambda: int(c.status()["inodes"]) == 1, 5, "the inodes to go")
        c.start("chunk", 1)


def a_small_file_is_cut_and_written_anew():
    with cluster(mounts=2) as c:
        data = os.urandom(100)
        for name in ("again", "shorter"):
            write_synced(c.mounts[0] / name, data)
        (c.mounts[0] / "again").write_bytes(b"text")
        os.truncate(c.mounts[0] / "shorter", 10)
        assert (c.mounts[1] / "again").read_bytes() == b"text"
        assert (c.mounts[1] / "shorter").read_bytes() == data[:10]


def a_file_that_grows_has_all_its_bytes_in_chunks():
    chance = random.Random(SEED)
    with cluster(mounts=2) as c:
        model = {}
        for number in range(100):
            path, data = c.mounts[number % 2] / f"f{number}", b""
            with open(path, "wb", buffering=0) as file:
                while len(data) < 12_000 and chance.random() < 0.8:
                    more = chance.randbytes(chance.randrange(1, 4000))
                    data += more
                    file.write(more)
                    if chance.random() < 0.7:
                        os.fsync(file.fileno())
            model[path.name] = data
        for number, (name, data) in enumerate(model.items()):
            path = c.mounts[1 - number % 2] / name
            assert path.read_bytes() == data, f"{name} (seed {SEED})"
            if number % 10 != 0:
                continue
            chunks = json.loads(c.cairn("where", path, "--json").stdout).get("chunks", [])
            assert bool(chunks) == (len(data) > LIMIT), (name, len(data), chunks)
        assert not json.loads(c.cairn("fsck", "--json").stdout)["findings"]


class Writer(threading.Thread):
    """Writes its own bytes of a file that others write to, each once and synced."""

    def __init__(self, path, places, byte):
        super().__init__()
        self.path, self.places, self.byte, self.problem = path, places, byte, None

    def run(self):
        try:
            for place in self.places:
                write_synced(self.path, self.byte, place)
        except OSError as error:
            self.problem = error


def two_mounts_that_write_one_file_keep_each_others_bytes():
    chance = random.Random(SEED)
    with cluster(mounts=2) as c:
        for number, size in enumerate([300] * 4 + [9000] * 4):
            places = chance.sample(range(size), 60)
            path = f"file{number}"
            (c.mounts[0] / path).touch()
            writers = [Writer(mount / path, places[n::2], b"ab"[n:n + 1])
                       for n, mount in enumerate(c.mounts)]
            for writer in writers:
                writer.start()
            for writer in writers:
                writer.join()
                assert writer.problem is None, (writer.problem, path, SEED)
            expected = bytearray(max(places) + 1)
            for n in range(2):
                for place in places[n::2]:
                    expected[place] = b"ab"[n]
            for mount in c.mounts:
                assert (mount / path).read_bytes() == expected, f"{path} (seed {SEED})"


if __name__ == "__main__":
    print(f"seed {SEED} (CAIRN_SEED)", flush=True)
    main(small_files_need_no_chunkserver, a_small_file_is_cut_and_written_anew,
         a_file_that_grows_has_all_its_bytes_in_chunks,
         two_mounts_that_write_one_file_keep_each_others_bytes)
