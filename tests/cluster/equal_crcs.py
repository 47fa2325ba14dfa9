"""Blocks that all have the CRC32C of zeros, and what the disks of a cluster hold of them."""

import json
import os

BLOCK = 4096


def block(letter):
    data, crc = letter.encode() * (BLOCK - 4), 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return data + crc.to_bytes(4, "little")


def overwrite(path, letter, blocks=1):
    with open(path, "r+b") as file:
        file.write(block(letter) * blocks)
        file.flush()
        os.fsync(file)


def create(path, letter):
    path.touch()
    overwrite(path, letter, blocks=300)


def chunk_file(cluster, number, path):
    name = f"{path.stat().st_ino:016x}-00000000"
    return next(file for file in cluster.chunk_files(number) if file.name == name)


def letters(cluster, path):
    """The first byte of the file on each of three chunkservers."""
    return "".join(chr(chunk_file(cluster, number, path).read_bytes()[0]) for number in (1, 2, 3))


def scrub(cluster):
    """Returns the IDs of the diverged files by their paths."""
    answer = cluster.cairn("scrub", "start", "--wait", "--json", check=False)
    found = {chunk["path"]: chunk["id"] for chunk in json.loads(answer.stdout)["diverged"]}
    assert answer.returncode == (7 if found else 0), answer
    return found


def disks_with_versions(cluster):
    answer = cluster.cairn("scrub", "diverged", "--json", check=False)
    return [len(chunk["disks"]) for chunk in json.loads(answer.stdout)["diverged"]]
