---
# Moves all copies off a chunkserver, removes it from the cluster and stops it: -e cairn_host=HOST.
- name: Check the inventory
  ansible.builtin.import_playbook: check_inventory.yml
  vars:
    cairn_host_group: cairn_chunkservers

- name: Drain the chunkserver
  hosts: "{{ cairn_host | default([]) }}"
  gather_facts: false
  become: true
  tasks:
    - name: Load the shared variables
      ansible.builtin.import_role:
        name: common
        tasks_from: variables

    - name: Drain, remove and stop it
      ansible.builtin.import_role:
        name: chunkserver
        tasks_from: drain
