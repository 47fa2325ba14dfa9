---
- name: Check that the data directories are empty or belong to Cairn
  ansible.builtin.command:
    argv: "{{ ['bash', '-s'] + cairn_directories }}"
    stdin: "{{ lookup('ansible.builtin.file', 'read_identities.sh') }}"
  register: cairn_identities
  changed_when: false
  check_mode: false
