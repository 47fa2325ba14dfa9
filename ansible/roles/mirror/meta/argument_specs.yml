---
argument_specs:
  main:
    short_description: Keep copies of Cairn directories up to date
    options:
      cairn_mirrors:
        type: list
        elements: dict
        default: []
        description: The mirrors that this host runs. Each must have been added with cairn mirror add.
        options:
          name:
            type: str
            required: true
            description: The name of the mirror.
          directory:
            type: path
            required: true
            description: The mirrored directory, on a mount of this host.
          target:
            type: path
            required: true
            description: The directory that gets the copy.
          options:
            type: list
            elements: str
            default: []
            description: Further words for cairn mirror run, without spaces.
