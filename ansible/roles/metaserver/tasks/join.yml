---
- name: Query the metaserver group
  ansible.builtin.import_tasks: list.yml

- name: Change the membership
  delegate_to: "{{ cairn_admin_host }}"
  vars:
    cairn_old_address: "{{ cairn_replaces | default(cairn_own_address) }}"
    cairn_old: "{{ cairn_members | selectattr('address', 'eq', cairn_old_address ~ ':7400') }}"
    cairn_lost: "{{ cairn_members | selectattr('role', 'in', ['silent', 'unborn']) }}"
    cairn_working_voters: "{{ cairn_members | difference(cairn_lost) | selectattr('part', 'eq', 'voter') | map(attribute='address') }}"
    cairn_remaining: "{{ cairn_members | difference(cairn_old) | map(attribute='address') | map('regex_replace', ':[0-9]+$', '') }}"
  block:
    - name: Check that the inventory lists the members that will remain
      ansible.builtin.assert:
        that:
          - cairn_remaining | difference(cairn_metaserver_addresses) | length == 0
          - cairn_old_address == cairn_own_address or cairn_old_address not in cairn_metaserver_addresses
        quiet: true
        fail_msg: >-
          The cluster's metaservers are {{ cairn_members | map(attribute='address') | join(', ') }}. Remove
          the one being replaced from cairn_metaservers, and specify its host with -e cairn_replaces=HOST.

    # A lost member leaves first and a working one last, which keeps the majority as safe as it can be.
    - name: Remove the lost member
      ansible.builtin.command: cairn meta remove {{ item }}
      loop: "{{ cairn_old | intersect(cairn_lost) | map(attribute='server') }}"
      changed_when: true

    - name: Add the new member
      ansible.builtin.command: cairn meta add {{ cairn_own_address }} --timeout {{ cairn_wait_seconds }}
      when: (cairn_own_address ~ ':7400') not in cairn_working_voters
      changed_when: true

    - name: Remove the old member that is still running
      ansible.builtin.command: cairn meta remove {{ item }}
      loop: "{{ cairn_old | difference(cairn_lost) | map(attribute='server') }}"
      when: cairn_old_address != cairn_own_address
      changed_when: true

- name: Wait for the group
  ansible.builtin.include_role:
    name: common
    tasks_from: wait
  vars:
    cairn_awaited: all metaservers
    cairn_blocking_codes: "{{ cairn_metaserver_codes }}"
