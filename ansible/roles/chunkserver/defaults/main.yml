---
cairn_disks: [/var/lib/cairn/chunkserver]
cairn_rack: ""
cairn_chunkserver_settings: {}
