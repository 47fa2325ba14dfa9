---
argument_specs:
  main:
    short_description: Publish the result of cairn health for the Prometheus node exporter
    options:
      cairn_textfile_dir:
        type: path
        default: /var/lib/prometheus/node-exporter
        description: The directory that the node exporter's textfile collector reads.
      cairn_health_interval_seconds:
        type: int
        default: 60
        description: The interval between checks.
