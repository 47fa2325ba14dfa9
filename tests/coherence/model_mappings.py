"""Calls of a sequence that go through mmap(2); what follows from stores without msync(2)."""

import mmap
import os
import stat
import typing

from patterns import pattern


class UnsyncedStores:
    """What was stored by mmap and has not been synced. Programs of other mounts may read the bytes
    that were there before, until one of them writes to the file (docs/consistency.md). One for all
    mounts; only one of them has such stores in a file."""

    def __init__(self):
        self._found = {}  # inode: (the mount's Mappings, [(begin, end)])

    def add(self, inode, mappings, begin, end):
        self._found.setdefault(inode, (mappings, []))[1].append((begin, end))

    def holder(self, inode):
        return self._found.get(inode, (None,))[0]

    def settle(self, inode):
        self._found.pop(inode, None)

    def hide(self, inode, reader, offset, data):
        """What `reader` read, with zeros in place of what another mount has not synced."""
        holder, ranges = self._found.get(inode, (reader, []))
        if holder is reader:
            return data
        shown = bytearray(data)
        for begin, end in ranges:
            first, last = max(0, begin - offset), min(end - offset, len(shown))
            if first < last:
                shown[first:last] = bytes(last - first)
        return bytes(shown)


class Mapping(typing.NamedTuple):
    memory: mmap.mmap
    inode: int


class Mappings:
    """Part of `Files`, which has `open`, `inodes`, `maps`, `times` and `stores`."""

    def call_map(self, slot):
        found = os.fstat(self.open[slot])
        length = found.st_size
        if length == 0 or not stat.S_ISREG(found.st_mode):
            return "nothing to map"
        memory = mmap.mmap(self.open[slot], length)
        if slot in self.maps:
            self.call_unmap(slot)
        self.maps[slot] = Mapping(memory, found.st_ino)
        return length

    def call_unmap(self, slot):
        """The kernel writes back what was stored."""
        memory, inode = self.maps.pop(slot)
        memory.close()
        self.settle_own(inode)

    def call_map_read(self, slot, offset, length):
        memory, inode = self.maps[slot]
        first, last = self._mapped(slot, offset, length)
        return self.stores.hide(inode, self, first, memory[first:last])

    def call_map_write(self, slot, offset, length, tag):
        stored = self._store(slot, offset, length, tag)
        self.call_msync(slot)
        return stored

    def call_store(self, slot, offset, length, tag):
        """Without msync. As databases do, it maps a file anew that has grown."""
        if slot not in self.maps or self.maps[slot].inode != self.inodes.get(slot) or \
                len(self.maps[slot].memory) < self.maps[slot].memory.size():
            self.call_map(slot)
        stored = self._store(slot, offset, length, tag)
        # When their time changes is each file system's own.
        self.times.ignore(self.maps[slot].inode)
        return stored

    def call_msync(self, slot):
        memory, inode = self.maps[slot]
        memory.flush()
        self.settle_own(inode)

    def _store(self, slot, offset, length, tag):
        """Pages are stored whole: of two mounts that store in one, the first one has to sync."""
        memory, inode = self.maps[slot]
        self.sync_elsewhere(inode)
        first, last = self._mapped(slot, offset, length)
        memory[first:last] = pattern(tag, last - first)
        self.stores.add(inode, self, first, last)
        return last - first

    def _mapped(self, slot, offset, length):
        """A touch behind the end of the file would be a SIGBUS."""
        memory = self.maps[slot].memory
        end = min(len(memory), memory.size())
        return min(offset, end), min(offset + length, end)

    def settle_own(self, inode):
        if self.stores.holder(inode) is self:
            self.stores.settle(inode)

    def settle_elsewhere(self, inode):
        """What another mount had stored went out before this was written."""
        if self.stores.holder(inode) is not self:
            self.stores.settle(inode)

    def sync_elsewhere(self, inode):
        """For what depends on which bytes are there."""
        holder = self.stores.holder(inode)
        if holder not in (None, self):
            for slot, mapping in holder.maps.items():
                if mapping.inode == inode:
                    holder.call_msync(slot)

    def unmap_all(self):
        for slot in list(self.maps):
            self.call_unmap(slot)
