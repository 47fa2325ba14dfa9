"""Two users on different hosts append to one log with a sync for each record, and then both
write a burst of small files into one directory."""

from team_cluster import BRANCH_OFFICE, LOGIN_NODE, WORKSTATION
from workload import ADA, BEN, PROJECTS, Workload, expect, together

RECORDS = 24
RECORD_BYTES = 512


class EventLog(Workload):
    area = PROJECTS
    pause_seconds = 5
    records = None

    def step(self, number):
        ada, ben = self.shell(WORKSTATION, ADA), self.shell(LOGIN_NODE, BEN)
        self.records = None
        first = 2 * number * RECORDS
        ada("rm -rf events.log parts; mkdir parts; touch events.log")
        together((ada, self.script(first)), (ben, self.script(first + RECORDS)))
        self.records = list(range(first, first + 2 * RECORDS))

    @staticmethod
    def script(first):
        records = f"seq -f %0{RECORD_BYTES - 1}.0f {first} {first + RECORDS - 1}"
        return f"""{records} | dd of=events.log bs={RECORD_BYTES} iflag=fullblock \
                       oflag=append,dsync conv=notrunc status=none
                   {records} | split -l 1 - parts/{first}-; sync parts"""

    def verify(self):
        for files in ("events.log", "parts/*") if self.records else ():
            found = self.shell(BRANCH_OFFICE)(f"cat {files}").split()
            expect(f"the records in {files}", sorted(map(int, found)), self.records)
