"""The branch office uploads a data set over its slow link, and keeps it up to date."""

from team_cluster import BRANCH_OFFICE, WORKSTATION
from workload import ADA, CHO, MIB, PROJECTS, Workload, expect


class Rsync(Workload):
    area = PROJECTS
    owner = CHO
    pause_seconds = 40
    uploaded = None

    def step(self, number):
        cho = self.shell(BRANCH_OFFICE)
        if not self.uploaded:
            cho("rm -rf set")
        self.uploaded = None
        self.generate_tree("set", 60, (MIB,))
        how = self.random.choice(["", "--inplace", "--delay-updates"])
        cho(f"rsync -rlpt --modify-window=-1 --delete {how} ~/set .; sync set")
        self.uploaded = cho.manifest("~/set")

    def verify(self):
        if self.uploaded:
            expect("the data set", self.shell(WORKSTATION, ADA).manifest("set"), self.uploaded)
