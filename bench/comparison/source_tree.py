"""Makes the archive that the groups `tree` and `user` unpack. It is the same on every run."""

import io
import pathlib
import random
import tarfile


def write_archive(path: pathlib.Path, files: int) -> None:
    """Sizes follow those of source files: 3,000 files hold about 40 MiB in 144 directories."""
    chance = random.Random(4)
    words = ["".join(chance.choices("abcdefghijklmnopqrstuvwxyz_", k=chance.randint(2, 11)))
             for _ in range(4000)]
    with tarfile.open(path, "w", format=tarfile.GNU_FORMAT) as archive:
        for number in range(files):
            size_bytes = min(400000, int(chance.lognormvariate(8.87, 1.13)))
            body = bytearray()
            while len(body) < size_bytes:
                body += (" ".join(chance.choices(words, k=chance.randint(3, 12))) + "\n").encode()
            folder = f"src/m{number % 12:02d}/p{number // 12 % 12:02d}"
            entry = tarfile.TarInfo(f"{folder}/unit{number:04d}.{'ch'[number % 2]}")
            entry.size, entry.mtime, entry.mode = len(body), 1700000000, 0o644
            archive.addfile(entry, io.BytesIO(body))
