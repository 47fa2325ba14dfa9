---
# Installs other packages and restarts the servers one at a time. It stops at the first host that
# does not recover. Mounts switch to the new program without being unmounted. It changes no
# configuration and does not finalize the upgrade.
- name: Check the inventory
  ansible.builtin.import_playbook: check_inventory.yml

- name: Check the chunkservers
  hosts: cairn_chunkservers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Load the shared variables
      ansible.builtin.import_role:
        name: common
        tasks_from: variables

    - name: Find the host's disks
      ansible.builtin.import_role:
        name: chunkserver
        tasks_from: check_known

- name: Upgrade the servers, one host at a time
  hosts: cairn_metaservers:cairn_chunkservers
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Wait until a host can be stopped safely
      ansible.builtin.import_role:
        name: common
        tasks_from: wait

    - name: Install the new packages
      ansible.builtin.import_role:
        name: common
        tasks_from: packages
      vars:
        cairn_upgrade: true

    - name: Restart outdated servers
      ansible.builtin.import_role:
        name: common
        tasks_from: restart_outdated

- name: Upgrade the clients
  hosts: cairn_clients:!cairn_metaservers:!cairn_chunkservers
  gather_facts: false
  become: true
  tasks:
    - name: Install the new packages
      ansible.builtin.import_role:
        name: common
        tasks_from: packages
      vars:
        cairn_upgrade: true

- name: Upgrade the mounts
  hosts: cairn_clients
  gather_facts: false
  become: true
  tasks:
    - name: Load the shared variables
      ansible.builtin.import_role:
        name: common
        tasks_from: variables

    - name: Switch the mounts to the new program
      ansible.builtin.import_role:
        name: client
        tasks_from: upgrade
