---
- name: Check that the mirrors exist
  ansible.builtin.command:
    argv: [cairn, mirror, ls, "{{ item.directory }}", --json]
  loop: "{{ cairn_mirrors }}"
  register: cairn_mirror_list
  changed_when: false
  failed_when: >-
    cairn_mirror_list.rc != 0
    or item.name not in (cairn_mirror_list.stdout | from_json).mirrors | map(attribute='name')

- name: Write their settings
  ansible.builtin.template:
    src: mirror.conf.j2
    dest: /etc/cairn/mirror-{{ item.name }}.conf
    mode: "0644"
  loop: "{{ cairn_mirrors }}"
  register: cairn_mirror_files

- name: Run them
  ansible.builtin.systemd:
    name: cairn-mirror@{{ item.item.name }}.service
    state: "{{ 'restarted' if item.changed else 'started' }}"
    enabled: true
  loop: "{{ cairn_mirror_files.results }}"
  loop_control:
    label: "{{ item.item.name }}"
