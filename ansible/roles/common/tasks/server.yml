---
# Sets up the server of cairn_kind with cairn_directories and cairn_settings, and starts it.
- name: Inspect the data directories
  ansible.builtin.import_tasks: read_identities.yml

- name: Check that empty directories do not replace existing data directories
  when: cairn_empty_directories | length == cairn_directories | length
  block:
    - name: Read the current configuration
      ansible.builtin.command: cairn config show {{ cairn_kind }} --json
      register: cairn_present
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Look for data in its directories
      ansible.builtin.shell: |
        if [ -e {{ item | quote }}/identity ] && [ ! -e {{ item | quote }}/disk-failed ]; then
          echo {{ item | quote }} holds the data of this server. Add it to the inventory, or move it. >&2
          exit 1
        fi
      vars:
        cairn_keys: "{{ cairn_present.stdout | default('{}', true) | from_json }}"
      loop: "{{ (cairn_keys.directories.value | default([]) + [cairn_keys.directory.value | default('')]) | select | list }}"
      changed_when: false

- name: Check that the disks of new data directories are mounted
  ansible.builtin.shell: |
    path={{ item | quote }}
    until [ -e "$path" ]; do path=$(dirname "$path"); done
    if [ "$(stat -L -c %m "$path")" = / ]; then
      echo {{ item | quote }} is on the root file system. Mount its disk, or set cairn_allow_root_file_system. >&2
      exit 1
    fi
  loop: "{{ cairn_empty_directories | reject('match', '/var/lib/cairn/') }}"
  when: not cairn_allow_root_file_system | bool
  changed_when: false

- name: Create the data directories
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: cairn
    group: cairn
    mode: "0750"
  loop: "{{ cairn_empty_directories }}"

- name: Configure the {{ cairn_kind }}
  ansible.builtin.template:
    src: server.toml.j2
    dest: /etc/cairn/{{ cairn_kind }}.toml
    mode: "0644"
    validate: cairn config check {{ cairn_kind }} --file %s

- name: Start the {{ cairn_kind }}
  ansible.builtin.systemd:
    name: cairn-{{ cairn_kind }}
    state: started
    enabled: true
