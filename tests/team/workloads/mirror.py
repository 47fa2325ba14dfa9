"""The administrator mirrors everybody's work to a second site, and often kills the copier."""

import contextlib
import json
import subprocess

from team_cluster import LOGIN_NODE, WORKSTATION
from workload import DATA, HOME, PROJECTS, ROOT, Workload, expect

AREAS = (HOME, DATA, PROJECTS)


class Mirror(Workload):
    owner = ROOT
    pause_seconds = 15

    def set_up(self):
        for area in AREAS:
            directory = self.cluster.path(WORKSTATION, area)
            self.shell(WORKSTATION)(f"cairn mirror add {directory} site2")

    def step(self, number):
        area = AREAS[number % len(AREAS)]
        source, target = self.cluster.path(LOGIN_NODE, area), self.cluster.second_site / area[1:]
        shell, command = self.shell(LOGIN_NODE), f"exec cairn mirror run {source} site2 {target}"
        if self.random.random() < 0.5:
            with shell.background(command) as process, \
                    contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(self.random.uniform(0, 3))
        name = json.loads(shell(f"{command} --json").splitlines()[-1])["snapshot"]
        published = target / ".snapshots" / name
        # The source is read through another mount, which shares no cache with the copier.
        original = self.cluster.path(WORKSTATION, area) / ".snapshots" / name
        expect(f"the differences of {name}", self.shell(WORKSTATION)(
            f"rsync -naHAXc --delete --itemize-changes --exclude /.cairn-mirror {original}/ "
            f"{published if published.exists() else target}"), "")

    def tear_down(self):
        for area in AREAS:
            self.shell(WORKSTATION)(f"cairn mirror rm {self.cluster.path(WORKSTATION, area)} site2")
