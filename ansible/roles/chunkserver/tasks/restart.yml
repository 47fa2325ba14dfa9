---
- name: Restart the chunkserver
  block:
    - name: Stop the chunkserver
      ansible.builtin.systemd:
        name: cairn-chunkserver
        state: stopped

    # Otherwise a report of full copies could still describe the process that has just ended.
    - name: Wait until the cluster detects the shutdown
      ansible.builtin.command: cairn disk ls --json
      delegate_to: "{{ cairn_admin_host }}"
      register: cairn_disk_ls
      changed_when: false
      until: cairn_disk_ls.rc == 0 and cairn_own_disks | selectattr('up') | length == 0
      retries: 30
      delay: 1
      when: not ansible_check_mode
  always:
    - name: Start the chunkserver
      ansible.builtin.systemd:
        name: cairn-chunkserver
        state: started
        daemon_reload: true
