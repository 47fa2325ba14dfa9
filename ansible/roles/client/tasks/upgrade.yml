---
- name: Upgrade the mounts in place
  ansible.builtin.command:
    argv: [cairn, mount, --upgrade, --json, "{{ item.path }}"]
  loop: "{{ cairn_mounts }}"
  register: cairn_mount_upgrades
  changed_when: >-
    cairn_mount_upgrades.rc == 0 and
    (cairn_mount_upgrades.stdout | from_json).version != (cairn_mount_upgrades.stdout | from_json).previous_version
  failed_when: >-
    cairn_mount_upgrades.rc != 0 and
    (cairn_mount_upgrades.stdout + cairn_mount_upgrades.stderr) is not search('is not a Cairn mount|0.3 or older')

- name: Name the mounts that were not upgraded
  ansible.builtin.debug:
    msg: "{{ item.stdout }}{{ item.stderr }}"
  loop: "{{ cairn_mount_upgrades.results }}"
  loop_control:
    label: "{{ item.item.path }}"
  when: item.rc | default(0) != 0
