"""The packaged units under a real systemd, in one container of tests/hosts."""

import sys

from installed import SOURCE, main, require_root, wait_until

sys.path.append(str(SOURCE / "tests/hosts"))
import packages  # noqa: E402
from machines import network  # noqa: E402

UNITS = "cairn-metaserver cairn-chunkserver"


def show(host, name):
    """One property of both units."""
    lines = host.run(f"systemctl show --value -p {name} {UNITS}").stdout.splitlines()
    return [line for line in lines if line]


def wait_for_service(host):
    serving = ["metaserver 1: leader", "2 of 2 disks in service"]
    wait_until(lambda: show(host, "StatusText") == serving, 120, serving)


def start_with_copied_keys_and_two_disks(host):
    host.run(f"""
        cairn tls init-ca
        cairn tls issue metaserver,chunkserver,client,admin node1 --out issued
        cp issued/* /etc/cairn/tls
        cairn config scaffold client --metaservers node1 >/etc/cairn/client.toml
        install -d -o cairn -g cairn /srv/disk1/cairn /data2/cairn
        echo 'directories = ["/srv/disk1/cairn", "/data2/cairn"]
              unix_socket = "/run/cairn/chunkserver.sock"' >/etc/cairn/chunkserver.toml
        systemctl enable --now {UNITS}""", timeout=300)
    assert all("waiting" in text for text in show(host, "StatusText"))
    host.run("cairn cluster init --meta node1 --copies 1")
    wait_for_service(host)


def write_and_reboot(hosts, host):
    host.run("""cairn mount --print-unit /mnt >/etc/systemd/system/mnt.mount
                systemctl enable --now mnt.mount
                test -S /run/cairn/chunkserver.sock
                cp /usr/bin/bash /mnt/file
                cat >/etc/systemd/system/user-of-mount.service <<END
[Unit]
After=remote-fs.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'echo started >>/mnt/history'
ExecStop=sh -c 'echo stopped >>/mnt/history'
[Install]
WantedBy=multi-user.target
END
                systemctl enable --now user-of-mount""")
    # Without this order the service could still win the race at the shutdown below.
    before = host.run("systemctl show --value --property Before mnt.mount").stdout
    assert "remote-fs.target" in before.split(), before
    host.shut_down()
    hosts.power_on(host.name)
    wait_for_service(host)
    host.run("""systemctl start user-of-mount
                cmp /usr/bin/bash /mnt/file""")
    assert host.run("cat /mnt/history").stdout.split() == ["started", "stopped", "started"]
    host.run("systemctl disable --now user-of-mount")


def read_through_the_local_socket(host):
    # A mount knows local servers by the boot id. Whether a unit sees the container's or the
    # kernel's depends on the version of systemd, so all get the kernel's.
    host.run("umount /proc/sys/kernel/random/boot_id; systemctl restart cairn-chunkserver")
    wait_for_service(host)
    host.run("""systemctl restart mnt.mount
                cmp /usr/bin/bash /mnt/file""")
    # Two sockets are listening, and each accepted connection has its listener's name.
    sockets = host.run("cat /proc/net/unix").stdout
    assert sockets.count("/run/cairn/chunkserver.sock") > 2, sockets
    host.run("umount /mnt")


def let_the_watchdog_restart_a_frozen_server(host):
    host.run("""mkdir /run/systemd/system/cairn-metaserver.service.d; cd $_
                printf '[Service]\nWatchdogSec=10\nLimitCORE=0\n' >quick.conf
                systemctl daemon-reload
                systemctl restart cairn-metaserver
                systemctl kill --signal STOP cairn-metaserver""")
    wait_until(lambda: show(host, "NRestarts") == ["1", "0"], 120, "a restart by the watchdog")
    wait_for_service(host)


def let_needrestart_look_at_replaced_programs(host):
    restart = "needrestart -l -r a"
    processes = show(host, "MainPID")
    # A service that mounts Cairn has the mount's process among its own.
    host.run("""apt-get install -y -qq --no-install-recommends needrestart
                systemd-run --unit mounter -p Type=forking mount -t cairn node1 /mnt
                dpkg --install /srv/debs/cairn-*.deb""")
    said = host.run(restart).stdout
    assert "cairn-metaserver.service" in said and "mounter" not in said, said
    assert show(host, "MainPID") == processes

    said = host.run(f"mv /etc/needrestart/conf.d/cairn.conf .; {restart}").stdout
    assert "mounter" in said and not set(show(host, "MainPID")) & set(processes), said
    host.run("umount /mnt; systemctl stop mounter", check=False)
    wait_for_service(host)


def the_services_live_from_installation_to_purge():
    with network("node1", debs=packages.current()) as hosts:
        host = hosts["node1"]
        host.run("apt-get install -y -qq --no-install-recommends /srv/debs/cairn-*.deb")
        assert show(host, "ActiveState") == ["inactive"] * 2
        start_with_copied_keys_and_two_disks(host)

        processes = show(host, "MainPID")
        host.run("dpkg --install /srv/debs/cairn-*.deb")  # runs the scripts of an upgrade
        assert show(host, "MainPID") == processes

        let_needrestart_look_at_replaced_programs(host)
        write_and_reboot(hosts, host)
        read_through_the_local_socket(host)
        let_the_watchdog_restart_a_frozen_server(host)

        host.run("apt-get purge -y -qq cairn-tools")
        assert show(host, "MainPID") == ["0"] * 2
        host.run("ls /var/lib/cairn/metaserver/identity /data2/cairn/identity /etc/cairn/ca/ca.key")


if __name__ == "__main__":
    require_root()
    main(the_services_live_from_installation_to_purge)
