---
cairn_package_dir: ""
cairn_package_version: ""
cairn_allow_downgrade: false
cairn_allow_root_file_system: false
cairn_copies: 3
cairn_wait_seconds: 600
cairn_repair_seconds: 86400
cairn_ignored_health_codes: []
cairn_admin_host: >-
  {{ (cairn_metaserver_hosts | reject('eq', cairn_host | default('')) | list + cairn_metaserver_hosts) | first }}
