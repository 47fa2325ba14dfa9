"""Two clones of one image are overwritten and trimmed, so that their shared blocks are freed."""

import hashlib

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import MIB, Workload, expect

SIZE = 4 * MIB
STEPS_PER_CLONE = 4


class Clones(Workload):
    pause_seconds = 15
    images = None

    def step(self, number):
        shell, images = self.shell(WORKSTATION), self.images
        self.images = None
        if not images:
            images = {"one": bytearray(self.random.randbytes(SIZE))}
            shell.write("one", bytes(images["one"]))
        if "two" not in images or number % STEPS_PER_CLONE == 0:
            shell("rm -f two; cairn trash empty .; cairn clone one two")
            images["two"] = images["one"].copy()
        for name, image in images.items():
            start, hole = self.random.randrange(SIZE - MIB), self.random.randrange(SIZE - MIB)
            image[start:start + MIB] = data = self.random.randbytes(MIB)
            image[hole:hole + MIB // 4] = bytes(MIB // 4)
            shell(f"""dd of={name} bs=1M seek={start} oflag=seek_bytes conv=notrunc,fsync
                      fallocate -p -o {hole} -l {MIB // 4} {name}""", data)
        self.images = images

    def verify(self):
        for name, image in (self.images or {}).items():
            expect(name, self.shell(LOGIN_NODE).sha256(name), hashlib.sha256(image).hexdigest())
