---
- name: Look for the CA that the cluster trusts
  ansible.builtin.stat:
    path: /etc/cairn/tls/ca.crt
  delegate_to: "{{ cairn_admin_host }}"
  register: cairn_trusted_ca

- name: Prepare the CA
  delegate_to: "{{ cairn_ca_host }}"
  become: "{{ cairn_ca_host != 'localhost' }}"
  block:
    - name: Look for the cairn command
      ansible.builtin.command: cairn tls --help
      register: cairn_tls_help
      changed_when: false
      failed_when: false

    - name: Check that the CA's host can issue certificates
      ansible.builtin.assert:
        that: cairn_tls_help.rc == 0
        quiet: true
        fail_msg: Install cairn-tools on {{ cairn_ca_host }}, or set cairn_ca_host and cairn_ca_dir to keep the CA elsewhere.

    - name: Look for the CA
      ansible.builtin.stat:
        path: "{{ cairn_ca_dir }}/ca.crt"
      register: cairn_ca

    - name: Check that no host trusts another CA
      ansible.builtin.assert:
        that: cairn_copies_of_ca | map(attribute='checksum') | difference([cairn_ca.stat.checksum | default('')]) | length == 0
        quiet: true
        fail_msg: >-
          Some hosts trust a CA that is not in {{ cairn_ca_dir }} on {{ cairn_ca_host }}.
          Set cairn_ca_host and cairn_ca_dir to where the cluster's ca.crt and ca.key are.
      vars:
        cairn_copies_of_ca: >-
          {{ ansible_play_hosts | map('extract', hostvars, ['cairn_certificates', 'files']) | flatten
          | selectattr('path', 'eq', '/etc/cairn/tls/ca.crt') | list + [cairn_trusted_ca.stat] | selectattr('exists') | list }}

    - name: Create the CA
      ansible.builtin.command:
        argv: [cairn, tls, init-ca, --ca-dir, "{{ cairn_ca_dir }}"]
        creates: "{{ cairn_ca_dir }}/ca.crt"
