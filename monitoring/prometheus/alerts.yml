# One alert for each health code. `cairn health` has the details, and docs/operations/health.md says
# what to do. Give each cluster one job of its own, with a name that begins with "cairn".
groups:
  - name: cairn
    rules:
      - alert: CairnCertExpiring
        expr: max by (job) (cairn_health_items{code="CERT_EXPIRING"}) > 0
        for: 5m
        labels: {code: CERT_EXPIRING, severity: warning}
        annotations: {summary: "A certificate expires within 28 days, or has expired."}
      - alert: CairnChecksumError
        expr: max by (job) (cairn_health_items{code="CHECKSUM_ERROR"}) > 0
        for: 1m
        labels: {code: CHECKSUM_ERROR, severity: warning}
        annotations: {summary: "Blocks on a disk did not match their checksums."}
      - alert: CairnChunkserverDown
        expr: max by (job) (cairn_health_items{code="CHUNKSERVER_DOWN"}) > 0
        for: 30s
        labels: {code: CHUNKSERVER_DOWN, severity: warning}
        annotations: {summary: "A chunkserver is down."}
      - alert: CairnClockSkew
        expr: max by (job) (cairn_health_items{code="CLOCK_SKEW"}) > 0
        for: 5m
        labels: {code: CLOCK_SKEW, severity: warning}
        annotations: {summary: "A server's clock is more than 30 s from the leader's."}
      - alert: CairnDiskCloned
        expr: max by (job) (cairn_health_items{code="DISK_CLONED"}) > 0
        for: 1m
        labels: {code: DISK_CLONED, severity: warning}
        annotations: {summary: "An older copy of a disk is running."}
      - alert: CairnDiskDamaged
        expr: max by (job) (cairn_health_items{code="DISK_DAMAGED"}) > 0
        for: 10s
        labels: {code: DISK_DAMAGED, severity: warning}
        annotations: {summary: "A disk has lost synced data."}
      - alert: CairnDiskDown
        expr: max by (job) (cairn_health_items{code="DISK_DOWN"}) > 0
        for: 30s
        labels: {code: DISK_DOWN, severity: warning}
        annotations: {summary: "A disk is silent while its chunkserver runs."}
      - alert: CairnDiskOutdated
        expr: max by (job) (cairn_health_items{code="DISK_OUTDATED"}) > 0
        for: 1m
        labels: {code: DISK_OUTDATED, severity: critical}
        annotations: {summary: "A disk that is needed runs on an older image."}
      - alert: CairnDrainStuck
        expr: max by (job) (cairn_health_items{code="DRAIN_STUCK"}) > 0
        for: 15m
        labels: {code: DRAIN_STUCK, severity: warning}
        annotations: {summary: "A drain cannot end, because too few servers have room."}
      - alert: CairnFull
        expr: max by (job) (cairn_health_items{code="FULL"}) > 0
        for: 1m
        labels: {code: FULL, severity: critical}
        annotations: {summary: "A disk is full, and writes to it fail."}
      - alert: CairnHostClash
        expr: max by (job) (cairn_health_items{code="HOST_CLASH"}) > 0
        for: 5m
        labels: {code: HOST_CLASH, severity: warning}
        annotations: {summary: "Two machines use the same host name."}
      - alert: CairnLastCopy
        expr: max by (job) (cairn_health_items{code="LAST_COPY"}) > 0
        for: 30s
        labels: {code: LAST_COPY, severity: critical}
        annotations: {summary: "Some data has only one of its copies left."}
      - alert: CairnLost
        expr: max by (job) (cairn_health_items{code="LOST"}) > 0
        for: 30s
        labels: {code: LOST, severity: critical}
        annotations: {summary: "Some data cannot be read."}
      - alert: CairnMetaBehind
        expr: max by (job) (cairn_health_items{code="META_BEHIND"}) > 0
        for: 15m
        labels: {code: META_BEHIND, severity: warning}
        annotations: {summary: "A metaserver is catching up and does not vote."}
      - alert: CairnMetaCloned
        expr: max by (job) (cairn_health_items{code="META_CLONED"}) > 0
        for: 1m
        labels: {code: META_CLONED, severity: warning}
        annotations: {summary: "A copy of a metaserver runs at another address."}
      - alert: CairnMetaConflict
        expr: max by (job) (cairn_health_items{code="META_CONFLICT"}) > 0
        for: 1m
        labels: {code: META_CONFLICT, severity: critical}
        annotations: {summary: "The metaservers have committed different changes."}
      - alert: CairnMetaDamaged
        expr: max by (job) (cairn_health_items{code="META_DAMAGED"}) > 0
        for: 1m
        labels: {code: META_DAMAGED, severity: warning}
        annotations: {summary: "A metaserver has found damage in its log or its state."}
      - alert: CairnMetaDown
        expr: max by (job) (cairn_health_items{code="META_DOWN"}) > 0
        for: 1m
        labels: {code: META_DOWN, severity: warning}
        annotations: {summary: "A metaserver does not answer."}
      - alert: CairnMetaFull
        expr: max by (job) (cairn_health_items{code="META_FULL"}) > 0
        for: 1m
        labels: {code: META_FULL, severity: critical}
        annotations: {summary: "A metaserver's disk is full."}
      - alert: CairnMetaNearFull
        expr: max by (job) (cairn_health_items{code="META_NEAR_FULL"}) > 0
        for: 5m
        labels: {code: META_NEAR_FULL, severity: warning}
        annotations: {summary: "A metaserver's disk is nearly full."}
      - alert: CairnMetaNoLeader
        expr: max by (job) (cairn_health_items{code="META_NO_LEADER"}) > 0
        for: 30s
        labels: {code: META_NO_LEADER, severity: critical}
        annotations: {summary: "A metaserver knows no leader."}
      - alert: CairnMetaNoQuorum
        expr: max by (job) (cairn_health_items{code="META_NO_QUORUM"}) > 0
        for: 30s
        labels: {code: META_NO_QUORUM, severity: critical}
        annotations: {summary: "Fewer than a majority of the metaservers answer."}
      - alert: CairnMetaNotAsked
        expr: >-
          (max by (job) (max_over_time(cairn_raft_is_leader[1d])) or max by (job) (up{job=~"cairn.*"} == 0))
          unless on (job) cairn_raft_is_leader == 1
        for: 1m
        labels: {code: META_NOT_ASKED, severity: critical}
        annotations: {summary: "No leader is scraped, so nothing is known of the chunkservers."}
      - alert: CairnMetaOutdated
        expr: max by (job) (cairn_health_items{code="META_OUTDATED"}) > 0
        for: 1m
        labels: {code: META_OUTDATED, severity: critical}
        annotations: {summary: "The metaservers run on older images and serve nothing."}
      - alert: CairnMetaUnborn
        expr: max by (job) (cairn_health_items{code="META_UNBORN"}) > 0
        for: 15m
        labels: {code: META_UNBORN, severity: warning}
        annotations: {summary: "A metaserver belongs to no cluster."}
      - alert: CairnMountTrouble
        expr: max by (job) (cairn_health_items{code="MOUNT_TROUBLE"}) > 0
        for: 5m
        labels: {code: MOUNT_TROUBLE, severity: warning}
        annotations: {summary: "A mount cannot work with a server."}
      - alert: CairnNearFull
        expr: max by (job) (cairn_health_items{code="NEAR_FULL"}) > 0
        for: 5m
        labels: {code: NEAR_FULL, severity: warning}
        annotations: {summary: "A disk is more than 95 % full."}
      - alert: CairnRestorePending
        expr: max by (job) (cairn_health_items{code="RESTORE_PENDING"}) > 0
        for: 15m
        labels: {code: RESTORE_PENDING, severity: critical}
        annotations: {summary: "A restore is not confirmed, and nothing is served."}
      - alert: CairnUnderReplicated
        expr: max by (job) (cairn_health_items{code="UNDER_REPLICATED"}) > 0
        for: 15m
        labels: {code: UNDER_REPLICATED, severity: warning}
        annotations: {summary: "Some data has had fewer copies than wanted for a while."}
      - alert: CairnWritesLost
        expr: max by (job) (cairn_health_items{code="WRITES_LOST"}) > 0
        for: 1m
        labels: {code: WRITES_LOST, severity: warning}
        annotations: {summary: "A mount has lost writes within the last hour."}
