"""A user deletes a part of a project and undoes that, while a colleague's database runs in it."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import CHO, DEV, HOME, KIB, Workload, expect, together

ACCIDENTS = ("rm -r docs", "rm -r docs/*", r"find docs -type f -exec rm {} \;",
             "find docs -type f -print0 | xargs -0 -n 3 rm",
             "python3 -IS -c 'import shutil; shutil.rmtree(\"docs\")'")
INSERTS = 6


class UndoBesideDatabase(Workload):
    area = HOME
    owner = CHO
    pause_seconds = 12
    project = None
    original = None

    def step(self, number):
        here, there = self.random.sample([WORKSTATION, LOGIN_NODE], 2)
        user = self.shell(here)
        self.project, project = None, f"project{number}"
        self.generate_tree("docs", 8, (0, KIB, 50 * KIB))
        user(f"""rm -rf project*; mkdir {project}; cd {project}; cp -a ~/docs .; touch runs.db
                 sqlite3 runs.db 'CREATE TABLE runs(n)'; sync .""")
        inserts = "PRAGMA synchronous = EXTRA;" + "INSERT INTO runs VALUES (1);" * INSERTS
        together((self.shell(there, self.random.choice([CHO, DEV])),
                  f"sqlite3 -bail {project}/runs.db '{inserts}'"),
                 (user, f"cd {project}; {self.random.choice(ACCIDENTS)}; cairn trash restore ."))
        self.project, self.original = project, user.manifest("~/docs")

    def verify(self):
        if self.project:
            shell = self.shell(LOGIN_NODE)
            expect("the project", shell(f"ls {self.project}").split(), ["docs", "runs.db"])
            expect("the restored tree", shell.manifest(f"{self.project}/docs"), self.original)
            rows = shell(f"sqlite3 {self.project}/runs.db 'SELECT count(*) FROM runs'")
            expect("committed rows", int(rows), INSERTS)
