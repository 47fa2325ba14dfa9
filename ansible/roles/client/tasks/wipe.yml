---
- name: Find the units
  ansible.builtin.import_tasks: name_units.yml

- name: Remove the mounts
  ansible.builtin.include_role:
    name: common
    tasks_from: remove_units
  vars:
    cairn_units: "{{ cairn_mount_units | list }}"
