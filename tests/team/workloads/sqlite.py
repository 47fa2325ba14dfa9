"""Two users on different hosts commit to one database, while a schedule takes snapshots of it."""

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import ADA, BEN, HOME, Workload, expect, together

SQLITE = "sqlite3 -bail -cmd '.timeout 300000' -cmd 'PRAGMA synchronous = EXTRA'"
TRANSACTIONS = 4
CHECK = """'PRAGMA integrity_check; SELECT count(*) - (SELECT n FROM total) FROM entries;
            SELECT count(*) FROM entries WHERE sha3(body) != digest'"""


class Sqlite(Workload):
    area = HOME
    pause_seconds = 3

    def set_up(self):
        self.ada, self.ben = self.shell(WORKSTATION, ADA), self.shell(LOGIN_NODE, BEN)
        self.ada(f"""touch ledger.db; {SQLITE} ledger.db 'CREATE TABLE entries(step, body, digest);
                     CREATE INDEX digests ON entries(digest); CREATE TABLE total AS SELECT 0 n'""")
        self.committed = set()

    def step(self, number):
        together((self.ben, self.transactions(number)), (self.ada, self.transactions(number)))
        self.committed.add(number)
        if number % 20 == 0:
            self.ada(f"{SQLITE} ledger.db VACUUM")
        if number % 4 == 0:
            self.check_newest_snapshot(must_exist=number >= 40)

    def transactions(self, number):
        body = f"x'{self.random.randbytes(self.random.randrange(600)).hex()}'"
        one = f"""BEGIN IMMEDIATE; INSERT INTO entries VALUES ({number}, {body}, sha3({body}));
                  UPDATE total SET n = n + 1; COMMIT;"""
        return f'{SQLITE} ledger.db "{one * TRANSACTIONS}"'

    def check_newest_snapshot(self, must_exist):
        names = [name for name in self.ben("ls ../.snapshots").split() if name[0].isdigit()]
        assert names or not must_exist, "the schedule has kept no snapshot"
        for name in names[-1:]:
            found = self.ben(f"""rm -f ~/ledger.db*; cp ../.snapshots/{name}/sqlite/* ~
                                 {SQLITE} ~/ledger.db {CHECK}""")
            expect(f"the database in snapshot {name}", found.split(), ["ok", "0", "0"])

    def verify(self):
        expect("the database", self.ben(f"{SQLITE} ledger.db {CHECK}").split(), ["ok", "0", "0"])
        complete = self.ben(f"{SQLITE} ledger.db 'SELECT step FROM entries GROUP BY step "
                            f"HAVING count(*) = {2 * TRANSACTIONS}'")
        expect("steps with lost rows", self.committed - set(map(int, complete.split())), set())
