"""An operator finds, inspects and resolves replicas that differ under equal CRCs."""

import json

from equal_crcs import block, chunk_file, create, disks_with_versions, letters, overwrite, scrub
from harness import cluster, main, run, wait_until
from replication.repair_test import server_id


def two_stale_replicas_are_reported_and_the_operator_chooses():
    with cluster(meta=1) as c:
        c.wait_healthy()
        image, other, copy = c.mounts[0] / "image", c.mounts[0] / "other", c.root / "copy"
        for path in (image, other):
            create(path, "n")
        run("truncate", "-s", "8M", image)
        run("cp", image, copy)
        assert copy.read_bytes() == image.read_bytes(), "cp has taken data for a hole"
        for number, path in ((1, image), (2, image), (3, other)):
            overwrite(chunk_file(c, number, path), "o")

        found = scrub(c)
        assert set(found) == {"/image", "/other"} and letters(c, image) == "oon", found
        wait_until(lambda: disks_with_versions(c) == [3, 3], 30, "all disks to report")
        wait_until(lambda: "/image" in c.cairn("health").stdout, 30, "health to name the file")
        assert "DIVERGED" in c.cairn("fsck", check=False).stdout

        rows = json.loads(c.cairn("scrub", "inspect", found["/image"], "--json").stdout)["blocks"]
        assert len(rows) == 3 and len({row["sha256"] for row in rows}) == 2, rows
        c.cairn("scrub", "inspect", found["/image"], "--disk", server_id(c, 1), "--patch", copy)
        assert copy.read_bytes().startswith(block("o") + block("n"))

        for wrong in ([], ["--keep", 99]):
            assert c.cairn("scrub", "resolve", found["/image"], *wrong, check=False).returncode
        c.cairn("scrub", "resolve", found["/image"], "--keep", server_id(c, 3))
        assert letters(c, image) == "nnn"
        overwrite(other, "w")
        c.cairn("scrub", "resolve", found["/other"], "--dismiss")
        c.wait_healthy()
        assert not scrub(c)


if __name__ == "__main__":
    main(two_stale_replicas_are_reported_and_the_operator_chooses)
