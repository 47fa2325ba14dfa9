---
cairn_metaserver_directory: /var/lib/cairn/metaserver
cairn_metaserver_settings: {}
