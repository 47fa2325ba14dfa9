"""Checks of the Ansible collection and the manual that contact no host."""

import json
import os
import pathlib
import sys
import tempfile
import unittest

import manual
import run_manual
from image import SOURCE, run

COLLECTION = SOURCE / "ansible"


class ToolTest(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def tool(self, *command, **options):
        environment = {"PATH": f"{self.home}:{os.environ['PATH']}", "HOME": str(self.home),
                       "LC_ALL": "C.UTF-8"}
        return run(*command, cwd=COLLECTION, env=environment, **options)


class CollectionTest(ToolTest):
    def expect_refusal(self, text, playbook, inventory):
        (self.home / "hosts.ini").write_text(inventory)
        result = self.tool("ansible-playbook", "-i", self.home / "hosts.ini",
                           "--ssh-common-args=-o ProxyCommand=false",
                           f"playbooks/{playbook}.yml", check=False)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(text, result.stdout)
        self.assertEqual(result.stdout.count("PLAY ["), 1, result.stdout)

    def test_ansible_lint_finds_nothing(self):
        self.tool("ansible-lint", "--offline", "--nocolor")

    def test_every_condition_is_a_boolean_whatever_the_variables_hold(self):
        loose = ["a == 0 and b.id", "a | length", "{{ a }} == 1", "a"]
        sample = self.home / "sample.yml"
        sample.write_text(json.dumps([{"block": [{"when": loose + ["not a", "a | bool"]}]}]))
        files = [*COLLECTION.glob("playbooks/*.yml"), *COLLECTION.glob("roles/*/tasks/*.yml")]
        said = run("/usr/bin/python3", SOURCE / "tests/hosts/loose_conditions.py", sample, *files)
        self.assertEqual(said.stdout.splitlines(), loose)

    def test_the_example_inventories_are_accepted(self):
        for name in ("one_host", "three_hosts", "racks"):
            self.tool("ansible-playbook", "-i", f"inventories/{name}.yml",
                      "playbooks/check_inventory.yml")

    def test_an_inventory_without_metaservers_says_what_to_do(self):
        for inventory in ("", "[cairn_chunkservers]\nnode1\n"):
            self.expect_refusal("Put 1, 3 or 5 hosts into the group cairn_metaservers", "site",
                                inventory)

    def test_a_playbook_for_one_host_asks_for_it(self):
        self.expect_refusal(
            "Name one host of the group cairn_chunkservers with -e cairn_host=NAME", "drain",
            "[cairn_metaservers]\nnode1 cairn_cluster_name=c\n[cairn_chunkservers]\nnode1\n")


class MetricsTest(ToolTest):
    def metrics(self, answer, exit_code):
        cairn = self.home / "cairn"
        cairn.write_text(f"#!/bin/sh\necho '{answer}'\nexit {exit_code}\n")
        cairn.chmod(0o755)
        file = self.home / "cairn.prom"
        self.tool(sys.executable, "roles/monitoring/files/health_textfile.py", "c", file)
        return [line for line in file.read_text().splitlines() if line[0] != "#"][:-1]

    def test_problems_are_counted_by_code(self):
        problem = {"code": "DISK_DOWN", "severity": "warning", "subject": "disk", "text": "silent"}
        self.assertEqual(self.metrics(json.dumps([problem] * 2), 1), [
            'cairn_health_status{cluster="c"} 1',
            'cairn_health_problems{cluster="c",code="DISK_DOWN",severity="warning"} 2'])

    def test_no_answer_is_critical(self):
        for answer in ("", '{"error": "no metaserver answers"}'):
            self.assertEqual(self.metrics(answer, 2), [
                'cairn_health_status{cluster="c"} 2',
                'cairn_health_problems{cluster="c",code="NO_ANSWER",severity="error"} 1'])


class ManualTest(unittest.TestCase):
    def test_only_sh_blocks_that_are_not_skipped_are_commands(self):
        text = ("```text\na\n```\n<!-- test: skip slow -->\n```sh\nb\n```\n"
                "  ```sh\n  # on node2, client1\n  c\n  ```\n```sh\nd\n```\n")
        self.assertEqual(manual.parse(text), [
            manual.Action(4, "skip", ["slow"]),
            manual.Block(8, ["node2", "client1"], "# on node2, client1\nc\n"),
            manual.Block(12, ["node1"], "d\n")])

    def test_pages_name_known_hosts_and_actions(self):
        for page in manual.pages():
            for step in manual.parse(page.read_text()):
                if isinstance(step, manual.Action):
                    self.assertIn(step.name, vars(run_manual.Actions), page)

    def test_the_first_cluster_takes_under_ten_commands_per_host(self):
        self.assertLess(max(run_manual.commands_per_host(run_manual.FIRST_CLUSTER).values()), 10)


if __name__ == "__main__":
    unittest.main()
