"""A snapshot catches the start of a long recording, and is removed when the file is complete."""

import hashlib
import json
import time

from chunk_files import surplus_bytes
from team_cluster import LOGIN_NODE, WORKSTATION
from workload import MIB, Workload, expect

SIZE = 40 * MIB
MERGE_SPACE = 32 * MIB  # The bound in docs/operations/snapshots.md, unless a server fails.
WATCH_SECONDS = 25


class Recording(Workload):
    pause_seconds = 60
    digest = None

    def step(self, number):
        ada, data = self.shell(WORKSTATION), self.random.randbytes(SIZE)
        self.digest = None
        ada("rm -f take; [ ! -d .snapshots/hourly ] || cairn snapshot rm . hourly")
        start = ada.write("take", data[:MIB])
        ada("cairn snapshot create . hourly")
        ada("cat >> take; sync take", data[MIB:])
        self.digest = hashlib.sha256(data).hexdigest()
        expect("the snapshot", ada.sha256(".snapshots/hourly/take"), start)
        layers = json.loads(ada("cairn where take --json"))["layers"]
        failures = self.cluster.count_moves() + self.cluster.count_elections()
        ada("cairn snapshot rm . hourly")
        end = time.monotonic() + WATCH_SECONDS
        while time.monotonic() < end:
            surplus = surplus_bytes(self.cluster.disks("chunk"), list(map(int, layers)), SIZE)
            assert surplus <= MERGE_SPACE or \
                self.cluster.count_moves() + self.cluster.count_elections() > failures, \
                f"removing a snapshot took {surplus // MIB} MiB on a disk"
            time.sleep(0.05)

    def verify(self):
        if self.digest:
            expect("the recording", self.shell(LOGIN_NODE).sha256("take"), self.digest)
