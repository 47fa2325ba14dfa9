---
cairn_all_disks: "{{ cairn_disk_ls.stdout | from_json }}"
cairn_own_disks: "{{ cairn_all_disks | selectattr('host', 'eq', cairn_own_address) }}"
