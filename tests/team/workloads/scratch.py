"""A job overwrites its intermediate results in the one-copy scratch directory."""

import hashlib

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import BEN, DEV, KIB, SCRATCH, Workload, expect


class Scratch(Workload):
    area = SCRATCH
    owner = DEV

    def set_up(self):
        self.synced = {}

    def step(self, number):
        name = f"sorted-{number % 6}"
        lines = self.random.randbytes(self.random.randrange(1, 600) * KIB).hex(" ", 64).split()
        self.synced.pop(name, None)
        self.shell(LOGIN_NODE)(f"sort -o {name}; sync {name}", "\n".join(lines).encode())
        self.synced[name] = hashlib.sha256(("\n".join(sorted(lines)) + "\n").encode()).hexdigest()

    def verify(self):
        for name, digest in self.synced.items():
            expect(name, self.shell(WORKSTATION, BEN).sha256(name), digest)
