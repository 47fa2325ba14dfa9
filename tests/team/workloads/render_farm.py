"""Three users work through their own queues on shared hosts, and sync nothing themselves."""

import concurrent.futures
import re
import shutil

from harness import SOURCE
from team_cluster import LOGIN_NODE, WORKSTATION
from workload import ADA, BEN, CHO, Workload, expect

JOBS_PER_USER = 20
RENDER = "read -r n; seq $n $((n + 1500)) > frames/$n"
WORK = f"cairn queue work jobs --jobs 2 --until-empty -- sh -ec '{RENDER}' 2>&1"
WORK_IN_PYTHON = f"""PYTHONPATH=~ python3 -B - <<'END'
import cairn, subprocess
queue = cairn.Queue("jobs")
while job := queue.take(0):
    try:
        with job:
            subprocess.run(["sh", "-ec", "{RENDER}"], input=job.data, check=True)
    except OSError as error:
        print(error)
END"""
WORKERS = {ADA: (LOGIN_NODE, WORK), BEN: (LOGIN_NODE, WORK_IN_PYTHON), CHO: (WORKSTATION, WORK)}


class RenderFarm(Workload):
    pause_seconds = 20

    def set_up(self):
        shutil.copytree(SOURCE / "python/cairn", self.local / "cairn")
        self.submitted = {user: set() for user in WORKERS}
        for user in WORKERS:
            self.shell(LOGIN_NODE, user)(f"mkdir -p {user}/frames; cairn queue create {user}/jobs "
                                         "--delay 0s --attempts 10000")

    def step(self, number):
        numbers = range(number * JOBS_PER_USER, (number + 1) * JOBS_PER_USER)
        with concurrent.futures.ThreadPoolExecutor(len(WORKERS)) as pool:
            list(pool.map(lambda user: self._work(user, numbers), WORKERS))

    def _work(self, user, numbers):
        mount, script = WORKERS[user]
        shell = self.shell(mount, user)
        shell(f"seq {numbers[0]} {numbers[-1]} | cairn queue put {user}/jobs --lines")
        self.submitted[user].update(numbers)
        for line in shell(f"cd {user}; {script}").splitlines():
            print(f"{self.name}: {line}", flush=True)
            lost = re.findall(r"aths in the cluster: (.*?)(?:\)|$)", line)
            is_own = lost and re.fullmatch(rf"{self.directory}/{user}/frames/\d+", lost[0])
            assert is_own or re.search("No space left|with exit code", line), \
                f"a job of user {user} has failed, and not for its own output: {line}"

    def verify(self):
        for user, (mount, _) in WORKERS.items():
            other = self.shell(WORKSTATION if mount == LOGIN_NODE else LOGIN_NODE, user)
            waiting = other(f"find {user}/jobs -type f -exec cat {{}} +").split()
            done = sorted(self.submitted[user] - set(map(int, waiting)))
            names = " ".join(map(str, done))
            expect(f"the output of the acknowledged jobs of user {user}",
                   other(f"cd {user}/frames; cat /dev/null {names}"),
                   "".join(f"{line}\n" for n in done for line in range(n, n + 1501)))
            # The newest are checked again after the next step or fault.
            old = done[:-JOBS_PER_USER]
            self.submitted[user] -= set(old)
            other(f"cd {user}/frames; rm -f {' '.join(map(str, old))}")
