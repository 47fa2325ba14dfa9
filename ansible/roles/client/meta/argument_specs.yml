---
argument_specs:
  main:
    short_description: Mount the file system now and at every boot
    options:
      cairn_mounts:
        type: list
        elements: dict
        default:
          - path: /mnt/cairn
        description: The host's mounts. A change to one that is mounted takes effect when it is next mounted.
        options:
          path:
            type: path
            required: true
            description: The mount point.
          directory:
            type: str
            default: /
            description: The cluster directory to mount.
          options:
            type: list
            elements: str
            default: []
            description: Mount options.
