---
- name: Set up the chunkserver
  ansible.builtin.import_role:
    name: common
    tasks_from: server
  vars:
    cairn_kind: chunkserver
    cairn_directories: "{{ cairn_disks }}"
    cairn_settings: >-
      {{ cairn_chunkserver_settings | combine({'directories': cairn_disks, 'host': cairn_own_address, 'rack': cairn_rack | string}) }}

- name: Record which cluster the disks belong to
  ansible.builtin.set_fact:
    cairn_disk_clusters: "{{ cairn_identities.stdout | regex_findall('(?m)^cluster (.+)$') }}"
