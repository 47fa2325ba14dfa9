"""Runs docs/operations/recipes.md on a host that has only loopback, and checks its promises."""

import os
import pathlib
import shutil
import sys

import packages
from image import SOURCE
from machines import network, timed
from run_manual import RECIPES, execute

RCLONE = pathlib.Path(os.environ.get("CAIRN_RCLONE", SOURCE / "build/conda/envs/rclone/bin/rclone"))
PACKAGES_OF_THE_PAGE = ["samba", "samba-vfs-modules", "smbclient", "systemd-container"]
CLIENTS = ["python3-boto3", "python3-impacket"]

# The manual takes a cluster for granted, with a mount in /mnt/cairn.
PREPARE = f"""
apt-get install -y --no-install-recommends ./packages/cairn-*.deb {" ".join(CLIENTS)}
mkdir /mnt/cairn
cairn dev up --dir /root/dev --meta 1 --chunk 3 --mount /mnt/cairn
cp dev/client.toml /etc/cairn/
"""


def main():
    if not RCLONE.exists():
        sys.exit(f"{RCLONE} is missing: run scripts/install_packages.sh --full")
    with network("client1", bridged=False, tools=PACKAGES_OF_THE_PAGE + CLIENTS,
                 packages=packages.current()) as hosts:
        host = hosts["client1"]
        shutil.copy(RCLONE, host.path("/usr/local/bin/rclone"))
        host.run(PREPARE)
        with timed(f"ok   {RECIPES.name}"):
            execute(RECIPES, hosts)
        checks = host.run("CAIRN_BIN=/usr/bin python3 -B source/tests/hosts/recipe_promises.py "
                          + " ".join(sys.argv[1:]), check=False)
        print(checks.stdout, end="")
        return checks.returncode


if __name__ == "__main__":
    sys.exit(main())
