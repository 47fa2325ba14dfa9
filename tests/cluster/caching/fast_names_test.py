"""Mounts queue their changes in everyday cases too (decision 0044). The log entries show it."""

import errno
import os

from caching.delegation_test import assert_same_outcomes
from harness import cluster, main
from name_cases import USER, Place, mounts_by_kind

SMALL = {"meta": 1, "chunkservers": 1, "copies": 1}
NAMES = [f"file{number}" for number in range(1000)]
# A queue is sent every 0.1 s, so a slow machine needs more entries. Without one there are 1,000.
FEW_ENTRIES = 300


def entries_for(c, action, *arguments):
    def applied():
        return c.meta_ls()["members"][0]["applied_index"]

    before = applied()
    action(*arguments)
    return applied() - before


def assert_few_entries(c, what, action, *arguments):
    entries = entries_for(c, action, *arguments)
    print(f"{what}: {entries} entries")
    assert entries < FEW_ENTRIES, what


def confined_mounts_queue_their_changes():
    with cluster(**SMALL) as c:
        for kind, make in mounts_by_kind(c).items():
            place = make(kind)
            assert_few_entries(c, f"{kind} creates", place.create, NAMES)
            large = os.urandom(100_000)
            place.create(["large"], large)
            seen = c.mount / "work" / kind
            assert (seen / "large").read_bytes() == large and (seen / "file7").read_bytes() == b"x"
            assert (seen / "large").stat().st_uid == place.user
            assert_few_entries(c, f"{kind} removes", place.remove, NAMES)
            assert os.listdir(seen) == ["large"]
        assert_same_outcomes(c)


def a_caller_that_the_mount_cannot_speak_for_is_still_squashed():
    with cluster(**SMALL) as c:
        place = mounts_by_kind(c)["squashed"]("shared")
        seen = c.mount / "work/shared"
        seen.chmod(0o777)
        for name in NAMES[:20]:
            place.create([f"user-{name}", f"more-{name}"])
            Place(place.directory, user=0).create([f"root-{name}"])
        owners = {(path.name[:4], path.stat().st_uid) for path in seen.iterdir()}
        assert owners == {("user", USER), ("more", USER), ("root", 65534)}, owners
        assert_same_outcomes(c)


def a_listing_elsewhere_costs_few_entries():
    with cluster(mounts=2, **SMALL) as c:
        place = Place(c.mount / "listed")
        place.directory.mkdir()
        place.create(NAMES)
        other = c.mounts[1] / "listed"
        assert sum(entry.stat().st_size for entry in os.scandir(other)) == len(NAMES)
        assert_few_entries(c, "removes", place.remove, os.listdir(place.directory)[1:])
        assert [entry.stat().st_size for entry in os.scandir(other)] == [1]
        assert_same_outcomes(c)


def a_large_directory_costs_few_entries_and_survives_a_change_of_leader():
    old = [f"old{number}" for number in range(40_000)]
    with cluster(mounts=2, chunkservers=1, copies=1) as c:
        (c.mounts[1] / "large").mkdir()
        Place(c.mounts[1] / "large").create(old)
        place = Place(c.mount / "large")
        assert_few_entries(c, "creates", place.create, NAMES)
        try:
            place.create(["old12345"])
            raise AssertionError("a name was made twice")
        except OSError as error:
            assert error.errno == errno.EEXIST, error
        assert_few_entries(c, "removes", place.remove, old[:1000])
        for name in old[1000:2000]:
            os.unlink(place.directory / name)
            if name == "old1500":
                c.kill("meta", c.leader())
        assert sorted(os.listdir(c.mounts[1] / "large")) == sorted(old[2000:] + NAMES)
        assert_same_outcomes(c)


if __name__ == "__main__":
    main(confined_mounts_queue_their_changes,
         a_caller_that_the_mount_cannot_speak_for_is_still_squashed,
         a_listing_elsewhere_costs_few_entries,
         a_large_directory_costs_few_entries_and_survives_a_change_of_leader)
