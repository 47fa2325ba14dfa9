---
- name: Query the disks
  ansible.builtin.import_tasks: list.yml

- name: Check that the cluster knows the host by its address
  ansible.builtin.assert:
    that: cairn_own_disks | length > 0
    quiet: true
    fail_msg: >-
      The cluster has no chunkserver at {{ cairn_own_address }}, only at
      {{ cairn_all_disks | map(attribute='host') | unique | join(', ') }}. Set the host's cairn_address to one
      of these, or delete the host from cairn_chunkservers if it was removed.
