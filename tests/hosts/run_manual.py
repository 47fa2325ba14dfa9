"""Executes the commands of the README and the manual on test hosts."""

import argparse
import collections
import json
import pathlib
import sys

import manual
import packages
from image import SOURCE
from machines import NAMES, network, timed, wait_until

FIRST_CLUSTER = SOURCE / "docs/operations/first_cluster.md"
RECIPES = SOURCE / "docs/operations/recipes.md"  # recipes_test.py runs this page.
ON_BARE_HOSTS = {"README.md", "ansible.md"}
WAIT_HEALTHY = "timeout 120 sh -c 'until cairn health --check; do sleep 0.5; done'"


class Actions:
    """What a page can ask for with <!-- test: NAME ARGUMENT... -->."""

    def __init__(self, hosts):
        self._hosts = hosts

    def _ask(self, verb):
        return json.loads(self._hosts["node1"].run(f"cairn {verb} --json").stdout)

    def skip(self, *reason):
        print("           skipped a block:", *reason)

    def run(self, host, *command):
        self._hosts[host].run(" ".join(command))

    def install(self, host):
        self._hosts[host].run("apt-get install -y --no-install-recommends ./packages/cairn-*.deb")

    def lose(self, host):
        self._hosts.destroy(host)

    def reboot(self, *names):
        for name in names:
            self._hosts[name].shut_down()
        self._hosts.power_on(*names)

    def await_health(self):
        self._hosts["node1"].run(WAIT_HEALTHY)

    def await_disks(self, count):
        wait_until(lambda: sum(disk["up"] for disk in self._ask("disk ls")) == int(count), 60,
                   f"{count} disks to be up")

    def await_repair(self, lost_disk):
        def repaired():
            status = self._ask("status")
            down = [disk["server"] for disk in status["chunkservers"] if not disk["up"]]
            return down == [int(lost_disk)] and status["full_groups"] == status["groups"]
        wait_until(repaired, 300, f"full copies without disk {lost_disk}")


def execute(page, hosts):
    for step in manual.parse(page.read_text()):
        try:
            if isinstance(step, manual.Action):
                getattr(Actions(hosts), step.name)(*step.arguments)
            else:
                for name in step.hosts:
                    hosts[name].run(step.script)
        except AssertionError as error:
            raise AssertionError(f"{page.name}:{step.line}: {error}") from None


def blocks_of(page):
    return [step for step in manual.parse(page.read_text()) if isinstance(step, manual.Block)]


def commands_per_host(page):
    return collections.Counter(
        host for block in blocks_of(page) for host in block.hosts
        for line in block.script.splitlines() if not line.startswith("#"))


def check_page(page, hosts, first_cluster):
    if page.name in ON_BARE_HOSTS:
        hosts.reset()
    else:
        hosts.reset(first_cluster)
        hosts["node1"].run(WAIT_HEALTHY)
        for name in ("node1", "client1"):
            hosts[name].run("mkdir -p /mnt/cairn; cairn mount /mnt/cairn")
    with timed(f"ok   {page.name}"):
        execute(page, hosts)


def check_pages(pages):
    failed = 0
    with network(*NAMES, packages=packages.current()) as hosts:
        commands = dict(commands_per_host(FIRST_CLUSTER))
        with timed(f"ok   {FIRST_CLUSTER.name}, commands: {commands}"):
            execute(FIRST_CLUSTER, hosts)
        first_cluster = hosts.save_disks()
        for page in pages:
            try:
                check_page(page, hosts, first_cluster)
            except AssertionError as error:
                failed += 1
                print(f"FAIL {error}", flush=True)
                hosts.print_journals()
    print(f"{len(pages) + 1 - failed} passed, {failed} failed")
    return 1 if failed else 0


def main():
    parser = argparse.ArgumentParser(prog="scripts/run_readme.sh", description=__doc__)
    parser.add_argument("--list", action="store_true", help="print the commands, and run nothing")
    parser.add_argument("pages", nargs="*", type=pathlib.Path, metavar="PAGE")
    arguments = parser.parse_args()
    for page in arguments.pages:
        if not page.is_file() or not blocks_of(page):
            parser.error(f"{page} is not a file with `sh` blocks")
        if page.resolve() == RECIPES and not arguments.list:
            parser.error(f"tests/hosts/recipes_test.py runs {page}")
    pages = [page.resolve() for page in arguments.pages or manual.pages() if blocks_of(page)]
    if not arguments.list:
        return check_pages([page for page in pages if page not in (FIRST_CLUSTER, RECIPES)])
    for page in pages:
        for block in blocks_of(page):
            print(f"## {page.name}:{block.line}\n{block.script}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
