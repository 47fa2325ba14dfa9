---
# Installs, configures, founds and mounts a cluster. A second run changes nothing.
- name: Check the inventory
  ansible.builtin.import_playbook: check_inventory.yml

- name: Prepare all hosts
  hosts: cairn_metaservers:cairn_chunkservers:cairn_clients
  gather_facts: false
  become: true
  tasks:
    - name: Install Cairn
      ansible.builtin.import_role:
        name: common

    - name: Provide certificates
      ansible.builtin.import_role:
        name: tls

- name: Start the chunkservers
  hosts: cairn_chunkservers
  gather_facts: false
  become: true
  tasks:
    - name: Set up the chunkserver
      ansible.builtin.import_role:
        name: chunkserver

- name: Start the metaservers
  hosts: cairn_metaservers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Set up the metaserver
      ansible.builtin.import_role:
        name: metaserver

    - name: Initialize the cluster if it is new
      ansible.builtin.import_role:
        name: metaserver
        tasks_from: found
      run_once: true # noqa: run-once[task]

- name: Apply changed settings, one host at a time
  hosts: cairn_metaservers:cairn_chunkservers
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Restart outdated servers
      ansible.builtin.import_role:
        name: common
        tasks_from: restart_outdated

    - name: Wait for the host's disks
      ansible.builtin.import_role:
        name: chunkserver
        tasks_from: wait
      when: "'cairn_chunkservers' in group_names"

- name: Mount the file system
  hosts: cairn_clients
  gather_facts: false
  become: true
  tasks:
    - name: Load the shared variables
      ansible.builtin.import_role:
        name: common
        tasks_from: variables

    - name: Set up the mounts
      ansible.builtin.import_role:
        name: client

    - name: Run the mirrors
      ansible.builtin.import_role:
        name: mirror

- name: Monitor the cluster
  hosts: cairn_metaservers
  gather_facts: false
  become: true
  tasks:
    - name: Set up the health check
      ansible.builtin.import_role:
        name: monitoring
