---
- name: Query the metaserver group
  ansible.builtin.import_tasks: list.yml

- name: Check whether the cluster is initialized
  ansible.builtin.command: cairn status --json
  register: cairn_status
  changed_when: false
  failed_when: false
  check_mode: false

- name: Initialize a new cluster
  when: cairn_status.rc != 0 or not (cairn_status.stdout | from_json).cluster_id
  block:
    - name: Check that there are enough chunkservers
      ansible.builtin.assert:
        that: cairn_chunkserver_hosts | length >= cairn_copies | int
        quiet: true
        fail_msg: "{{ cairn_copies }} copies need as many chunkservers. Add hosts to cairn_chunkservers or lower cairn_copies."

    - name: Check that the disks of all chunkservers were inspected
      ansible.builtin.assert:
        that: cairn_chunkserver_hosts | map('extract', hostvars) | rejectattr('cairn_disk_clusters', 'defined') | list | length == 0
        quiet: true
        fail_msg: >-
          Cannot initialize the cluster until every chunkserver is inspected. Run site.yml again, without
          --limit.

    - name: Check that no chunkserver holds the data of an earlier cluster
      ansible.builtin.assert:
        that: >-
          cairn_chunkserver_hosts | map('extract', hostvars) | map(attribute='cairn_disk_clusters', default=[])
          | flatten | difference([cairn_group.cluster_id]) | length == 0
        quiet: true
        fail_msg: >-
          The metaservers are empty, but chunkservers hold the data of a cluster. Check
          cairn_metaserver_directory and that its disk is mounted, or restore a backup of the metadata. To
          start over, run wipe.yml, which permanently deletes every file in that cluster.

    # The group already has an id if an earlier attempt was interrupted.
    - name: Initialize the cluster
      ansible.builtin.command: >-
        cairn cluster init --meta {{ cairn_metaserver_addresses | join(',') }} --copies {{ cairn_copies }}
        {{ '--id ' ~ cairn_group.cluster_id if cairn_group.cluster_id else '' }}
      changed_when: true

- name: Check that the inventory matches the cluster's metaservers
  ansible.builtin.assert:
    that: cairn_voters | symmetric_difference(cairn_metaserver_addresses) | length == 0
    quiet: true
    fail_msg: >-
      The cluster's metaservers are {{ cairn_voters | join(', ') }}, but the inventory lists
      {{ cairn_metaserver_addresses | join(', ') }}. Run replace_metaserver.yml to add a new or wiped
      metaserver, or `cairn meta remove` to remove one.
  vars:
    cairn_voters: "{{ cairn_members | rejectattr('role', 'eq', 'unborn') | map(attribute='address') | map('regex_replace', ':[0-9]+$', '') }}"
  when: cairn_status.rc == 0 and (cairn_status.stdout | from_json).cluster_id is truthy
