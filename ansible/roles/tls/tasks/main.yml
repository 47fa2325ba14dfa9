---
- name: List the host's certificates
  ansible.builtin.find:
    paths: /etc/cairn/tls
    patterns: "*.crt"
    get_checksum: true
  register: cairn_certificates

- name: Issue the missing certificates
  ansible.builtin.include_tasks: issue.yml
  when: cairn_missing_roles | length > 0 and not ansible_check_mode
  vars:
    cairn_present_roles: "{{ cairn_certificates.files | map(attribute='path') | map('basename') | map('replace', '.crt', '') }}"
    cairn_missing_roles: "{{ cairn_certificate_roles | difference([] if cairn_renew_certificates | bool else cairn_present_roles) }}"
