// Made from health/codes.toml by scripts/make_health_codes.py. Do not edit.
#pragma once

namespace cairn {

enum class HealthCode {
  kMetaUnborn,
  kMetaConflict,
  kMetaOutdated,
  kMetaNoQuorum,
  kMetaNoLeader,
  kRestorePending,
  kLost,
  kReplicasDiverged,
  kNotUpYet,
  kLastCopy,
  kFull,
  kUnderReplicated,
  kCertExpiring,
  kChecksumError,
  kChunkserverDown,
  kClockSkew,
  kDiskCloned,
  kDiskDamaged,
  kDiskDown,
  kDiskHung,
  kDiskNotMounted,
  kDiskOutdated,
  kDiskPaused,
  kDrainStuck,
  kHostClash,
  kMetaBehind,
  kMetaCloned,
  kMetaDamaged,
  kMetaDown,
  kMetaFull,
  kMetaNearFull,
  kMetaNotAsked,
  kMountTrouble,
  kNearFull,
  kServerFlapping,
  kServerSlow,
  kWritesLost,
  kQuotaNearlyFull,
  kQuotaFull,
  kSnapshotMissed,
};

}  // namespace cairn
