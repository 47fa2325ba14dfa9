"""Two developers on different hosts push to one shared repository."""

from team_cluster import BRANCH_OFFICE, LOGIN_NODE, WORKSTATION
from workload import ADA, BEN, CHO, KIB, PROJECTS, Workload

CONFIG = """[user]
name = Test
email = test@example.org
[safe]
directory = *
[core]
fsync = all
[gc]
auto = 0
"""


class Git(Workload):
    area = PROJECTS

    def set_up(self):
        (self.local / ".gitconfig").write_text(CONFIG)
        self.developers = [self.shell(WORKSTATION, ADA), self.shell(BRANCH_OFFICE, BEN)]
        self.developers[0]("git init -q --bare --shared=group -b main shared.git")
        self.pushed = None
        self.clean_clones = set()

    def step(self, number):
        developer = self.random.choice(self.developers)
        clone = f"clone-{developer.user}"
        if clone not in self.clean_clones:
            developer(f"rm -rf {clone}; git clone -q --no-local shared.git {clone}")
        self.clean_clones.discard(clone)
        if developer("git ls-remote shared.git"):
            developer(f"git -C {clone} pull -q --ff-only")
        text = self.random.randbytes(self.random.randrange(1, 12 * KIB)).hex("\n", 32)
        self.pushed = developer(f"""
            cd {clone}; mkdir -p src{number % 5}; split -l 150 - src{number % 5}/file
            git add -A; git commit -q -m 'Change {number}'; sync .
            git push -q origin HEAD:main; sync .; git rev-parse HEAD""", text.encode()).strip()
        if number % 8 == 0:
            developer(f"git -C shared.git gc -q --prune=now; git -C {clone} gc -q; sync .")
        self.clean_clones.add(clone)

    def verify(self):
        if self.pushed:
            self.shell(LOGIN_NODE, CHO)(f"""cd shared.git; git fsck --full --strict --no-dangling
                                            git merge-base --is-ancestor {self.pushed} main""")
