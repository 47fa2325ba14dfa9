---
# Deletes the cluster and all files in it. The packages and the CA stay. It asks for the cluster's
# name; scripts pass -e cairn_confirm=NAME.
- name: Check the inventory
  ansible.builtin.import_playbook: check_inventory.yml

- name: Wipe the cluster
  hosts: cairn_metaservers:cairn_chunkservers:cairn_clients
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_prompt:
    - name: cairn_confirm
      prompt: This deletes every file of the cluster. Type the cluster's name to continue
      private: false
      default: ""
  tasks:
    - name: Check the name
      ansible.builtin.assert:
        that: cairn_confirm | string == cairn_cluster_name
        quiet: true
        fail_msg: That is not the cairn_cluster_name of this inventory. Nothing was deleted.

    - name: Unmount
      ansible.builtin.include_role:
        name: client
        tasks_from: wipe
      when: "'cairn_clients' in group_names"

    - name: Stop monitoring
      ansible.builtin.include_role:
        name: monitoring
        tasks_from: wipe
      when: "'cairn_metaservers' in group_names"

    - name: Delete the chunks
      ansible.builtin.include_role:
        name: chunkserver
        tasks_from: wipe
      when: "'cairn_chunkservers' in group_names"

    - name: Delete the metadata
      ansible.builtin.include_role:
        name: metaserver
        tasks_from: wipe
      when: "'cairn_metaservers' in group_names"

    - name: Delete the configuration and the certificates
      ansible.builtin.file:
        path: /etc/cairn/{{ item }}
        state: absent
      loop: [metaserver.toml, chunkserver.toml, client.toml, tls]
