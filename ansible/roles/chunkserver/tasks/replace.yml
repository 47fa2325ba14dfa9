---
- name: Inspect the disks
  ansible.builtin.include_role:
    name: common
    tasks_from: read_identities
  vars:
    cairn_directories: "{{ cairn_disks }}"

- name: Restart a chunkserver that has not opened its new disk
  ansible.builtin.include_tasks: restart.yml
  when: cairn_empty_directories | length > 0

- name: Wait for the new disks
  ansible.builtin.import_tasks: wait.yml

- name: Retire the lost disks
  when: not ansible_check_mode
  vars:
    cairn_down_disks: "{{ cairn_all_disks | rejectattr('up') }}"
    cairn_lost_disks: "{{ cairn_down_disks | selectattr('host', 'eq', cairn_replaces | default(cairn_own_address)) | map(attribute='server') }}"
  block:
    - name: Check that the correct host was specified
      ansible.builtin.assert:
        that: cairn_lost_disks | length > 0 or cairn_down_disks | length == 0
        quiet: true
        fail_msg: >-
          The disks that are down are on {{ cairn_down_disks | map(attribute='host') | unique | join(', ') }}.
          If they are permanently lost, specify their host with -e cairn_replaces=HOST. `cairn disk remove
          NUMBER --dry-run` shows what removing a disk would lose.

    - name: Start the repair without waiting for them
      ansible.builtin.command: cairn repair now --server {{ item }}
      delegate_to: "{{ cairn_admin_host }}"
      loop: "{{ cairn_lost_disks }}"
      changed_when: true

    - name: Wait for the repair
      ansible.builtin.include_role:
        name: common
        tasks_from: wait
      vars:
        cairn_awaited: all copies
        cairn_blocking_codes: "{{ cairn_copy_codes }}"
        cairn_patience_seconds: "{{ cairn_repair_seconds }}"

    - name: Remove the lost disks
      ansible.builtin.command: cairn disk remove {{ item }}
      delegate_to: "{{ cairn_admin_host }}"
      loop: "{{ cairn_lost_disks }}"
      changed_when: true
