---
- name: Install the missing packages
  ansible.builtin.import_tasks: packages.yml

- name: Create the configuration directories
  ansible.builtin.file:
    path: /etc/cairn/tls
    state: directory
    mode: "0755"

- name: Write client.toml
  ansible.builtin.template:
    src: client.toml.j2
    dest: /etc/cairn/client.toml
    mode: "0644"

# It is never overwritten, so that wipe.yml notices an inventory that was copied or is out of date.
- name: Record the cluster's name
  ansible.builtin.copy:
    content: "{{ cairn_cluster_name }}\n"
    dest: /etc/cairn/cluster_name
    mode: "0644"
    force: false
