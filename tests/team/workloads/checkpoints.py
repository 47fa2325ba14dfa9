"""A training job saves checkpoints by rename, and keeps the last two."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import ADA, DEV, MIB, Workload, expect


class Checkpoints(Workload):
    owner = DEV
    pause_seconds = 10

    def set_up(self):
        self.saved = {}

    def step(self, number):
        job, name = self.shell(WORKSTATION), f"epoch-{number}"
        digest = job.write("partial", self.random.randbytes(self.random.randrange(20 * MIB)))
        job(f"mv partial {name}; ln -sfn {name} latest; sync .")
        self.saved[name] = digest
        expect("the latest checkpoint", self.shell(LOGIN_NODE, ADA).sha256("latest"), digest)
        for old in list(self.saved)[:-2]:
            del self.saved[old]
            job(f"rm {old}")

    def verify(self):
        for name, digest in self.saved.items():
            expect(name, self.shell(LOGIN_NODE, ADA).sha256(name), digest)
