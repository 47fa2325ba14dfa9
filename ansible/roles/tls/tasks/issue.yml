---
- name: Find or create the CA
  ansible.builtin.import_tasks: ca.yml
  run_once: true # noqa: run-once[task]

# The output holds private keys and is hidden, so the next task reports a failure.
- name: Issue the certificates
  ansible.builtin.shell:
    executable: /bin/bash
    cmd: |
      set -euo pipefail
      out=$(mktemp -d)
      trap 'rm -r "$out"' EXIT
      cairn tls issue {{ cairn_missing_roles | join(',') }} {{ inventory_hostname | quote }} --host {{ cairn_own_address | quote }} \
        --ca-dir {{ cairn_ca_dir | quote }} --out "$out" >&2
      cd "$out"
      tar -c -- *.key *.crt | base64
  delegate_to: "{{ cairn_ca_host }}"
  become: "{{ cairn_ca_host != 'localhost' }}"
  register: cairn_issued
  changed_when: true
  failed_when: false
  no_log: true

- name: Check that they were issued
  ansible.builtin.assert:
    that: cairn_issued.rc == 0
    quiet: true
    fail_msg: "cairn tls issue failed: {{ cairn_issued.stderr }}"

# Running servers reload these files, so each is complete and readable before it gets its name.
- name: Install the certificates
  ansible.builtin.shell:
    executable: /bin/bash
    stdin: "{{ cairn_issued.stdout }}"
    cmd: |
      set -euo pipefail
      new=$(mktemp -d -p /etc/cairn/tls)
      trap 'rm -r "$new"' EXIT
      base64 -d | tar -x --no-same-owner --touch -C "$new"
      chmod 644 "$new"/*.crt
      find "$new" -name '*server.key' -exec chown cairn:cairn {} +
      mv "$new"/*.key "$new"/*.crt /etc/cairn/tls
  changed_when: true
  no_log: true
