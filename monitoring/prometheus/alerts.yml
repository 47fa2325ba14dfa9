# Made from health/codes.toml by scripts/make_health_codes.py. Do not edit.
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
          description: "Run 'cairn tls renew'; no restart is needed. For other hosts and for the CA, see certificates. Manual: operations/certificates.md"
      - alert: CairnChecksumError
        expr: max by (job) (cairn_health_items{code="CHECKSUM_ERROR"}) > 0
        for: 1m
        labels: {code: CHECKSUM_ERROR, severity: warning}
        annotations:
          summary: "Blocks on a disk did not match their checksums."
          description: "Check the disk ('dmesg', 'smartctl') and run 'cairn scrub start --server D'. If the count grows, replace the disk. Manual: operations/chunkservers.md#replace-a-disk"
      - alert: CairnChunkserverDown
        expr: max by (job) (cairn_health_items{code="CHUNKSERVER_DOWN"}) > 0
        for: 30s
        labels: {code: CHUNKSERVER_DOWN, severity: warning}
        annotations:
          summary: "A chunkserver is down."
          description: "Start it, or check its log and network. If it is gone for good, see chunkservers. Manual: operations/chunkservers.md#when-a-server-fails"
      - alert: CairnClockSkew
        expr: max by (job) (cairn_health_items{code="CLOCK_SKEW"}) > 0
        for: 5m
        labels: {code: CLOCK_SKEW, severity: warning}
        annotations:
          summary: "A server's clock is more than 30 s from the leader's."
          description: "Run NTP on all hosts ('timedatectl set-ntp true'). If all other servers are listed, the leader's clock is the wrong one."
      - alert: CairnDiskCloned
        expr: max by (job) (cairn_health_items{code="DISK_CLONED"}) > 0
        for: 1m
        labels: {code: DISK_CLONED, severity: warning}
        annotations:
          summary: "An older copy of a disk is running."
          description: "Stop the copy's chunkserver, or give it a new directory. Keep the copy if the disk itself is lost."
      - alert: CairnDiskDamaged
        expr: max by (job) (cairn_health_items{code="DISK_DAMAGED"}) > 0
        for: 10s
        labels: {code: DISK_DAMAGED, severity: warning}
        annotations:
          summary: "A disk has lost synced data."
          description: "For a warning, keep the other servers running. For an error, see chunkservers. Manual: operations/chunkservers.md#damaged-outdated-and-cloned-disks"
      - alert: CairnDiskDown
        expr: max by (job) (cairn_health_items{code="DISK_DOWN"}) > 0
        for: 30s
        labels: {code: DISK_DOWN, severity: warning}
        annotations:
          summary: "A disk is down while its chunkserver runs."
          description: "Read the chunkserver's log. If the disk is marked as failed, 'cairn disk readmit DIRECTORY' on its host checks it and takes it back. Before you replace it, 'cairn disk remove D --dry-run' shows what would be lost. Manual: operations/troubleshooting.md#a-disk-is-marked-failed, operations/chunkservers.md#replace-a-disk"
      - alert: CairnDiskHung
        expr: max by (job) (cairn_health_items{code="DISK_HUNG"}) > 0
        for: 30s
        labels: {code: DISK_HUNG, severity: warning}
        annotations:
          summary: "A disk does not answer its calls."
          description: "Check the disk and its cable or network ('dmesg', 'smartctl'). Keep its contents."
      - alert: CairnDiskNotMounted
        expr: max by (job) (cairn_health_items{code="DISK_NOT_MOUNTED"}) > 0
        for: 1m
        labels: {code: DISK_NOT_MOUNTED, severity: warning}
        annotations:
          summary: "A disk is not mounted."
          description: "Mount the disk. If it is gone for good, 'cairn disk remove D --dry-run' shows what is lost without it; then replace it. Manual: operations/chunkservers.md#replace-a-disk"
      - alert: CairnDiskOutdated
        expr: max by (job) (cairn_health_items{code="DISK_OUTDATED"}) > 0
        for: 1m
        labels: {code: DISK_OUTDATED, severity: critical}
        annotations:
          summary: "A disk that is needed runs on an older image."
          description: "Wait if the data has other copies. Otherwise put the newer directory back. Manual: operations/chunkservers.md#damaged-outdated-and-cloned-disks"
      - alert: CairnDiskPaused
        expr: max by (job) (cairn_health_items{code="DISK_PAUSED"}) > 0
        for: 1m
        labels: {code: DISK_PAUSED, severity: warning}
        annotations:
          summary: "A disk is paused, because its host lacks something."
          description: "Free what is lacking on that host. The disk comes back by itself. Keep its contents."
      - alert: CairnDrainStuck
        expr: max by (job) (cairn_health_items{code="DRAIN_STUCK"}) > 0
        for: 15m
        labels: {code: DRAIN_STUCK, severity: warning}
        annotations:
          summary: "A drain cannot end, because too few servers have room."
          description: "Add a chunkserver, or run 'cairn server undrain K'."
      - alert: CairnFull
        expr: max by (job) (cairn_health_items{code="FULL"}) > 0
        for: 1m
        labels: {code: FULL, severity: critical}
        annotations:
          summary: "A disk is full, and writes to it fail."
          description: "Delete files, or add a disk or a chunkserver."
      - alert: CairnHostClash
        expr: max by (job) (cairn_health_items{code="HOST_CLASH"}) > 0
        for: 5m
        labels: {code: HOST_CLASH, severity: warning}
        annotations:
          summary: "Two machines use the same host name."
          description: "Give each machine its own host name, or set 'host' in 'chunkserver.toml', and restart the chunkserver."
      - alert: CairnLastCopy
        expr: max by (job) (cairn_health_items{code="LAST_COPY"}) > 0
        for: 30s
        labels: {code: LAST_COPY, severity: critical}
        annotations:
          summary: "Some data has only one of its copies left."
          description: "Stop no other server. Bring back those that are down; 'cairn repair ls' shows the progress."
      - alert: CairnLost
        expr: max by (job) (cairn_health_items{code="LOST"}) > 0
        for: 30s
        labels: {code: LOST, severity: critical}
        annotations:
          summary: "Some data cannot be read."
          description: "Bring back the servers that the text names, also disks that are marked failed. 'cairn copies --only unreadable' lists the files. Restore those that are damaged or given up. Manual: operations/troubleshooting.md#a-disk-is-marked-failed, operations/files_at_risk.md"
      - alert: CairnMetaBehind
        expr: max by (job) (cairn_health_items{code="META_BEHIND"}) > 0
        for: 15m
        labels: {code: META_BEHIND, severity: warning}
        annotations:
          summary: "A metaserver is catching up and does not vote."
          description: "Wait, and stop no other metaserver. If it has a damaged log and stays behind, run 'cairn meta transfer-leader'."
      - alert: CairnMetaCloned
        expr: max by (job) (cairn_health_items{code="META_CLONED"}) > 0
        for: 1m
        labels: {code: META_CLONED, severity: warning}
        annotations:
          summary: "A copy of a metaserver runs at another address."
          description: "Stop the copy. The original's log has its address."
      - alert: CairnMetaConflict
        expr: max by (job) (cairn_health_items{code="META_CONFLICT"}) > 0
        for: 1m
        labels: {code: META_CONFLICT, severity: critical}
        annotations:
          summary: "The metaservers have committed different changes."
          description: "Keep all directories, and see old images and clones. Manual: operations/metaservers.md#old-images-and-clones"
      - alert: CairnMetaDamaged
        expr: max by (job) (cairn_health_items{code="META_DAMAGED"}) > 0
        for: 1m
        labels: {code: META_DAMAGED, severity: warning}
        annotations:
          summary: "A metaserver has found damage in its log or its state."
          description: "Check its disk ('dmesg', 'smartctl'). If it was refilled, restart it to clear the warning. Otherwise replace it. Manual: operations/metaservers.md#replace-a-metaserver"
      - alert: CairnMetaDown
        expr: max by (job) (cairn_health_items{code="META_DOWN"}) > 0
        for: 1m
        labels: {code: META_DOWN, severity: warning}
        annotations:
          summary: "A metaserver does not answer."
          description: "Start it; it catches up by itself. If its disk is gone, or its log says that its directory is damaged, replace it. Manual: operations/metaservers.md#replace-a-metaserver"
      - alert: CairnMetaFull
        expr: max by (job) (cairn_health_items{code="META_FULL"}) > 0
        for: 1m
        labels: {code: META_FULL, severity: critical}
        annotations:
          summary: "A metaserver's disk is full."
          description: "Make room on that disk, or delete files."
      - alert: CairnMetaNearFull
        expr: max by (job) (cairn_health_items{code="META_NEAR_FULL"}) > 0
        for: 5m
        labels: {code: META_NEAR_FULL, severity: warning}
        annotations:
          summary: "A metaserver's disk is nearly full."
          description: "Make room on that disk."
      - alert: CairnMetaNotAsked
        expr: (max by (job) (max_over_time(cairn_raft_is_leader[1d])) or max by (job) (up{job=~"cairn.*"} == 0)) unless on (job) cairn_raft_is_leader == 1
        for: 1m
        labels: {code: META_NOT_ASKED, severity: critical}
        annotations:
          summary: "No leader is scraped, so nothing is known of the chunkservers."
          description: "Check that a majority of the metaservers run, and that this host reaches all of them."
      - alert: CairnMetaNoLeader
        expr: max by (job) (cairn_health_items{code="META_NO_LEADER"}) > 0
        for: 30s
        labels: {code: META_NO_LEADER, severity: critical}
        annotations:
          summary: "A metaserver knows no leader."
          description: "Wait for the election. If the problem stays, check the network between the metaservers and their logs. If all their addresses have changed, rebuild the group. Manual: limits.md#failure-detection, operations/rebuild.md"
      - alert: CairnMetaNoQuorum
        expr: max by (job) (cairn_health_items{code="META_NO_QUORUM"}) > 0
        for: 30s
        labels: {code: META_NO_QUORUM, severity: critical}
        annotations:
          summary: "Fewer than a majority of the metaservers answer."
          description: "Start the others. Waiting requests go on by themselves. If a majority is lost for good, or all addresses have changed, keep the directories that are left: 'cairn meta rebuild' makes a new group from one of them. Without any, restore a backup. Manual: operations/rebuild.md, operations/backup.md"
      - alert: CairnMetaOutdated
        expr: max by (job) (cairn_health_items{code="META_OUTDATED"}) > 0
        for: 1m
        labels: {code: META_OUTDATED, severity: critical}
        annotations:
          summary: "The metaservers run on older images and serve nothing."
          description: "Put the newest directories back, or restore. Manual: operations/metaservers.md#when-the-metadata-is-outdated"
      - alert: CairnMetaUnborn
        expr: max by (job) (cairn_health_items{code="META_UNBORN"}) > 0
        for: 15m
        labels: {code: META_UNBORN, severity: warning}
        annotations:
          summary: "A metaserver belongs to no cluster."
          description: "For a new cluster, run 'cairn cluster init' once. If there was a cluster, look for its data directories first."
      - alert: CairnMountTrouble
        expr: max by (job) (cairn_health_items{code="MOUNT_TROUBLE"}) > 0
        for: 5m
        labels: {code: MOUNT_TROUBLE, severity: warning}
        annotations:
          summary: "A mount cannot work with a server."
          description: "Every client must resolve and reach all metaservers and chunkservers by their names. Check names, firewall and certificates on that client. Resume a mount that has halted. Manual: operations/sessions.md#resume-a-mount-after-a-loss"
      - alert: CairnNearFull
        expr: max by (job) (cairn_health_items{code="NEAR_FULL"}) > 0
        for: 5m
        labels: {code: NEAR_FULL, severity: warning}
        annotations:
          summary: "A disk is more than 95 % full."
          description: "Delete files and empty the trash, remove snapshots, or add a disk. 'cairn df' shows what holds the space."
      - alert: CairnNewLeader
        expr: max by (job) (cairn_health_items{code="NEW_LEADER"}) > 0
        for: 5m
        labels: {code: NEW_LEADER, severity: warning}
        annotations:
          summary: "The leader does not know the state of the disks. Check for repeated elections."
          description: "Wait a few seconds. Disks that stay silent are then reported as down."
      - alert: CairnNotUpYet
        expr: max by (job) (cairn_health_items{code="NOT_UP_YET"}) > 0
        for: 5m
        labels: {code: NOT_UP_YET, severity: warning}
        annotations:
          summary: "Some data waits for servers that are starting."
          description: "Wait, and start the servers that the text names if they do not start by themselves."
      - alert: CairnQuotaFull
        expr: max by (job) (cairn_health_items{code="QUOTA_FULL"}) > 0
        for: 5m
        labels: {code: QUOTA_FULL, severity: warning}
        annotations:
          summary: "A quota is used up."
          description: "'cairn quota ls' has the figures. Remove files, or raise the limit. Manual: operations/quotas.md"
      - alert: CairnQuotaNearlyFull
        expr: max by (job) (cairn_health_items{code="QUOTA_NEARLY_FULL"}) > 0
        for: 15m
        labels: {code: QUOTA_NEARLY_FULL, severity: warning}
        annotations:
          summary: "A quota is nearly used up."
          description: "'cairn quota ls' has the figures. Remove files, or raise the limit. Manual: operations/quotas.md"
      - alert: CairnReplicasDiverged
        expr: max by (job) (cairn_health_items{code="REPLICAS_DIVERGED"}) > 0
        for: 30s
        labels: {code: REPLICAS_DIVERGED, severity: critical}
        annotations:
          summary: "The replicas of some files differ."
          description: "'cairn scrub diverged' lists the files. Inspect the versions and choose one. Manual: operations/diverged_replicas.md"
      - alert: CairnRestorePending
        expr: max by (job) (cairn_health_items{code="RESTORE_PENDING"}) > 0
        for: 15m
        labels: {code: RESTORE_PENDING, severity: critical}
        annotations:
          summary: "A restore is not confirmed, and nothing is served."
          description: "Finish the restore or the rebuild. Manual: operations/backup.md, operations/rebuild.md"
      - alert: CairnServerFlapping
        expr: max by (job) (cairn_health_items{code="SERVER_FLAPPING"}) > 0
        for: 1m
        labels: {code: SERVER_FLAPPING, severity: warning}
        annotations:
          summary: "A chunkserver keeps leaving and coming back."
          description: "Check its log, its network and the memory of its host."
      - alert: CairnServerSlow
        expr: max by (job, disk, host, measure) (cairn_disk_slow_ratio)
        for: 1m
        labels: {code: SERVER_SLOW, severity: warning}
        annotations:
          summary: "Disk {{ $labels.disk }} on {{ $labels.host }} is slow ({{ $labels.measure }}): it reaches {{ $value | humanizePercentage }} of the speed of its peers."
          description: "Check the cable and the switch port ('ethtool'), or the disk ('dmesg', 'smartctl'). It is tested again and taken back by itself. Manual: operations/chunkservers.md#slow-disks-and-servers"
      - alert: CairnSnapshotMissed
        expr: max by (job) (cairn_health_items{code="SNAPSHOT_MISSED"}) > 0
        for: 5m
        labels: {code: SNAPSHOT_MISSED, severity: warning}
        annotations:
          summary: "A schedule takes no snapshots."
          description: "Remove the cause. The schedule tries again by itself. Manual: operations/snapshots.md"
      - alert: CairnTrashPurgedEarly
        expr: max by (job) (cairn_health_items{code="TRASH_PURGED_EARLY"}) > 0
        for: 15m
        labels: {code: TRASH_PURGED_EARLY, severity: warning}
        annotations:
          summary: "The trash cannot keep removed files for their retention time."
          description: "Free space, add disks, or shorten the retention where files change often."
      - alert: CairnUnderReplicated
        expr: max by (job) (cairn_health_items{code="UNDER_REPLICATED"}) > 0
        for: 15m
        labels: {code: UNDER_REPLICATED, severity: warning}
        annotations:
          summary: "Some data has had fewer copies than wanted for a while."
          description: "Usually nothing: it is repaired. If the text says that the repair waits, start or add the servers that it needs."
      - alert: CairnWritesLost
        expr: max by (job) (cairn_health_items{code="WRITES_LOST"}) > 0
        for: 1m
        labels: {code: WRITES_LOST, severity: warning}
        annotations:
          summary: "A mount has lost writes within the last hour."
          description: "'cairn events' and the mount's log name the files. Write them again. The item goes by itself. Manual: operations/mounting.md#lost-writes"
