---
argument_specs:
  main:
    short_description: Configure and start a chunkserver
    options:
      cairn_disks:
        type: list
        elements: path
        default: [/var/lib/cairn/chunkserver]
        description: One directory for each disk. The role neither formats nor mounts disks.
      cairn_rack:
        type: str
        default: ""
        description: The host's rack. The copies of a chunk are spread over racks.
      cairn_chunkserver_settings:
        type: dict
        default: {}
        description: Additional keys for chunkserver.toml.
  replace:
    short_description: Add empty disks, restore redundancy and remove the lost disks
    options:
      cairn_replaces:
        type: str
        description: The address of the host whose disks are lost. The default is this host.
