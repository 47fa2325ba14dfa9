---
- name: Find the units
  ansible.builtin.import_tasks: name_units.yml

- name: Write the mount units
  ansible.builtin.template:
    src: cairn.mount.j2
    dest: /etc/systemd/system/{{ item }}
    mode: "0644"
  loop: "{{ cairn_mount_units | list }}"
  register: cairn_written_units

- name: Mount
  ansible.builtin.systemd:
    name: "{{ item }}"
    state: started
    enabled: true
    daemon_reload: "{{ cairn_written_units.changed }}"
  loop: "{{ cairn_mount_units | list }}"
