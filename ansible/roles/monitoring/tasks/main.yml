---
- name: Install the health check
  ansible.builtin.copy:
    src: health_textfile.py
    dest: /usr/local/sbin/cairn-health-textfile
    mode: "0755"

- name: Write its units
  ansible.builtin.template:
    src: "{{ item }}.j2"
    dest: /etc/systemd/system/{{ item }}
    mode: "0644"
  loop: [cairn-health.service, cairn-health.timer]
  register: cairn_health_units

- name: Start the timer
  ansible.builtin.systemd:
    name: cairn-health.timer
    state: started
    enabled: true
    daemon_reload: "{{ cairn_health_units.changed }}"
