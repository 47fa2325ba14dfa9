"""Two users on two hosts write until their directory's quota stops them."""

import json

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import ADA, DEV, MIB, PROJECTS, Workload, expect, together

LIMIT = 4 * MIB
FILL = """dd if=/dev/urandom of=$UID bs=100k count=60 status=none 2> ~/$UID && exit 1
          sync $UID; grep -q 'Disk quota exceeded' ~/$UID || { cat ~/$UID; exit 1; }"""


class Quota(Workload):
    area = PROJECTS
    pause_seconds = 15

    def set_up(self):
        self.cluster.admin("quota", "set", "--path", self.directory, "--bytes", LIMIT)

    def step(self, number):
        ada, dev = self.shell(WORKSTATION, ADA), self.shell(LOGIN_NODE, DEV)
        try:
            together((dev, FILL), (ada, FILL))
            used = sum(map(int, ada("stat -c %s ./*").split()))
            assert used <= LIMIT, f"{used} bytes are stored under a quota of {LIMIT}"
            expect("cairn du", int(json.loads(dev("cairn du -s --json"))["bytes"]), used)
        finally:
            ada("rm -f ./*")
