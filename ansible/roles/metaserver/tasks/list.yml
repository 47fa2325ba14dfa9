---
- name: List the metaservers
  ansible.builtin.command: cairn meta ls --json
  delegate_to: "{{ cairn_admin_host }}"
  register: cairn_meta_ls
  changed_when: false
  check_mode: false
  until: cairn_meta_ls.rc == 0
  retries: 5
  delay: 2
