"""A user inspects the mounts whatever has failed, and never sees a colleague's processes."""

import json

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import Workload, expect


class Diagnosis(Workload):
    def step(self, number):
        shell = self.shell((LOGIN_NODE, WORKSTATION)[number % 2])
        uid, stats, doctor = shell("""id -u; cairn stats --once --json
                                      cairn doctor --json || [ $? = 1 ]""").splitlines()
        for report in (json.loads(stats), json.loads(doctor)["mounts"][0]["report"]):
            callers = report["processes"] + report["users"] + report["waiting"]
            expect("other users in a report", {row["uid"] for row in callers} - {int(uid)}, set())
            expect("a report's version", bool(report["version"]), True)

    def verify(self):
        """It stores nothing."""
