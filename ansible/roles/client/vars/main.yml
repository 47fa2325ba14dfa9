---
# Maps the name of each mount unit to its entry of cairn_mounts.
cairn_mount_units: "{{ dict(cairn_unit_names.stdout | default('') | split | zip(cairn_mounts)) }}"
