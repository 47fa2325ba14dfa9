"""A job appends to its log, and a colleague follows it with tail -f on another host."""

from team_cluster import BRANCH_OFFICE, LOGIN_NODE, WORKSTATION
from workload import ADA, BEN, PROJECTS, Workload, expect, finish


class Tail(Workload):
    area = PROJECTS
    owner = BEN
    pause_seconds = 2
    synced_lines = None

    def step(self, number):
        writer, reader = self.shell(LOGIN_NODE), self.shell(BRANCH_OFFICE, ADA)
        lines = [self.random.randbytes(self.random.randrange(1, 400)).hex() for _ in range(30)]
        text = "".join(f"{line}\n" for line in lines)
        self.synced_lines = None
        writer("[ ! -e job.log ] || mv job.log job.log.1; touch job.log")
        # SIGPIPE ends tail when head has enough.
        follow = f"(tail -n +1 -s 0.3 -f job.log || [ $? = 141 ]) | head -c {len(text)}"
        with reader.background(follow) as tail:
            writer("""while read -r line; do echo "$line"; sleep 0.2; done |
                      dd of=job.log bs=4k oflag=append conv=notrunc,fsync status=none""",
                   text.encode())
            expect("the output of tail", finish(tail).splitlines(), lines)
        self.synced_lines = lines

    def verify(self):
        if self.synced_lines:
            expect("the log", self.shell(WORKSTATION)("cat job.log").split(), self.synced_lines)
