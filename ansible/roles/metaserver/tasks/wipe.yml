---
- name: Wipe the metaserver
  ansible.builtin.include_role:
    name: common
    tasks_from: wipe_server
  vars:
    cairn_kind: metaserver
    cairn_directories: ["{{ cairn_metaserver_directory }}"]
