---
# Makes an empty metaserver a voter: -e cairn_host=HOST. If it takes the place of one on another
# host, add -e cairn_replaces=OLD_HOST.
- name: Check the inventory
  ansible.builtin.import_playbook: check_inventory.yml
  vars:
    cairn_host_group: cairn_metaservers

- name: Replace the metaserver
  hosts: "{{ cairn_host | default([]) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install Cairn
      ansible.builtin.import_role:
        name: common

    - name: Provide certificates
      ansible.builtin.import_role:
        name: tls

    - name: Set up the metaserver
      ansible.builtin.import_role:
        name: metaserver

    - name: Join the group
      ansible.builtin.import_role:
        name: metaserver
        tasks_from: join

    - name: Set up the health check
      ansible.builtin.import_role:
        name: monitoring

- name: Update the list of metaservers on all hosts
  hosts: cairn_metaservers:cairn_chunkservers:cairn_clients
  gather_facts: false
  become: true
  tasks:
    - name: Update client.toml
      ansible.builtin.import_role:
        name: common

    - name: Update the mount units
      ansible.builtin.include_role:
        name: client
      when: "'cairn_clients' in group_names"
