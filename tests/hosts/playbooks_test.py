"""The playbooks on bare hosts, through a cluster's life. Each stage builds on the one before."""

import packages
from deployment import SERVERS, Deployment
from machines import network, timed, wait_until

METRICS = "/var/lib/prometheus/node-exporter/cairn.prom"


def metrics(cluster):
    return cluster.hosts["node1"].run(f"systemctl start cairn-health; cat {METRICS}").stdout


def a_file_written_on_one_host_is_read_on_another(cluster):
    cluster.play("site")
    cluster.hosts["client1"].run("dd if=/usr/bin/cairn of=/mnt/cairn/file bs=1M conv=fsync")
    cluster.hosts["node1"].run("cmp /usr/bin/cairn /mnt/cairn/file")
    keys = cluster.hosts["client1"].run("find /etc/cairn -name '*.key' -printf '%f %m'").stdout
    assert keys == "client.key 600", keys


def a_second_run_changes_nothing(cluster):
    changed = cluster.play("site")
    assert not changed, changed
    assert 'cairn_health_status{cluster="trial"} 0' in metrics(cluster), metrics(cluster)


def a_mirror_runs_as_a_service(cluster):
    client = cluster.hosts["client1"]
    cluster.host_variables["client1"] = {"cairn_mirrors": [{
        "name": "disk", "directory": "/mnt/cairn/my work", "target": "/var/tmp/the copy",
        "options": ["--limit", "50M"]}]}
    client.run("mkdir '/mnt/cairn/my work'; cairn mirror add '/mnt/cairn/my work' disk --every 2s")
    cluster.play("site", "--limit client1")
    cluster.hosts["node1"].run("echo text >'/mnt/cairn/my work/file'")
    wait_until(client.path("/var/tmp/the copy/file").exists, 60, "a pass")
    assert not cluster.play("site", "--limit client1")


def a_lost_host_is_replaced(cluster):
    with cluster.under_load():
        cluster.hosts.destroy("node3")
        wait_until(lambda: "CHUNKSERVER_DOWN" in [each["code"] for each in cluster.ask("health")],
                   60, "the loss to be noticed")
        assert 'code="CHUNKSERVER_DOWN",severity="warning"} 1' in metrics(cluster)
        cluster.hosts.add("node4")
        cluster.metaservers[2] = cluster.chunkservers[2] = "node4"
        cluster.play("replace_metaserver", host="node4", replaces="node3")
        cluster.play("replace_disk", host="node4", replaces="node3")
        cluster.expect_full_copies()
    assert cluster.disk_hosts() == ["node1", "node2", "node4"]
    members = {each["address"]: each["part"] for each in cluster.ask("meta ls")["members"]}
    assert members == {f"{name}:7400": "voter" for name in cluster.metaservers}, members
    cluster.expect_sound_disks()


def the_new_host_alone_has_every_byte(cluster):
    cluster.hosts["node2"].shut_down()
    cluster.hosts["node1"].run("systemctl stop cairn-chunkserver")
    cluster.expect_every_byte()
    cluster.hosts["node1"].run("systemctl start cairn-chunkserver")
    cluster.hosts.power_on("node2")


def a_drain_that_cannot_end_is_refused(cluster):
    cluster.expect_refusal("Run add_chunkserver.yml first", "drain", host="node2")


def a_chunkserver_is_added_only_on_empty_mounted_disks(cluster):
    cluster.hosts.add("node3")
    cluster.chunkservers.append("node3")
    cluster.host_variables["node3"] = {"cairn_disks": ["/srv/disk1", "/srv/disk2"]}
    cluster.hosts["node3"].run("mkdir /srv/disk2; touch /srv/disk2/thesis")
    cluster.expect_refusal("holds /srv/disk2/thesis", "add_chunkserver", host="node3")
    cluster.hosts["node3"].run("rm /srv/disk2/thesis")
    cluster.expect_refusal("/srv/disk1 is on the root file system", "add_chunkserver", host="node3")
    cluster.hosts["node3"].run("mount --mkdir -t tmpfs disk1 /srv/disk1\n"
                               "mount -t tmpfs disk2 /srv/disk2")
    cluster.play("add_chunkserver", host="node3")
    assert cluster.disk_hosts() == ["node1", "node2", "node3", "node3", "node4"]


def a_chunkserver_is_drained(cluster):
    cluster.play("drain", host="node2")
    cluster.chunkservers.remove("node2")
    assert cluster.disk_hosts() == ["node1", "node3", "node3", "node4"]
    cluster.expect_full_copies()


