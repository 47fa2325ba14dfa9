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
        fail_msg: The name does not match cairn_cluster_name in this inventory. Nothing was deleted.

    - name: Check that the hosts belong to that cluster
      ansible.builtin.shell: |
        cd /etc/cairn || exit 0
        [ -e cluster_name ] || ls ./*.toml || exit 0
        grep -qxF -e {{ cairn_cluster_name | quote }} cluster_name && exit 0
        echo "/etc/cairn/cluster_name is missing or names another cluster. Nothing was deleted." >&2
        exit 1
      changed_when: false
      check_mode: false

    - name: Stop the mirrors
      ansible.builtin.include_role:
        name: mirror
        tasks_from: wipe
      when: "'cairn_clients' in group_names"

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

    - name: Delete the certificates, except for a CA stored with them
      ansible.builtin.shell:
        cmd: |
          cd /etc/cairn/tls || exit 1
          for role in metaserver chunkserver client admin; do rm -f "$role.crt" "$role.key"; done
          [ -e ca.key ] || rm -f ca.crt
        removes: /etc/cairn/tls/ca.crt

    - name: Delete the configuration
      ansible.builtin.file:
        path: /etc/cairn/{{ item }}
        state: absent
      loop: [metaserver.toml, chunkserver.toml, client.toml, cluster_name]
