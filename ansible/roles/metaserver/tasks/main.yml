---
- name: Set up the metaserver
  ansible.builtin.import_role:
    name: common
    tasks_from: server
  vars:
    cairn_kind: metaserver
    cairn_directories: ["{{ cairn_metaserver_directory }}"]
    cairn_settings: "{{ cairn_metaserver_settings | combine({'directory': cairn_metaserver_directory}) }}"
