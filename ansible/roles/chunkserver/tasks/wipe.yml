---
- name: Wipe the chunkserver
  ansible.builtin.include_role:
    name: common
    tasks_from: wipe_server
  vars:
    cairn_kind: chunkserver
    cairn_directories: "{{ cairn_disks }}"
