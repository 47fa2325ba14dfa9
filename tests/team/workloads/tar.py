"""An archive is written on one host, unpacked on a second, and compared on a third."""

from team_cluster import BRANCH_OFFICE, LOGIN_NODE, WORKSTATION
from workload import DEV, KIB, PROJECTS, Workload, expect


class Tar(Workload):
    area = PROJECTS
    owner = DEV
    pause_seconds = 12
    unpacked = None

    def step(self, number):
        packer, unpacker, self.reader = map(
            self.shell, self.random.sample([WORKSTATION, LOGIN_NODE, BRANCH_OFFICE], 3))
        self.unpacked = None
        self.generate_tree("tree", 40, (0, 100, 2 * KIB, 4 * KIB, 4 * KIB + 1, 70 * KIB))
        packer(f"rm -rf tree; tar -C ~ --owner={DEV} -cf tree.tar tree; sync tree.tar")
        unpacker("tar -xpf tree.tar; sync .")
        self.unpacked = packer.manifest("~/tree")

    def verify(self):
        if self.unpacked:
            self.reader("tar --compare -f tree.tar")
            expect("the unpacked tree", self.reader.manifest("tree"), self.unpacked)
