---
# Replaces lost disks with empty ones: -e cairn_host=HOST. If the lost disks were in another host,
# add -e cairn_replaces=OLD_HOST.
- name: Check the inventory
  ansible.builtin.import_playbook: check_inventory.yml
  vars:
    cairn_host_group: cairn_chunkservers

- name: Replace the lost disks
  hosts: "{{ cairn_host | default([]) }}"
  gather_facts: false
  become: true
  tasks:
    - name: Install Cairn
      ansible.builtin.import_role:
        name: common

    - name: Provide certificates
      ansible.builtin.import_role:
        name: tls

    - name: Set up the chunkserver
      ansible.builtin.import_role:
        name: chunkserver

    - name: Restore redundancy
      ansible.builtin.import_role:
        name: chunkserver
        tasks_from: replace
