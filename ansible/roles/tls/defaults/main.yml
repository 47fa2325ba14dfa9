---
cairn_ca_host: localhost
cairn_ca_dir: "{{ inventory_dir }}/ca"
cairn_renew_certificates: false
