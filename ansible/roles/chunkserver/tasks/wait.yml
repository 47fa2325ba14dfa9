---
- name: Wait for the chunkserver to join
  when: not ansible_check_mode
  block:
    - name: Wait until all disks of the host are up
      ansible.builtin.command: cairn disk ls --json
      delegate_to: "{{ cairn_admin_host }}"
      register: cairn_disk_ls
      changed_when: false
      until: cairn_disk_ls.rc == 0 and cairn_own_disks | selectattr('up') | length >= cairn_disks | length
      retries: "{{ cairn_wait_seconds | int // 2 + 1 }}"
      delay: 2
  rescue:
    - name: Read the chunkserver's log
      ansible.builtin.command: journalctl --unit cairn-chunkserver --lines 10 --output cat
      register: cairn_journal
      changed_when: false

    - name: Report why it has not joined
      ansible.builtin.fail:
        msg: "{{ ['Not all disks have joined the cluster. The log ends with:'] + cairn_journal.stdout_lines }}"
