---
# The play must have `serial: 1`. Asking the host, instead of notifying a handler, lets the next
# run finish the restarts of one that was interrupted.
- name: Find the servers that started before their program or configuration changed
  ansible.builtin.command:
    argv: "{{ ['bash', '-s'] + cairn_server_kinds }}"
    stdin: "{{ lookup('ansible.builtin.file', 'outdated_servers.sh') }}"
  register: cairn_outdated
  changed_when: false
  check_mode: false

- name: Restart each of them
  ansible.builtin.include_tasks: restart.yml
  loop: "{{ cairn_outdated.stdout_lines }}"
  loop_control:
    loop_var: cairn_kind
