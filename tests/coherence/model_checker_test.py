"""Does the model test find what is wrong, and make it small? Plays on local directories, one side
of which has a fault; they are in memory, for speed."""

import os
import signal
import sys
import tempfile

from clusters import main
from hunt import script, smallest
from model_files import Files
from model_mappings import UnsyncedStores
from model_play import ModelGame
from model_steps import FAMILIES
from shrink import shrink
from steps import parse_steps


class ForgetsTruncation(Files):
    def call_ftruncate(self, slot, length):
        os.fstat(self.open[slot])


class KeepsTheOldName(Files):
    """A rename that leaves the source where it was, if that is a file."""
    def call_rename(self, source, target, flags=0):
        super().call_rename(source, target, flags)
        if os.path.isfile(self._path(target)):
            os.link(self._path(target), self._path(source))


class AppendsInFront(Files):
    def call_write(self, slot, length, tag):
        return self.call_pwrite(slot, 0, length, tag) if self.call_seek(slot, 0, "SEEK_CUR") == 0 \
            else super().call_write(slot, length, tag)


class ForgetsTheTime(Files):
    def call_chmod(self, name, mode):
        times = os.stat(self._path(name))
        super().call_chmod(name, mode)
        os.utime(self._path(name), ns=(times.st_atime_ns, times.st_mtime_ns + 1))


class ListingsTellOldSizes(Files):
    """What was not synced in a file that has grown since is gone when a listing goes on."""
    sizes = {}

    def call_list_begin(self, name):
        super().call_list_begin(name)
        with os.scandir(self._path(name)) as entries:
            self.sizes = {entry.inode(): entry.stat(follow_symlinks=False).st_size
                          for entry in entries}

    def call_list_on(self):
        for memory, inode in self.maps.values():
            has_grown = memory.size() > self.sizes.get(inode, memory.size())
            if has_grown and self.stores.holder(inode) is self:
                memory[:] = bytes(len(memory))
        return super().call_list_on()


class Crashes(Files):
    def call_mkfifo(self, name, mode):
        os.kill(os.getpid(), signal.SIGBUS)


def first_difference(kind, runs):
    """(small sequence, difference) or None"""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as local, \
            tempfile.TemporaryDirectory(dir="/dev/shm") as mounted:
        for place in (local, mounted):
            os.chmod(place, 0o755)
        game = ModelGame([mounted, mounted], local, FAMILIES, kind=kind)
        for run in range(runs):
            steps = game.choose(f"checker/{run}", 200)
            difference = game.play(steps)
            if difference:
                steps, difference, _ = smallest(game, steps, difference)
                assert game.play(parse_steps(script(steps, difference))), "its text does not replay"
                return steps, difference
    return None


def a_local_directory_agrees_with_itself():
    assert first_difference(Files, 15) is None


def every_fault_is_found_and_made_small():
    for kind in (ForgetsTruncation, KeepsTheOldName, AppendsInFront, ForgetsTheTime,
                 ListingsTellOldSizes, Crashes):
        found = first_difference(kind, 20)
        assert found, f"{kind.__name__} was not found"
        assert len(found[0]) <= 8, f"{kind.__name__}:\n{script(*found)}"


def what_does_not_matter_is_left_out():
    found = shrink(range(100), lambda steps: {17, 60, 61} <= set(steps))
    assert found == [17, 60, 61], found


def only_unsynced_stores_within_a_read_are_hidden():
    stores = UnsyncedStores()
    for begin, end in ((0, 7), (12, 14), (30, 40)):
        stores.add(1, "writer", begin, end)
    assert stores.hide(1, "reader", 10, b"abcdef") == b"ab\0\0ef"


if __name__ == "__main__":
    sys.exit(main(a_local_directory_agrees_with_itself, every_fault_is_found_and_made_small,
                  what_does_not_matter_is_left_out, only_unsynced_stores_within_a_read_are_hidden))
