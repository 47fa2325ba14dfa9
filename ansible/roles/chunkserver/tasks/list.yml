---
- name: List the disks
  ansible.builtin.command: cairn disk ls --json
  delegate_to: "{{ cairn_admin_host }}"
  register: cairn_disk_ls
  changed_when: false
  check_mode: false
  until: cairn_disk_ls.rc == 0
  retries: 5
  delay: 2
