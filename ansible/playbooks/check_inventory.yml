---
# Checks the inventory without contacting a host. Every other playbook begins with this one.
- name: Check the inventory
  hosts: localhost:cairn_metaservers:cairn_chunkservers:cairn_clients
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check groups and names
      ansible.builtin.import_role:
        name: common
        tasks_from: check_inventory
      run_once: true # noqa: run-once[task]
