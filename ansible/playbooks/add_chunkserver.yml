---
# Adds a chunkserver, or new disks to one: -e cairn_host=HOST.
- name: Check the inventory
  ansible.builtin.import_playbook: check_inventory.yml
  vars:
    cairn_host_group: cairn_chunkservers

- name: Add the chunkserver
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

    - name: Restart it if it has new disks
      ansible.builtin.import_role:
        name: common
        tasks_from: restart_outdated

    - name: Wait for its disks
      ansible.builtin.import_role:
        name: chunkserver
        tasks_from: wait
