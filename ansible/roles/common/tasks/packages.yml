---
# Installed packages are left alone unless cairn_upgrade is set, so that site.yml never upgrades.
- name: List the installed packages
  ansible.builtin.command:
    argv: [dpkg-query, --show, '--showformat=${Package} ${db:Status-Status}\n', cairn-tools, cairn-server, cairn-client]
  register: cairn_dpkg
  changed_when: false
  failed_when: cairn_dpkg.rc > 1
  check_mode: false

- name: Install packages
  ansible.builtin.include_tasks: install.yml
  when: cairn_wanted | length > 0
  vars:
    cairn_installed: "{{ cairn_dpkg.stdout | regex_findall('(cairn-[a-z]+) installed') }}"
    cairn_wanted: >-
      {{ cairn_packages | union(cairn_installed) if cairn_upgrade | default(false)
      else cairn_packages | difference(cairn_installed) }}
