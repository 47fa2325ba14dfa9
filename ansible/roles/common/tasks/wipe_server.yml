---
# Stops the server of cairn_kind and empties cairn_directories.
- name: Inspect the data directories
  ansible.builtin.import_tasks: read_identities.yml

- name: Stop the {{ cairn_kind }}
  ansible.builtin.systemd:
    name: cairn-{{ cairn_kind }}
    state: stopped
    enabled: false

# The directory stays because it may be a mount point. The identity goes last, so that an
# interrupted run can be repeated.
- name: Empty the data directories
  ansible.builtin.shell: |
    set -e
    cd {{ item | quote }}
    find . -xdev -mindepth 1 ! -path './lost+found*' ! -path ./identity -delete
    rm identity
  loop: "{{ cairn_directories }}"
  when: item not in cairn_empty_directories
  changed_when: true
