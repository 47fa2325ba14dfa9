---
cairn_group: "{{ cairn_meta_ls.stdout | from_json }}"
cairn_members: "{{ cairn_group.members | selectattr('part') }}"
