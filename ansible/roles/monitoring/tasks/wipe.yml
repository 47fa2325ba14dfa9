---
- name: Remove the timer
  ansible.builtin.include_role:
    name: common
    tasks_from: remove_units
  vars:
    cairn_units: [cairn-health.timer, cairn-health.service]

- name: Delete the health check and its result
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop:
    - /usr/local/sbin/cairn-health-textfile
    - "{{ cairn_textfile_dir }}/cairn.prom"
