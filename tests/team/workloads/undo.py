"""A user deletes a tree by accident, and restores it from the trash on another host."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import CHO, HOME, KIB, Workload, expect


class Undo(Workload):
    area = HOME
    owner = CHO
    pause_seconds = 12
    restored = None

    def step(self, number):
        here, there = map(self.shell, self.random.sample([WORKSTATION, LOGIN_NODE], 2))
        self.restored = None
        self.generate_tree("thesis", 16, (0, KIB, 50 * KIB))
        here("rm -rf thesis; cp -a ~/thesis .; sync .; rm -r thesis")
        there("cairn trash restore thesis")
        self.restored = here.manifest("~/thesis")
        expect("the restored tree", there.manifest("thesis"), self.restored)

    def verify(self):
        if self.restored:
            expect("the tree", self.shell(WORKSTATION).manifest("thesis"), self.restored)
