"""The wall clock of all servers, mounts and commands is set back, and nothing stops.

The machine's clock is never set. The processes read one that is ahead of the kernel's, so a wait
for a time on the wall clock lasts that much too long, as it does when the clock is set back.
"""

import contextlib
import os
import pathlib
import struct
import tempfile
import time
import unittest.mock

from harness import SOURCE, cluster, main, run

AHEAD = 3600
STEP = 1800  # Certificates are valid from an hour before they were made.


@contextlib.contextmanager
def shifted_wall_clock():
    """Yields a function that sets how far the clock of all programs started meanwhile is ahead."""
    with tempfile.TemporaryDirectory() as directory, open(f"{directory}/shift", "wb") as shift:
        def set_ahead(seconds):
            os.pwrite(shift.fileno(), struct.pack("q", seconds), 0)
        set_ahead(AHEAD)
        library = f"{directory}/shifted_wall_clock.so"
        run("cc", "-shared", "-fPIC", "-o", library,
            SOURCE / "tests/cluster/consensus/shifted_wall_clock.c")
        with unittest.mock.patch.dict(os.environ, LD_PRELOAD=library, CAIRN_CLOCK_SHIFT=shift.name):
            yield set_ahead


def copy_between_mounts(c, name):
    """Returns how far the new file's time is ahead of the machine's clock."""
    run("dd", f"if={__file__}", f"of={c.mounts[0] / name}", "bs=1M", "conv=sync,fsync", timeout=60)
    run("cmp", c.mounts[0] / name, c.mounts[1] / name, timeout=60)
    return (c.mounts[1] / name).stat().st_mtime - time.time()


def a_frozen_leader_is_replaced_after_the_clock_was_set_back():
    with shifted_wall_clock() as set_ahead, cluster(chunkservers=1, copies=1, mounts=2) as c:
        for name in c.server_names():
            assert "shifted_wall_clock" in pathlib.Path(f"/proc/{c.pid(name)}/maps").read_text()
        assert copy_between_mounts(c, "before") > AHEAD - 60
        set_ahead(AHEAD - STEP)
        copy_between_mounts(c, "after")

        # A frozen server closes no connection. Only timers end the calls to it: those of Raft, of
        # the mounts, and of gRPC in the chunkserver and in the commands.
        frozen = c.leader()
        c.pause("meta", frozen)
        copy_between_mounts(c, "without_the_leader")
        assert c.leader(seconds=60) != frozen
        c.resume("meta", frozen)
        c.wait_healthy()
        c.down()


if __name__ == "__main__":
    main(a_frozen_leader_is_replaced_after_the_clock_was_set_back)
