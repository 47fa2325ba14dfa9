---
- name: Check that the inventory has metaservers
  ansible.builtin.assert:
    that: cairn_metaserver_hosts | length > 0
    quiet: true
    fail_msg: >-
      The inventory has no metaservers. Put 1, 3 or 5 hosts into the group cairn_metaservers
      and name the inventory with -i. See inventories/three_hosts.yml for an example.

- name: Check that the inventory has chunkservers
  ansible.builtin.assert:
    that: cairn_chunkserver_hosts | length > 0
    quiet: true
    fail_msg: The inventory has no chunkservers. Put the hosts that store data into the group cairn_chunkservers.

- name: Check that the cluster has a name
  ansible.builtin.assert:
    that: hostvars[cairn_metaserver_hosts[0]].cairn_cluster_name | default('') is match('[A-Za-z][A-Za-z0-9_.-]*$')
    quiet: true
    fail_msg: Set cairn_cluster_name for all hosts to a word that begins with a letter, such as main or lab-2.

- name: Check the target host
  ansible.builtin.assert:
    that: cairn_host | default('') in groups[cairn_host_group]
    quiet: true
    fail_msg: >-
      Name one host of the group {{ cairn_host_group }} with -e cairn_host=NAME.
      The inventory lists {{ groups[cairn_host_group] | join(', ') }}.
  when: cairn_host_group is defined
