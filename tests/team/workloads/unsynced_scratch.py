"""A user keeps writing one-copy files without a sync, so that a fault loses or blocks some."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import DEV, SCRATCH, Workload


class UnsyncedScratch(Workload):
    area = SCRATCH
    owner = DEV

    def step(self, number):
        for mount in (LOGIN_NODE, WORKSTATION):
            self.shell(mount)(f"""rm -f {mount.name}-{number - 8}-*
                for n in $(seq 8); do seq 3000 > {mount.name}-{number}-$n; done""")

    def verify(self):
        """Nothing was acknowledged. The other workloads show that these files do them no harm."""
