# Generated from health/codes.toml by scripts/make_health_codes.py. Do not edit.
# One alert for each health code. `cairn health` has the details.
# Give each cluster one job of its own, with a name that begins with "cairn".
groups:
  - name: cairn
    rules:
      - alert: CairnCertExpiring
        expr: max by (job) (cairn_health_items{code="CERT_EXPIRING"}) > 0
        for: 5m
        labels: {code: CERT_EXPIRING, severity: warning}
        annotations:
          summary: "A certificate expires within 28 days, or has expired."
          description: "Run 'cairn tls renew'; no restart is needed. For other hosts and the CA, see certificates. Manual: operations/certificates.md"
      - alert: CairnChecksumError
        expr: max by (job) (cairn_health_items{code="CHECKSUM_ERROR"}) > 0
        for: 1m
        labels: {code: CHECKSUM_ERROR, severity: warning}
        annotations:
          summary: "Blocks on a disk failed checksum verification."
          description: "Check 'dmesg' and 'smartctl', and run 'cairn scrub start --server D'. If errors increase, replace the disk. Manual: operations/chunkservers.md#replace-a-disk"
      - alert: CairnChunkserverDown
        expr: max by (job) (cairn_health_items{code="CHUNKSERVER_DOWN"}) > 0
        for: 30s
        labels: {code: CHUNKSERVER_DOWN, severity: warning}
        annotations:
          summary: "A chunkserver is down."
          description: "Start it, or check its log and network. See server failures. Manual: operations/chunkservers.md#when-a-server-fails"
      - alert: CairnClockSkew
        expr: max by (job) (cairn_health_items{code="CLOCK_SKEW"}) > 0
        for: 5m
        labels: {code: CLOCK_SKEW, severity: warning}
        annotations:
          summary: "A server's clock is more than 30 s from the leader's."
          description: "Run 'timedatectl set-ntp true' on all hosts. If all other servers are listed, the leader is wrong."
      - alert: CairnDiskCloned
        expr: max by (job) (cairn_health_items{code="DISK_CLONED"}) > 0
        for: 1m
        labels: {code: DISK_CLONED, severity: warning}
        annotations:
          summary: "An older copy of a disk is running."
          description: "Stop its chunkserver or give it a new directory. Keep the clone if the original is lost."
      - alert: CairnDiskDamaged
        expr: max by (job) (cairn_health_items{code="DISK_DAMAGED"}) > 0
        for: 10s
        labels: {code: DISK_DAMAGED, severity: warning}
        annotations:
          summary: "A disk has lost synced data."
          description: "Keep other servers running. For an error, see recovery. Manual: operations/chunkservers.md#damaged-outdated-and-cloned-disks"
      - alert: CairnDiskDown
        expr: max by (job) (cairn_health_items{code="DISK_DOWN"}) > 0
        for: 30s
        labels: {code: DISK_DOWN, severity: warning}
        annotations:
          summary: "A disk is down on a running chunkserver."
          description: "Read the log. If it is marked failed, run 'cairn disk readmit DIRECTORY' on its host. Before replacing it, check 'cairn disk remove D --dry-run'. Manual: operations/troubleshooting.md#a-disk-is-marked-failed, operations/chunkservers.md#replace-a-disk"
      - alert: CairnDiskHung
        expr: max by (job) (cairn_health_items{code="DISK_HUNG"}) > 0
        for: 30s
        labels: {code: DISK_HUNG, severity: warning}
        annotations:
          summary: "A disk is unresponsive."
          description: "Check its connection, 'dmesg' and 'smartctl'. Keep its contents."
      - alert: CairnDiskNotMounted
        expr: max by (job) (cairn_health_items{code="DISK_NOT_MOUNTED"}) > 0
        for: 1m
        labels: {code: DISK_NOT_MOUNTED, severity: warning}
        annotations:
          summary: "A disk is not mounted."
          description: "Mount it, or check 'cairn disk remove D --dry-run' and replace it. Manual: operations/chunkservers.md#replace-a-disk"
      - alert: CairnDiskOutdated
        expr: max by (job) (cairn_health_items{code="DISK_OUTDATED"}) > 0
        for: 1m
        labels: {code: DISK_OUTDATED, severity: critical}
        annotations:
          summary: "A required disk has an outdated image."
          description: "Wait if other replicas exist. Otherwise restore the newer directory. Manual: operations/chunkservers.md#damaged-outdated-and-cloned-disks"
      - alert: CairnDiskPaused
        expr: max by (job) (cairn_health_items{code="DISK_PAUSED"}) > 0
        for: 1m
        labels: {code: DISK_PAUSED, severity: warning}
        annotations:
          summary: "A disk is paused because its host is out of resources."
          description: "Free that resource; the disk resumes automatically. Keep its contents."
      - alert: CairnDrainStuck
        expr: max by (job) (cairn_health_items{code="DRAIN_STUCK"}) > 0
        for: 15m
        labels: {code: DRAIN_STUCK, severity: warning}
        annotations:
          summary: "Too few servers have space to finish a drain."
          description: "Add a chunkserver, or run 'cairn server undrain K'."
      - alert: CairnFull
        expr: max by (job) (cairn_health_items{code="FULL"}) > 0
        for: 1m
        labels: {code: FULL, severity: critical}
        annotations:
          summary: "A disk is full, and writes may fail."
          description: "Delete files or add disks."
      - alert: CairnHostClash
        expr: max by (job) (cairn_health_items{code="HOST_CLASH"}) > 0
        for: 5m
        labels: {code: HOST_CLASH, severity: warning}
        annotations:
          summary: "Two machines use the same host name."
          description: "Rename one, or set 'host' in 'chunkserver.toml', and restart its chunkserver."
      - alert: CairnLastCopy
        expr: max by (job) (cairn_health_items{code="LAST_COPY"}) > 0
        for: 30s
        labels: {code: LAST_COPY, severity: critical}
        annotations:
          summary: "Some data has only one of its copies left."
          description: "Start offline servers and stop no others. Watch 'cairn repair ls'."
      - alert: CairnLayoutStuck
        expr: max by (job) (cairn_health_items{code="LAYOUT_STUCK"}) > 0
        for: 15m
        labels: {code: LAYOUT_STUCK, severity: warning}
        annotations:
          summary: "Data cannot move to the disk class or pool where it belongs."
          description: "Add disks, hosts or free space, or run 'cairn pool set --pool P --class any'. For moves, 'cairn layout status' gives the reason."
      - alert: CairnLost
        expr: max by (job) (cairn_health_items{code="LOST"}) > 0
        for: 30s
        labels: {code: LOST, severity: critical}
        annotations:
          summary: "Some data cannot be read."
          description: "Bring back the listed servers and failed disks. 'cairn copies --only unreadable' lists the files. Restore permanently lost ones. After '--give-up', LOST clears once they are deleted, including from snapshots and the trash. Manual: operations/troubleshooting.md#a-disk-is-marked-failed, operations/files_at_risk.md"
      - alert: CairnMetaBehind
        expr: max by (job) (cairn_health_items{code="META_BEHIND"}) > 0
        for: 15m
        labels: {code: META_BEHIND, severity: warning}
        annotations:
          summary: "A metaserver is catching up and does not vote."
          description: "Stop no other metaserver. If a corrupt log keeps it behind, run 'cairn meta transfer-leader'."
      - alert: CairnMetaCloned
        expr: max by (job) (cairn_health_items{code="META_CLONED"}) > 0
        for: 1m
        labels: {code: META_CLONED, severity: warning}
        annotations:
          summary: "A metaserver clone is running at another address."
          description: "Stop it. The original logs its address."
      - alert: CairnMetaConflict
        expr: max by (job) (cairn_health_items{code="META_CONFLICT"}) > 0
        for: 1m
        labels: {code: META_CONFLICT, severity: critical}
        annotations:
          summary: "The metaservers have committed different changes."
          description: "Keep all directories. See old images and clones. Manual: operations/metaservers.md#old-images-and-clones"
      - alert: CairnMetaDamaged
        expr: max by (job) (cairn_health_items{code="META_DAMAGED"}) > 0
        for: 1m
        labels: {code: META_DAMAGED, severity: warning}
        annotations:
          summary: "A metaserver found corruption in its log or state."
          description: "Check 'dmesg' and 'smartctl'. If it was resynchronized, restart it to clear the warning. Otherwise replace it. Manual: operations/metaservers.md#replace-a-metaserver"
      - alert: CairnMetaDown
        expr: max by (job) (cairn_health_items{code="META_DOWN"}) > 0
        for: 1m
        labels: {code: META_DOWN, severity: warning}
        annotations:
          summary: "A metaserver is unreachable."
          description: "Start it. If its directory is lost or corrupt, replace it. Manual: operations/metaservers.md#replace-a-metaserver"
      - alert: CairnMetaFull
        expr: max by (job) (cairn_health_items{code="META_FULL"}) > 0
        for: 1m
        labels: {code: META_FULL, severity: critical}
        annotations:
          summary: "A metaserver's disk is full."
          description: "Free space on it, or delete files."
      - alert: CairnMetaNearFull
        expr: max by (job) (cairn_health_items{code="META_NEAR_FULL"}) > 0
        for: 5m
        labels: {code: META_NEAR_FULL, severity: warning}
        annotations:
          summary: "A metaserver's disk is nearly full."
          description: "Free space on it."
      - alert: CairnMetaNotAsked
        expr: (max by (job) (max_over_time(cairn_raft_is_leader[1d])) or max by (job) (up{job=~"cairn.*"} == 0)) unless on (job) cairn_raft_is_leader == 1
        for: 1m
        labels: {code: META_NOT_ASKED, severity: critical}
        annotations:
          summary: "No leader is being scraped, so chunkserver status is unknown."
          description: "Check the quorum and connectivity to all metaservers."
      - alert: CairnMetaNoLeader
        expr: max by (job) (cairn_health_items{code="META_NO_LEADER"}) > 0
        for: 30s
        labels: {code: META_NO_LEADER, severity: critical}
        annotations:
          summary: "A metaserver has no leader."
          description: "Wait for the election, then check their network and logs. If all addresses changed, rebuild. Manual: limits.md#failure-detection, operations/rebuild.md"
      - alert: CairnMetaNoQuorum
        expr: max by (job) (cairn_health_items{code="META_NO_QUORUM"}) > 0
        for: 30s
        labels: {code: META_NO_QUORUM, severity: critical}
        annotations:
          summary: "The metaservers have no quorum."
          description: "Start the others; requests then resume. After permanent quorum loss or a change of all addresses, run 'cairn meta rebuild' on a surviving directory, or else restore a backup. Manual: operations/rebuild.md, operations/backup.md"
      - alert: CairnMetaOutdated
        expr: max by (job) (cairn_health_items{code="META_OUTDATED"}) > 0
        for: 1m
        labels: {code: META_OUTDATED, severity: critical}
        annotations:
          summary: "The metadata is outdated, so requests are blocked."
          description: "Restore the newest directories or a backup. Manual: operations/metaservers.md#when-the-metadata-is-outdated"
      - alert: CairnMetaUnborn
        expr: max by (job) (cairn_health_items{code="META_UNBORN"}) > 0
        for: 15m
        labels: {code: META_UNBORN, severity: warning}
        annotations:
          summary: "A metaserver is not initialized."
          description: "Run 'cairn cluster init' for a new cluster. Otherwise find the original data directories."
      - alert: CairnMirrorBehind
        expr: max by (job) (cairn_health_items{code="MIRROR_BEHIND"}) > 0
        for: 1m
        labels: {code: MIRROR_BEHIND, severity: warning}
        annotations:
          summary: "A backup or mirror is out of date."
          description: "Check the job that runs 'cairn mirror run'. If the mirror is obsolete, 'cairn mirror rm' frees its snapshots."
      - alert: CairnMirrorDiffers
        expr: max by (job) (cairn_health_items{code="MIRROR_DIFFERS"}) > 0
        for: 1m
        labels: {code: MIRROR_DIFFERS, severity: warning}
        annotations:
          summary: "A mirror differs from its source."
          description: "Find out what changed the target, then run 'cairn mirror verify --repair'."
      - alert: CairnMountTrouble
        expr: max by (job) (cairn_health_items{code="MOUNT_TROUBLE"}) > 0
        for: 5m
        labels: {code: MOUNT_TROUBLE, severity: warning}
        annotations:
          summary: "A mount cannot use a server."
          description: "Check the client's DNS, firewall and certificates: it must reach every server. Resume a halted mount. Manual: operations/sessions.md#resume-a-mount-after-a-loss"
      - alert: CairnNearFull
        expr: max by (job) (cairn_health_items{code="NEAR_FULL"}) > 0
        for: 5m
        labels: {code: NEAR_FULL, severity: warning}
        annotations:
          summary: "A disk is more than 95 % full."
          description: "Check 'cairn df'. Delete files, trash or snapshots, or add disks."
      - alert: CairnNewLeader
        expr: max by (job) (cairn_health_items{code="NEW_LEADER"}) > 0
        for: 5m
        labels: {code: NEW_LEADER, severity: warning}
        annotations:
          summary: "The leader does not know the state of the disks. Check for repeated elections."
          description: "Wait a few seconds. Unresponsive disks are then reported down."
      - alert: CairnNotUpYet
        expr: max by (job) (cairn_health_items{code="NOT_UP_YET"}) > 0
        for: 5m
        labels: {code: NOT_UP_YET, severity: warning}
        annotations:
          summary: "Some data is unavailable while servers start."
          description: "Wait, or start the listed servers."
      - alert: CairnQuotaFull
        expr: max by (job) (cairn_health_items{code="QUOTA_FULL"}) > 0
        for: 5m
        labels: {code: QUOTA_FULL, severity: warning}
        annotations:
          summary: "A quota is exhausted."
          description: "Check 'cairn quota ls'. Delete files or raise the limit. Manual: operations/quotas.md"
      - alert: CairnQuotaNearlyFull
        expr: max by (job) (cairn_health_items{code="QUOTA_NEARLY_FULL"}) > 0
        for: 15m
        labels: {code: QUOTA_NEARLY_FULL, severity: warning}
        annotations:
          summary: "A quota is nearly exhausted."
          description: "Check 'cairn quota ls'. Delete files or raise the limit. Manual: operations/quotas.md"
      - alert: CairnReplicasDiverged
        expr: max by (job) (cairn_health_items{code="REPLICAS_DIVERGED"}) > 0
        for: 30s
        labels: {code: REPLICAS_DIVERGED, severity: critical}
        annotations:
          summary: "The replicas of some files differ."
          description: "Run 'cairn scrub diverged' and choose a version. Manual: operations/diverged_replicas.md"
      - alert: CairnRestorePending
        expr: max by (job) (cairn_health_items{code="RESTORE_PENDING"}) > 0
        for: 15m
        labels: {code: RESTORE_PENDING, severity: critical}
        annotations:
          summary: "An unconfirmed restore is blocking requests."
          description: "Finish the restore or rebuild. Manual: operations/backup.md, operations/rebuild.md"
      - alert: CairnServerFlapping
        expr: max by (job) (cairn_health_items{code="SERVER_FLAPPING"}) > 0
        for: 1m
        labels: {code: SERVER_FLAPPING, severity: warning}
        annotations:
          summary: "A chunkserver disconnects repeatedly."
          description: "Check its log, network and memory."
      - alert: CairnServerSlow
        expr: max by (job, disk, host, measure) (cairn_disk_slow_ratio)
        for: 1m
        labels: {code: SERVER_SLOW, severity: warning}
        annotations:
          summary: "Disk {{ $labels.disk }} on {{ $labels.host }} is slow ({{ $labels.measure }}): it reaches {{ $value | humanizePercentage }} of the speed of its peers."
          description: "Check the link ('ethtool') or disk ('dmesg', 'smartctl'). It is retested and readmitted automatically. Manual: operations/chunkservers.md#slow-disks-and-servers"
      - alert: CairnSnapshotMissed
        expr: max by (job) (cairn_health_items{code="SNAPSHOT_MISSED"}) > 0
        for: 5m
        labels: {code: SNAPSHOT_MISSED, severity: warning}
        annotations:
          summary: "A snapshot schedule is failing."
          description: "Fix the cause. The schedule retries automatically. Manual: operations/snapshots.md"
      - alert: CairnTaskStuck
        expr: max by (job) (cairn_health_items{code="TASK_STUCK"}) > 0
        for: 5m
        labels: {code: TASK_STUCK, severity: warning}
        annotations:
          summary: "A background task of a metaserver is stuck."
          description: "Check the metaserver's disk, and search its log for 'task failed'. Restart it if the task does not recover."
      - alert: CairnTrashPurgedEarly
        expr: max by (job) (cairn_health_items{code="TRASH_PURGED_EARLY"}) > 0
        for: 15m
        labels: {code: TRASH_PURGED_EARLY, severity: warning}
        annotations:
          summary: "The trash is being purged early because space is low."
          description: "Free space, add disks or shorten retention."
      - alert: CairnUnderReplicated
        expr: max by (job) (cairn_health_items{code="UNDER_REPLICATED"}) > 0
        for: 15m
        labels: {code: UNDER_REPLICATED, severity: warning}
        annotations:
          summary: "Some data remains under-replicated."
          description: "Repair is automatic. If it is blocked, start or add servers."
      - alert: CairnWritesLost
        expr: max by (job) (cairn_health_items{code="WRITES_LOST"}) > 0
        for: 1m
        labels: {code: WRITES_LOST, severity: warning}
        annotations:
          summary: "A mount has lost writes within the last hour."
          description: "Rewrite the files listed in 'cairn events' or the mount's log. Manual: operations/mounting.md#lost-writes"
