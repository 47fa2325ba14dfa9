---
cairn_metaserver_hosts: "{{ groups.cairn_metaservers | default([]) }}"
cairn_chunkserver_hosts: "{{ groups.cairn_chunkservers | default([]) }}"
cairn_own_address: "{{ cairn_address | default(inventory_hostname) }}"
cairn_metaserver_addresses: >-
  {%- set addresses = [] -%}
  {%- for host in cairn_metaserver_hosts -%}
  {%- set _ = addresses.append(hostvars[host].cairn_address | default(host)) -%}
  {%- endfor -%}
  {{ addresses }}

cairn_server_kinds: >-
  {{ (['metaserver'] if 'cairn_metaservers' in group_names else [])
  + (['chunkserver'] if 'cairn_chunkservers' in group_names else []) }}
cairn_packages: >-
  {{ ['cairn-tools'] + (['cairn-server'] if cairn_server_kinds else [])
  + (['cairn-client'] if 'cairn_clients' in group_names else []) }}
cairn_empty_directories: "{{ cairn_identities.stdout | regex_findall('(?m)^empty (.*)$') }}"

# Health codes, grouped by what their absence proves.
cairn_quorum_codes: [META_NO_LEADER, META_NO_QUORUM, META_NOT_ASKED, META_UNBORN, META_CONFLICT, META_OUTDATED]
cairn_metaserver_codes: "{{ cairn_quorum_codes + ['META_DOWN', 'META_BEHIND'] }}"
cairn_copy_codes: "{{ cairn_quorum_codes + ['UNDER_REPLICATED', 'LAST_COPY', 'NEW_LEADER', 'NOT_UP_YET', 'LOST'] }}"
cairn_redundancy_codes: "{{ cairn_metaserver_codes + cairn_copy_codes + ['CHUNKSERVER_DOWN', 'DISK_DOWN'] }}"
