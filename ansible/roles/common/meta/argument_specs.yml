---
argument_specs:
  main:
    short_description: Install Cairn's packages and configure the metaserver addresses
    options:
      cairn_cluster_name:
        type: str
        required: true
        description: The name that wipe.yml asks for and that labels the health metrics.
      cairn_address:
        type: str
        description: The name or IPv4 address by which other hosts reach this one. The default is its inventory name.
      cairn_package_dir:
        type: str
        default: ""
        description: A directory on the control machine with one version of the debs. If empty, apt's sources are used.
      cairn_package_version:
        type: str
        default: ""
        description: The version to install from apt's sources, such as 0.4.0. If empty, the newest is installed.
      cairn_allow_downgrade:
        type: bool
        default: false
        description: Lets rolling_upgrade.yml install an older version.
      cairn_allow_root_file_system:
        type: bool
        default: false
        description: Accepts a new data directory on the root file system outside /var/lib/cairn, which usually means that a disk is not mounted.
      cairn_copies:
        type: int
        default: 3
        description: The number of copies of each chunk. It is used only when the cluster is initialized.
      cairn_wait_seconds:
        type: int
        default: 600
        description: Roughly how long to wait for the cluster to recover before and after a restart.
      cairn_repair_seconds:
        type: int
        default: 86400
        description: Roughly how long to wait for the contents of whole disks to be copied.
      cairn_ignored_health_codes:
        type: list
        elements: str
        default: []
        description: Health codes that playbooks ignore while waiting.
      cairn_admin_host:
        type: str
        description: The metaserver host that runs the cairn commands. The default is the first that is not cairn_host.
