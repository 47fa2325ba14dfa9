---
cairn_textfile_dir: /var/lib/prometheus/node-exporter
cairn_health_interval_seconds: 60
