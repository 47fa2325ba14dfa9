---
cairn_certificate_roles: >-
  {{ cairn_server_kinds + (['admin'] if 'cairn_metaservers' in group_names else [])
  + (['client'] if 'cairn_clients' in group_names else []) }}
