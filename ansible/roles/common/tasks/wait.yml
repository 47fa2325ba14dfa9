---
# Waits until `cairn health` reports none of cairn_blocking_codes.
- name: Wait for {{ cairn_awaited | default('all servers and all copies') }}
  ansible.builtin.command: cairn health --json
  delegate_to: "{{ cairn_admin_host }}"
  register: cairn_health
  changed_when: false
  until: >-
    cairn_health.rc == 0 and not cairn_health.stdout | from_json | map(attribute='code')
    | intersect(cairn_blocking_codes | default(cairn_redundancy_codes)) | difference(cairn_ignored_health_codes)
  retries: "{{ cairn_patience_seconds | default(cairn_wait_seconds) | int // 3 + 1 }}"
  delay: 3
  when: not ansible_check_mode
