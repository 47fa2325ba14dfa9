"""Workers of two users on two hosts process the jobs of a third."""

import hashlib

from team_cluster import BRANCH_OFFICE, LOGIN_NODE, WORKSTATION
from workload import BEN, CHO, PROJECTS, Workload, expect, together

# Each job has two outputs: its result, and a file that it writes without syncing.
WORK = """cairn queue work jobs --results results --until-empty -- sh -ec \
          'read -r n; seq $n > frames/$CAIRN_JOB_NAME; echo $n'"""


class QueueWorkers(Workload):
    area = PROJECTS
    pause_seconds = 8

    def set_up(self):
        self.ada = self.shell(BRANCH_OFFICE)
        self.ada("mkdir jobs results frames; cairn queue create jobs")
        self.submitted = {}

    def step(self, number):
        sizes = [str(self.random.randrange(1, 4000)) for _ in range(6)]
        self.ada("cairn queue put jobs --lines", "\n".join(sizes).encode())
        names = [name for name in self.ada("ls jobs").split() if name not in self.submitted]
        expect("the new jobs", self.ada(f"cd jobs; awk 1 {' '.join(names)}").split(), sizes)
        self.submitted.update(zip(names, sizes))
        together((self.shell(WORKSTATION, BEN), WORK), (self.shell(LOGIN_NODE, CHO), WORK))
        left = self.ada("ls jobs").split()
        expect("jobs that the workers have left", [name for name in names if name in left], [])

    def verify(self):
        waiting = self.ada("ls jobs").split()
        for name in sorted(self.submitted.keys() - waiting):
            size = self.submitted.pop(name)
            frame = "".join(f"{line + 1}\n" for line in range(int(size))).encode()
            found = self.ada(f"cat results/{name}; sha256sum < frames/{name}; rm */{name}")
            expect(f"the output of acknowledged job {name}", found.split()[:2],
                   [size, hashlib.sha256(frame).hexdigest()])
