"""A user breaks a site and rolls it back to a snapshot, which another host then sees."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import KIB, Workload, expect


class Rollback(Workload):
    pause_seconds = 30
    restored = None

    def step(self, number):
        here, there = map(self.shell, self.random.sample([WORKSTATION, LOGIN_NODE], 2))
        self.restored = None
        self.generate_tree("site", 12, (0, KIB, 50 * KIB))
        here("""[ ! -d .snapshots/release ] || cairn snapshot rm . release
                rm -rf site*; cp -a ~/site .; sync .; cairn snapshot create . release
                find site -type f -exec truncate -s 5 {} +; echo bad > site/new; sync .""")
        inode, broken = there("stat -c %i site"), there.manifest("site")
        here("cairn snapshot restore site release --replace; mv site.before-restore-* site.old")
        self.restored = here.manifest("~/site")
        expect("the directory's inode", there("stat -c %i site"), inode)
        expect("the replaced tree", there.manifest("site.old"), broken)
        expect("the snapshot from above", there.manifest("site/.snapshots/release"), self.restored)

    def verify(self):
        if self.restored:
            expect("the site", self.shell(LOGIN_NODE).manifest("site"), self.restored)
