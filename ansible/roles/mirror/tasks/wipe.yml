---
- name: Stop the mirrors
  ansible.builtin.systemd:
    name: cairn-mirror@{{ item.name }}.service
    state: stopped
    enabled: false
  loop: "{{ cairn_mirrors }}"

- name: Delete their settings
  ansible.builtin.file:
    path: /etc/cairn/mirror-{{ item.name }}.conf
    state: absent
  loop: "{{ cairn_mirrors }}"
