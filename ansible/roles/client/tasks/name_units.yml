---
- name: Name the mount units
  ansible.builtin.command:
    argv: "{{ ['systemd-escape', '--path', '--suffix=mount'] + cairn_mounts | map(attribute='path') | list }}"
  register: cairn_unit_names
  changed_when: false
  check_mode: false
  when: cairn_mounts | length > 0
