# For `promtool test rules`; tests/cluster/monitoring/prometheus_test.py runs it.
rule_files: [../../monitoring/prometheus/alerts.yml]
evaluation_interval: 10s
tests:
  - name: a dead chunkserver fires once, also across a change of the leader, and clears
    interval: 10s
    input_series:
      - series: cairn_health_items{job="cairn", instance="a", code="CHUNKSERVER_DOWN", severity="warning"}
        values: 1 1 stale
      - series: cairn_health_items{job="cairn", instance="b", code="CHUNKSERVER_DOWN", severity="warning"}
        values: _ _ 1 1 1 1 stale
    alert_rule_test:
      - {alertname: CairnChunkserverDown, eval_time: 20s, exp_alerts: []}
      - alertname: CairnChunkserverDown
        eval_time: 30s
        exp_alerts:
          - exp_labels: {job: cairn, code: CHUNKSERVER_DOWN, severity: warning}
            exp_annotations:
              summary: A chunkserver is down.
              description: >-
                Start it, or check its log and network. See server failures.
                Manual: operations/chunkservers.md#when-a-server-fails
      - {alertname: CairnChunkserverDown, eval_time: 60s, exp_alerts: []}
  - name: an election and a short repair wake nobody
    interval: 10s
    input_series:
      - {series: 'cairn_raft_is_leader{job="cairn", instance="a"}', values: 1 0 1+0x60}
      - {series: 'cairn_health_items{job="cairn", code="META_NO_LEADER"}', values: _ 1 stale}
      - {series: 'cairn_health_items{job="cairn", code="UNDER_REPLICATED"}', values: 1+0x50 stale}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[10m])', eval_time: 10m, exp_samples: []}
  - name: silence of all metaservers is not taken for health, also beside another cluster
    interval: 10s
    input_series:
      - {series: 'cairn_raft_is_leader{job="cairn", instance="a"}', values: 1 stale}
      - {series: 'cairn_raft_is_leader{job="other", instance="b"}', values: 1+0x10}
    alert_rule_test:
      - alertname: CairnMetaNotAsked
        eval_time: 80s
        exp_alerts:
          - exp_labels: {job: cairn, code: META_NOT_ASKED, severity: critical}
            exp_annotations:
              summary: No leader is being scraped, so chunkserver status is unknown.
              description: Check the quorum and connectivity to all metaservers.
  - name: metaservers that were never scraped, or not for a day, fire too, and a foreign job does not
    interval: 10s
    input_series:
      - {series: 'up{job="cairn", instance="a"}', values: 0+0x10}
      - {series: 'up{job="cairn-lab", instance="b"}', values: 0+0x10}
      - {series: 'cairn_raft_is_leader{job="cairn-lab", instance="c"}', values: 1+0x10}
      - {series: 'up{job="node", instance="d"}', values: 0+0x10}
    alert_rule_test:
      - alertname: CairnMetaNotAsked
        eval_time: 80s
        exp_alerts:
          - exp_labels: {job: cairn, code: META_NOT_ASKED, severity: critical}
            exp_annotations:
              summary: No leader is being scraped, so chunkserver status is unknown.
              description: Check the quorum and connectivity to all metaservers.
  - name: a slow disk is named with its figure
    interval: 10s
    input_series:
      - {series: 'cairn_disk_slow_ratio{job="cairn", disk="5", host="node5", measure="link"}', values: 0.05+0x10}
    alert_rule_test:
      - alertname: CairnServerSlow
        eval_time: 80s
        exp_alerts:
          - exp_labels: {job: cairn, disk: "5", host: node5, measure: link, code: SERVER_SLOW, severity: warning}
            exp_annotations:
              summary: "Disk 5 on node5 is slow (link): it reaches 5% of the speed of its peers."
              description: >-
                Check the link ('ethtool') or disk ('dmesg', 'smartctl'). It is retested
                and readmitted automatically. Manual: operations/chunkservers.md#slow-disks-and-servers
