---
- name: Wait until a server can be stopped safely
  ansible.builtin.import_tasks: wait.yml

- name: Restart the server
  ansible.builtin.include_role:
    name: "{{ cairn_kind }}"
    tasks_from: restart

- name: Wait until the server has caught up
  ansible.builtin.import_tasks: wait.yml