def disks_are_replaced_in_their_hosts(cluster):
    cluster.hosts["node3"].run("systemctl stop cairn-chunkserver; rm -r /srv/disk1/*")
    cluster.play("replace_disk", host="node3")
    assert cluster.disk_hosts() == ["node1", "node3", "node3", "node4"]
    cluster.expect_full_copies()
    cluster.hosts["node1"].run("systemctl stop cairn-metaserver; rm -r /var/lib/cairn/metaserver")
    cluster.play("replace_metaserver", host="node1")
    assert sorted(each["server"] for each in cluster.ask("meta ls")["members"]) == [2, 4, 5]
    cluster.expect_every_byte()


def a_new_setting_restarts_its_server_and_a_new_certificate_none(cluster):
    def on_node4(command):
        return cluster.hosts["node4"].run(command).stdout

    probes = ["pidof cairn-metaserver", "pidof cairn-chunkserver", "cat /etc/cairn/tls/meta*.crt"]
    before = [on_node4(probe) for probe in probes]
    cluster.host_variables["node4"] = {"cairn_chunkserver_settings": {"log": {"level": "debug"}}}
    changed = cluster.play("site", "--limit node4 --check")
    assert changed == ["cairn.cairn.common : Configure the chunkserver"], changed
    cluster.expect_refusal("Some hosts trust a CA that is not in /root/other", "site",
                           renew_certificates=True, ca_dir="/root/other")
    cluster.play("site", "--limit node4", renew_certificates=True)
    assert [on_node4(probe) != old for probe, old in zip(probes, before)] == [False, True, True]
    cluster.expect_full_copies()


def a_server_is_not_moved_away_from_its_data(cluster):
    cluster.host_variables["node4"] = {"cairn_disks": ["/srv/elsewhere"]}
    cluster.expect_refusal("/var/lib/cairn/chunkserver holds the data of this server", "site",
                           "--limit node4")
    del cluster.host_variables["node4"]


def wipe_needs_the_name_and_leaves_no_data(cluster):
    cluster.chunkservers.append("node2")
    cluster.expect_refusal("Nothing was deleted", "wipe", confirm="another")
    cluster.expect_refusal("names another cluster", "wipe", confirm="lab", cluster_name="lab")
    cluster.hosts["node1"].run("touch /var/lib/cairn/chunkserver/thesis")
    cluster.hosts["node1"].run("cmp /usr/bin/cairn /mnt/cairn/file")
    cluster.play("wipe", confirm="trial")
    cluster.hosts["node1"].run("rm /var/lib/cairn/chunkserver/thesis")
    for name in cluster.chunkservers + ["client1"]:
        left = cluster.hosts[name].run("""set +e
            find /var/lib/cairn /etc/cairn /srv/disk? -type f 2>/dev/null
            pidof cairn-metaserver cairn-chunkserver; findmnt /mnt/cairn""", check=False).stdout
        assert not left, f"{name}: {left}"


def no_cluster_is_founded_without_all_its_chunkservers(cluster):
    cluster.metaservers = ["node1"]
    cluster.expect_refusal("until every chunkserver is inspected", "site", "--limit node1")
    cluster.play("wipe", "--limit node1", confirm="trial")


def a_wiped_host_becomes_a_cluster_of_one(cluster):
    cluster.hosts["control"].run("""
        cp /srv/source/ansible/inventories/one_host.yml .
        ansible-playbook -i one_host.yml /srv/source/ansible/playbooks/site.yml""")
    cluster.hosts["node1"].run("test ! -e /mnt/cairn/file; mountpoint /mnt/cairn\n"
                               "dd if=/usr/bin/cairn of=/mnt/cairn/file bs=1M conv=fsync")
    cluster.expect_full_copies()


STAGES = [
    a_file_written_on_one_host_is_read_on_another,
    a_second_run_changes_nothing,
    a_mirror_runs_as_a_service,
    a_lost_host_is_replaced,
    the_new_host_alone_has_every_byte,
    a_drain_that_cannot_end_is_refused,
    a_chunkserver_is_added_only_on_empty_mounted_disks,
    a_chunkserver_is_drained,
    disks_are_replaced_in_their_hosts,
    a_new_setting_restarts_its_server_and_a_new_certificate_none,
    a_server_is_not_moved_away_from_its_data,
    wipe_needs_the_name_and_leaves_no_data,
    no_cluster_is_founded_without_all_its_chunkservers,
    a_wiped_host_becomes_a_cluster_of_one,
]


def main():
    with network("control", *SERVERS, "client1", packages=packages.current()) as hosts:
        cluster = Deployment(hosts)
        for stage in STAGES:
            with timed(f"ok   {stage.__name__}"):
                stage(cluster)


if __name__ == "__main__":
    main()
