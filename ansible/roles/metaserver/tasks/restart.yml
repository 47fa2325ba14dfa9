---
- name: Restart the metaserver
  ansible.builtin.systemd:
    name: cairn-metaserver
    state: restarted
    daemon_reload: true
