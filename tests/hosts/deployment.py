"""An operator's view of the test hosts: an inventory, playbooks, and users who go on working."""

import concurrent.futures
import contextlib
import json
import re

from machines import timed, wait_until

SERVERS = ["node1", "node2", "node3"]
WORKLOAD = "python3 /srv/source/tests/hosts/workload.py"


class Deployment:
    """Runs the installed collection on the host `control`, which reaches the others over SSH."""

    def __init__(self, hosts):
        self.hosts = hosts
        self.metaservers = list(SERVERS)
        self.chunkservers = list(SERVERS)
        self.clients = ["node1", "client1"]
        self.host_variables = {}
        self.variables = {
            "ansible_pipelining": True, "ansible_python_interpreter": "/usr/bin/python3",
            "ansible_user": "root",
            "cairn_cluster_name": "trial", "cairn_package_dir": "/srv/packages",
            "cairn_wait_seconds": 120, "cairn_repair_seconds": 300}
        self.files_written = 0
        hosts["control"].run("""
            apt-get install -y --no-install-recommends ansible-core /srv/packages/cairn-tools_*.deb
            ansible-galaxy collection install --offline /srv/source/ansible""")

    def _play(self, playbook, variables, options, check):
        groups = {
            f"cairn_{group}": {
                "hosts": {name: self.host_variables.get(name) for name in getattr(self, group)}}
            for group in ("metaservers", "chunkservers", "clients")}
        control = self.hosts["control"]
        control.path("/root/inventory.json").write_text(
            json.dumps({"all": {"vars": self.variables, "children": groups}}))
        extra = " ".join(f"-e cairn_{name}={value}" for name, value in variables.items())
        command = f"cairn.cairn.{playbook} {options} {extra}"
        with timed(" ".join(command.split())):
            return control.run(f"ansible-playbook -i inventory.json {command}", check=check,
                               timeout=1500)

    def play(self, playbook, options="", **variables):
        """Runs a playbook that must succeed, and returns the names of the tasks that changed."""
        tasks = self._play(playbook, variables, options, check=True).stdout.split("\nTASK [")
        return [task.split("]")[0] for task in tasks if re.search(r"(?m)^changed:", task)]

    def expect_refusal(self, text, playbook, options="", **variables):
        result = self._play(playbook, variables, options, check=False)
        assert result.returncode != 0 and text in result.stdout, result.stdout

    def ask(self, verb):
        return json.loads(self.hosts["node1"].run(f"cairn {verb} --json").stdout)

    def disk_hosts(self):
        return sorted(disk["host"] for disk in self.ask("disk ls"))

    def expect_full_copies(self):
        status = self.ask("status")
        assert status["full_groups"] == status["groups"] > 0, status

    @contextlib.contextmanager
    def under_load(self):
        """A writer works on client1 and a verifying reader on node1. Neither may see an error."""
        jobs = {"write": self.hosts["client1"], "read": self.hosts["node1"]}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = {job: pool.submit(host.run, f"mountpoint -q /mnt/cairn; {WORKLOAD} {job}",
                                        timeout=3000) for job, host in jobs.items()}
            try:
                wait_until(jobs["read"].path("/mnt/cairn/workload/20").exists, 120, "the writer")
                yield
            finally:
                for host in jobs.values():
                    host.path("/run/workload.stop").touch()
        results = {job: json.loads(future.result().stdout) for job, future in running.items()}
        print(f"           {results}", flush=True)
        assert results["read"]["steps"] > 0
        self.files_written = results["write"]["steps"]

    def expect_every_byte(self):
        """Reads all files through a new mount, which has cached nothing."""
        said = self.hosts["client1"].run(f"systemctl restart mnt-cairn.mount; {WORKLOAD} check")
        assert json.loads(said.stdout)["steps"] == self.files_written > 0, said.stdout

    def expect_sound_disks(self):
        self.hosts["node1"].run("cairn scrub start --wait --timeout 300; cairn fsck")
        disks = self.ask("disk ls")
        assert all(int(disk["bad_blocks"]) == 0 for disk in disks), disks
