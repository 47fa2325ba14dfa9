---
- name: Find the chunkserver
  ansible.builtin.import_tasks: check_known.yml

- name: Remove the chunkserver from the cluster
  delegate_to: "{{ cairn_admin_host }}"
  vars:
    cairn_numbers: "{{ cairn_own_disks | map(attribute='chunkserver') | unique }}"
  block:
    - name: List the pools
      ansible.builtin.command: cairn status --json
      register: cairn_status
      changed_when: false
      check_mode: false

    - name: Check that enough chunkservers remain
      ansible.builtin.assert:
        that: cairn_others | length >= cairn_most_copies | int
        quiet: true
        fail_msg: >-
          {{ cairn_most_copies }} copies need as many chunkservers, but only {{ cairn_others | length }} would remain.
          Run add_chunkserver.yml first.
      vars:
        cairn_most_copies: "{{ (cairn_status.stdout | from_json).pools | map(attribute='copies') | max }}"
        cairn_others: >-
          {{ cairn_all_disks | selectattr('up') | rejectattr('server_state', 'eq', 'SERVER_DRAINING')
          | map(attribute='chunkserver') | difference(cairn_numbers) | unique }}

    - name: Move its copies to the other chunkservers
      ansible.builtin.command: cairn server drain {{ item }} --wait --timeout {{ cairn_repair_seconds }}
      loop: "{{ cairn_numbers }}"
      changed_when: true

    - name: Remove it
      ansible.builtin.command: cairn server remove {{ item }}
      loop: "{{ cairn_numbers }}"
      changed_when: true

- name: Stop the chunkserver
  ansible.builtin.systemd:
    name: cairn-chunkserver
    state: stopped
    enabled: false
