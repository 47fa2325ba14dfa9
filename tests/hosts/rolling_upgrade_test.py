"""rolling_upgrade.yml on a cluster that was set up by hand with an old release, and is in use.

  rolling_upgrade_test.py [RELEASE]    RELEASE: 0.1, which is the default, or 0.3
"""

import json
import pathlib
import sys
import tempfile

import packages
from deployment import SERVERS, Deployment
from image import run
from machines import network, timed, wait_until

RELEASE = sys.argv[1] if len(sys.argv) > 1 else "0.1"
OLD_CLUSTER_VERSION = {"0.1": 1, "0.3": 3}[RELEASE]
METASERVERS = f"metaservers = {json.dumps(SERVERS)}\n"
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes".split()


def issue(ca, host, file, common_name):
    """Makes a certificate without a role, as 0.1.0 needed, and returns its TOML table."""
    stem = f"/etc/cairn/tls/{file}"
    host.path("/etc/cairn/tls/ca.crt").write_text((ca / "ca.crt").read_text())
    run("openssl", "req", "-x509", *NEW_KEY, "-CA", ca / "ca.crt", "-CAkey", ca / "ca.key",
        "-subj", f"/CN={common_name}", "-addext", "subjectAltName=DNS:cairn",
        "-addext", "basicConstraints=CA:FALSE",
        "-keyout", host.path(stem + ".key"), "-out", host.path(stem + ".crt"))
    return (f'[tls]\nca = "/etc/cairn/tls/ca.crt"\n'
            f'certificate = "{stem}.crt"\nkey = "{stem}.key"\n')


def install_the_old_release(cluster):
    hosts = cluster.hosts
    ca = hosts.directory
    run("openssl", "req", "-x509", *NEW_KEY, "-subj", "/CN=cairn CA",
        "-keyout", ca / "ca.key", "-out", ca / "ca.crt")
    for host in (hosts[name] for name in SERVERS + ["client1"]):
        host.run("apt-get install -y --no-install-recommends /srv/old/*.deb\n"
                 "mkdir -p /etc/cairn/tls")
        host.run(f"echo {packages.OLD_ENVIRONMENT} >>/etc/environment")
        tls = issue(ca, host, "admin", "admin")
        host.path("/etc/cairn/client.toml").write_text(METASERVERS + tls)
    for host in (hosts[name] for name in SERVERS):
        tls = issue(ca, host, "server", f"metaserver-{host.name}")
        for kind, keys in (("metaserver", ""), ("chunkserver", METASERVERS)):
            host.path(f"/etc/cairn/{kind}.toml").write_text(
                f'directory = "/var/lib/cairn/{kind}"\n{keys}{tls}')
        host.run("chown cairn /etc/cairn/tls/server.*\n"
                 "systemctl enable --now cairn-metaserver cairn-chunkserver")
    cairn = f"{packages.OLD_ENVIRONMENT} cairn"
    hosts["node1"].run(f"{cairn} cluster init --meta {','.join(SERVERS)}")
    wait_until(lambda: hosts["node1"].run(f"{cairn} server ls").stdout.count(" up ") == 3, 60,
               "the chunkservers to join")
    for name in cluster.clients:
        hosts[name].run("""mkdir /mnt/cairn
            cairn mount --print-unit /mnt/cairn >/etc/systemd/system/mnt-cairn.mount
            systemctl enable --now mnt-cairn.mount""")


def runs_packages_of(host, directory):
    """Compares the programs of the running servers with those in a package."""
    return host.run(f"""
        dpkg-deb --extract {directory}/cairn-server_*.deb unpacked
        for server in cairn-metaserver cairn-chunkserver; do
          cmp unpacked/usr/bin/$server /proc/$(systemctl show --value -p MainPID $server)/exe
        done""", check=False).returncode == 0


def a_degraded_cluster_is_not_upgraded(cluster):
    cluster.hosts["node3"].run("systemctl stop cairn-metaserver")
    cluster.expect_refusal("META_DOWN", "rolling_upgrade", wait_seconds=1)
    cluster.hosts["node3"].run("systemctl start cairn-metaserver")
    assert all(runs_packages_of(cluster.hosts[name], "/srv/old") for name in SERVERS)


def users_see_no_error_during_an_upgrade_and_a_step_back(cluster):
    with cluster.under_load():
        cluster.play("rolling_upgrade", "--limit node2")
        assert runs_packages_of(cluster.hosts["node2"], "/srv/packages")
        cluster.play("rolling_upgrade", "--limit node2", package_dir="/srv/old",
                     allow_downgrade=True)
        assert runs_packages_of(cluster.hosts["node2"], "/srv/old")
        cluster.play("rolling_upgrade")
        assert all(runs_packages_of(cluster.hosts[name], "/srv/packages") for name in SERVERS)
        finalized = cluster.ask("upgrade finalize")
        assert finalized["previous_version"] == OLD_CLUSTER_VERSION, finalized
        assert finalized["cluster_version"] == 4, finalized
        changed = cluster.play("rolling_upgrade")
        assert not changed, changed
    cluster.expect_full_copies()
    cluster.expect_every_byte()
    cluster.expect_sound_disks()


def mounts_of_systemd_survive_an_upgrade_and_a_crash(cluster):
    clients = [cluster.hosts[name] for name in cluster.clients]
    worker = "$(grep -lsx mount.cairn /proc/[0-9]*/comm | cut -d/ -f3)"
    runs_installed_program = f"[ /proc/{worker}/exe -ef /usr/bin/cairn-fuse ]"
    for host in clients:
        host.run("systemctl restart mnt-cairn.mount; rm /run/workload.stop")
    clients[0].run("rm -r /mnt/cairn/workload")
    with cluster.under_load():
        for host in clients:
            host.run(runs_installed_program)
            host.run("dpkg --install /srv/packages/cairn-client_*.deb")
            assert host.run(runs_installed_program, check=False).returncode != 0
        cluster.play("rolling_upgrade")
        for host in clients:
            host.run(runs_installed_program)
    for host in clients:
        host.run(f"""cairn sync /mnt/cairn; cd /mnt/cairn/workload; exec 3<0
            kill -KILL {worker}
            cmp 0 /dev/fd/3; systemctl is-active mnt-cairn.mount""")
    cluster.expect_every_byte()
    for host in clients:
        host.run("systemctl stop mnt-cairn.mount")
        processes = "grep -hsxE 'mount.cairn|cairn-keeper' /proc/[0-9]*/comm"
        wait_until(lambda: not host.run(processes, check=False).stdout, 30,
                   "both processes of the mount to end")


def main():
    current = packages.current()
    with tempfile.TemporaryDirectory(prefix="cairn-debs-") as directory:
        old = pathlib.Path(directory)
        packages.repack_as(RELEASE, current, old)
        with network("control", *SERVERS, "client1", packages=current, old=old) as hosts:
            cluster = Deployment(hosts)
            for stage in (install_the_old_release, a_degraded_cluster_is_not_upgraded,
                          users_see_no_error_during_an_upgrade_and_a_step_back,
                          mounts_of_systemd_survive_an_upgrade_and_a_crash):
                with timed(f"ok   {stage.__name__}"):
                    stage(cluster)


if __name__ == "__main__":
    main()
