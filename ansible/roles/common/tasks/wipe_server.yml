---
# Stops the server of cairn_kind and empties cairn_directories.
- name: Inspect the data directories
  ansible.builtin.import_tasks: read_identities.yml

- name: Stop the {{ cairn_kind }}
  ansible.builtin.systemd:
    name: cairn-{{ cairn_kind }}
    state: stopped
    enabled: false

# The directory and files that are not Cairn's stay. The identity goes last, so that an
# interrupted run can be repeated.
- name: Empty the data directories
  ansible.builtin.shell: |
    set -e
    cd {{ item | quote }}
    rm -rf --one-file-system lock disk-failed cache-intact reserve {{ cairn_own_names[cairn_kind] }}
    rm identity
  vars:
    cairn_own_names:
      metaserver: log retired state state-current state-[0-9]*
      chunkserver: aside chunks index probe salvaged spare
  loop: "{{ cairn_directories }}"
  when: item not in cairn_empty_directories
  changed_when: true
