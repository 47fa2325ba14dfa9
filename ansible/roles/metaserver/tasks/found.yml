---
- name: Ask for the group
  ansible.builtin.import_tasks: list.yml

- name: Ask whether the cluster is founded
  ansible.builtin.command: cairn status --json
  register: cairn_status
  changed_when: false
  failed_when: false
  check_mode: false

- name: Found a new cluster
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
        fail_msg: A cluster is founded only when every chunkserver was reached. Run site.yml again, without --limit.

    - name: Check that no chunkserver holds the data of an earlier cluster
      ansible.builtin.assert:
        that: >-
          cairn_chunkserver_hosts | map('extract', hostvars) | map(attribute='cairn_disk_clusters', default=[])
          | flatten | difference([cairn_group.cluster_id]) | length == 0
        quiet: true
        fail_msg: >-
          The metaservers are empty, but chunkservers hold the data of a cluster. Check cairn_metaserver_directory
          and that its disk is mounted, or restore a backup of the metadata. To start anew, run wipe.yml, which
          deletes every file of that cluster for good.

    # The group already has an id if an earlier attempt was interrupted.
    - name: Found the cluster
      ansible.builtin.command: >-
        cairn cluster init --meta {{ cairn_metaserver_addresses | join(',') }} --copies {{ cairn_copies }}
        {{ '--id ' ~ cairn_group.cluster_id if cairn_group.cluster_id else '' }}
      changed_when: true

- name: Check that the inventory's metaservers are the cluster's
  ansible.builtin.assert:
    that: cairn_voters | symmetric_difference(cairn_metaserver_addresses) | length == 0
    quiet: true
    fail_msg: >-
      The cluster's metaservers are {{ cairn_voters | join(', ') }}, but the inventory lists
      {{ cairn_metaserver_addresses | join(', ') }}. Run replace_metaserver.yml for a new or emptied one,
      or `cairn meta remove` for one that is to leave.
  vars:
    cairn_voters: "{{ cairn_members | rejectattr('role', 'eq', 'unborn') | map(attribute='address') | map('regex_replace', ':[0-9]+$', '') }}"
  when: cairn_status.rc == 0 and (cairn_status.stdout | from_json).cluster_id is truthy
