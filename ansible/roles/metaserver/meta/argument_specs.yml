---
argument_specs:
  main:
    short_description: Configure and start a metaserver
    options:
      cairn_metaserver_directory:
        type: path
        default: /var/lib/cairn/metaserver
        description: The directory for the log and the metadata.
      cairn_metaserver_settings:
        type: dict
        default: {}
        description: Additional keys for metaserver.toml.
  join:
    short_description: Make the host's metaserver a voter, in place of another one
    options:
      cairn_replaces:
        type: str
        description: The address of the host whose metaserver leaves the group. The default is this host.
