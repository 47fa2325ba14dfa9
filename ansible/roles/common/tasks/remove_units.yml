---
- name: Look for the units
  ansible.builtin.stat:
    path: /etc/systemd/system/{{ item }}
  loop: "{{ cairn_units }}"
  register: cairn_unit_files

- name: Stop the units
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: stopped
    enabled: false
  loop: "{{ cairn_unit_files.results | selectattr('stat.exists') | map(attribute='item') }}"

- name: Delete the units
  ansible.builtin.file:
    path: /etc/systemd/system/{{ item }}
    state: absent
  loop: "{{ cairn_units }}"
