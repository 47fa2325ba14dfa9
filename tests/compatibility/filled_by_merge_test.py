#!/usr/bin/env python3
"""A cluster that release 0.3 has filled by merging layers recovers after the upgrade."""

import os

from released import HERE, NEW, old_programs
from harness import cluster, main, run, sha256, wait_until
from mixed_cluster import using
from snapshots.retained_space_test import MIB, fits, free_mebibytes, is_merged, write_at


def the_space_comes_back_after_the_upgrade():
    old = old_programs(HERE / "releases/0.3")
    with using(old), cluster(meta=1) as c:
        c.give_disks(400)
        recording = c.mount / "recording"
        write_at(recording, 0, os.urandom(MIB))
        run(old / "cairn", "snapshot", "create", c.mount, "hourly")
        write_at(recording, MIB, os.urandom(200 * MIB))
        digest = sha256(recording)
        run(old / "cairn", "snapshot", "rm", c.mount, "hourly")
        log = c.directory / "log/meta1.log"
        wait_until(lambda: "cannot be folded" in log.read_text()
                   or "LAST_COPY" in c.health_codes(), 120, "the merge to fill the disks")
        print("  before the upgrade:", sorted(set(c.health_codes())))
        c.cairn("dev", "down")
        with using(NEW):
            c.up()
            c.cairn("upgrade", "finalize")
            wait_until(lambda: free_mebibytes(c.mount) > 60 and is_merged(recording), 200, "space")
            assert sha256(recording) == digest and fits(c.mount, 10)
            c.wait_healthy()
            c.cairn("fsck")


if __name__ == "__main__":
    main(the_space_comes_back_after_the_upgrade)
