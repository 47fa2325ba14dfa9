"""Reads go on at once when servers freeze, because every copy can answer them."""

import os
import signal

from harness import cluster, freeze, main

FILES = 24


def write_settled(c, name, data):
    """The read makes the writes finish. The sync then tells the replicas that they have."""
    with open(c.mounts[0] / name, "wb", buffering=0) as file:
        file.write(data)
        assert (c.mounts[2] / name).read_bytes() == data
        os.fsync(file.fileno())


def one_copy_answers_before_the_cluster_has_noticed_that_the_others_froze():
    with cluster(mounts=3) as c:
        contents = {f"file{number}": os.urandom(300_000) for number in range(FILES)}
        for name, data in contents.items():
            write_settled(c, name, data)
        assert sorted(os.listdir(c.mounts[1])) == sorted(contents)
        pids = [c.pid(f"chunk{number}") for number in (1, 2)]
        for pid in pids:
            freeze(pid)
        try:
            for name, data in contents.items():
                assert (c.mounts[1] / name).read_bytes() == data, name
            assert "CHUNKSERVER_DOWN" not in c.health_codes()
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGCONT)


if __name__ == "__main__":
    main(one_copy_answers_before_the_cluster_has_noticed_that_the_others_froze)
