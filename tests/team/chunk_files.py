"""Reads the chunkservers' disks directly. docs/formats/chunk_store.md describes the layout."""

import contextlib
import hashlib
import pathlib
import re
import struct
from typing import Any

from machines import Disk
from store_rows import stored_keys

CHUNK_BYTES = 16 << 20
MOVED_CHUNK = re.compile(r"(?!00000)[0-9a-f]{16}-")  # The upper 20 bits count the moves.


def chunk_files(disk: Disk) -> list[pathlib.Path]:
    return list(disk.data.glob("chunks/*/*"))


def orphaned_bytes(disk: Disk) -> int:
    """Leaves out the files of recoveries, which a server deletes as soon as it needs the space."""
    return sum(path.stat().st_blocks * 512 for path in disk.data.glob("aside/*")
               if not path.name.endswith("-recovery"))


def wanted_copies(disks: dict[str, Disk], pools: list[dict[str, Any]]) -> dict[str, int]:
    """Maps the name of each chunk file to the number of copies of its pool."""
    copies = {generation["first_group"] + number: pool["copies"]
              for pool in pools for generation in [pool, *pool["earlier"]]
              for number in range(generation["group_count"])}
    listed = (struct.unpack(">xIQI", key) for disk in disks.values()
              for key in stored_keys(disk.data) if key.startswith(b"g"))
    return {f"{layer:016x}-{index:08x}": copies[group] for group, layer, index in listed}


def differing_replicas(disks: dict[str, Disk], copies: dict[str, int]) -> list[str]:
    """Compares the chunk files. Zeros at the end of one are the same as no bytes there."""
    replicas: dict[str, dict[str, str]] = {chunk: {} for chunk in copies}
    for server, disk in disks.items():
        for path in chunk_files(disk):
            try:
                data = path.read_bytes().rstrip(b"\0")
            except FileNotFoundError:
                continue
            digest = f"{len(data)}:{hashlib.sha256(data).hexdigest()[:16]}"
            replicas.setdefault(path.name, {})[server] = digest
    if not replicas:
        return ["there are no chunk files"]
    for chunk, digests in list(replicas.items()):
        if not digests and copies[chunk] == 1 and MOVED_CHUNK.match(chunk):
            del replicas[chunk]  # An empty part needs no file. The scrub finds a lost one.
    return [f"the {copies.get(chunk, 0)} replicas of {chunk} are {digests}"
            for chunk, digests in replicas.items()
            if len(set(digests.values())) > 1 or len(digests) != copies.get(chunk)]


def mix_bits(value: int) -> int:
    value = (value + 0x9E3779B97F4A7C15) % 2 ** 64
    value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9 % 2 ** 64
    value = (value ^ value >> 27) * 0x94D049BB133111EB % 2 ** 64
    return value ^ value >> 31


def surplus_bytes(disks: dict[str, Disk], layers: list[int], file_size: int) -> int:
    """The most space that a disk uses for its chunks of a file beyond their lengths."""
    def surplus(disk: Disk, index: int) -> int:
        by_inode = {}  # Layers may share a file.
        for layer in layers:
            folder = mix_bits(mix_bits(layer) + index) % 256
            with contextlib.suppress(OSError):
                status = (disk.data / f"chunks/{folder:02x}/{layer:016x}-{index:08x}").stat()
                by_inode[status.st_ino] = status.st_blocks * 512
        return max(0, sum(by_inode.values()) - min(CHUNK_BYTES, file_size - index * CHUNK_BYTES))

    return max(sum(surplus(disk, index) for index in range(file_size // CHUNK_BYTES + 1))
               for disk in disks.values())
