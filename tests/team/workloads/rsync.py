"""The branch office uploads a data set over its slow link, and keeps it up to date."""

from team_cluster import BRANCH_OFFICE, WORKSTATION
from workload import ADA, CHO, MIB, PROJECTS, Workload, expect

FILES = 60


class Rsync(Workload):
    area = PROJECTS
    owner = CHO
    pause_seconds = 40
    uploaded = None

    def step(self, number):
        cho = self.shell(BRANCH_OFFICE)
        if self.uploaded and number % 4 != 0:
            how = self.random.choice(["", "--inplace", "--delay-updates"])
            upload = f"rsync -rlpt --modify-window=-1 --delete {how} ~/set ."
        else:
            upload = "rm -rf set; cp -r ~/set ."
        self.uploaded = None
        self.generate_tree("set", FILES, (MIB,))
        before = self.cluster.sent_bytes(BRANCH_OFFICE)
        cho(f"{upload}; sync set")
        self.uploaded = cho.manifest("~/set")
        sent = (self.cluster.sent_bytes(BRANCH_OFFICE) - before) // MIB
        assert sent < 2 * FILES, f"the host has sent {sent} MiB to upload {FILES} MiB"

    def verify(self):
        if self.uploaded:
            expect("the data set", self.shell(WORKSTATION, ADA).manifest("set"), self.uploaded)
