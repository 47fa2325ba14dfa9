"""A user takes a snapshot, changes a tree and a clone of it, and restores the snapshot."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import BEN, KIB, Workload, expect


class Experiment(Workload):
    owner = BEN
    pause_seconds = 12

    def set_up(self):
        self.trees = {}
        self.unfinished_on = None

    def step(self, number):
        # A mount reports lost writes to each directory above, until it removes the files itself.
        chosen = self.random.choice([WORKSTATION, LOGIN_NODE])
        self.unfinished_on = self.unfinished_on or chosen
        ben = self.shell(self.unfinished_on)
        self.trees = {}
        self.generate_tree("model", 12, (KIB, 30 * KIB, 300 * KIB))
        original = ben.manifest("~/model")
        ben("""for name in $(ls .snapshots 2>/dev/null | grep ^before-); do
                 cairn snapshot rm . $name
               done
               rm -rf ./* ~/trial; cp -a ~/model .; cp -a ~/model ~/trial; sync .""")
        ben(f"cairn snapshot create . before-{number}")
        self.trees[f".snapshots/before-{number}/model"] = original
        ben("cairn clone model trial")
        offset = self.random.randrange(100 * KIB)
        for tree in ("model", "trial", "~/trial"):
            ben(f"""cd {tree}; rm -r 'part 1'; truncate -s {offset} 'part 2'/*
                    for file in 'part 3'/*; do
                      seq 3000 | dd of="$file" seek={offset}B bs=8k conv=notrunc status=none
                    done; sync .""")
        self.trees["trial"] = ben.manifest("~/trial")
        ben(f"cairn snapshot restore model before-{number} --replace")
        self.trees["model"] = original
        self.unfinished_on = None

    def verify(self):
        for tree, manifest in self.trees.items():
            if self.cluster.has_failed_over and tree.startswith(".snapshots"):
                continue  # A mirror copies no other snapshots.
            expect(tree, self.shell(LOGIN_NODE).manifest(tree), manifest)
