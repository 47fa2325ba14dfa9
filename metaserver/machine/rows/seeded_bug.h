// Bugs that the simulators must find. They exist only where CAIRN_SEEDED_BUGS is defined, which is
// in test programs. Everywhere else MetaBugIs() is a constant false.
#pragma once

namespace cairn {

enum class MetaBug {
  kNone,
  // Found by tests/simulation/snapshots.
  kForgetsMovedDirectory,  // Rule S1.
  kClimbsOneName,          // Rule S1.
  kSavesNewXattrs,         // Rule S1.
  kCollectsForOlder,       // Rule S1.
  kTakenWhileWritten,      // Rule S2.
  kSavedFileKeepsTop,      // Rule S3.
  kCutSparesBase,          // Rule S3.
  kFoldsSharedLayer,       // Rule S6.
  kFoldIgnoresLimit,       // Rule S6.
  kStepsIgnoreTokens,      // Rule S7.
  kCloneIsNoUser,          // Rule S7.
  kThawsInAnyPool,         // Rule E1.
  kMoveRemovesEarly,       // Rule E1.
  kMoveKeepsLimits,        // Rule E1.
  kMoveSparesOldTokens,    // Rule E9.
  kLastOfSnapshots = kMoveSparesOldTokens,
  kRestoreIgnoresMove,  // Rule E10. Found by tests/metaserver/machine/layers.
  // Found by tests/simulation/metaserver.
  kTouchesUnrecalled,    // Rule T1.
  kTagIgnoresWriter,     // Rule T2.
  kAbandonedKeepsTag,    // Rule T2.
  kRetryForgetsAnswer,   // Rule T3.
  kExpiresAfterRenewal,  // Rule T4.
  kExpiresInOutage,      // Rule T4.
  kHalfWrittenIsReady,   // Rule T5.
  kAttemptNotCounted,    // Rule T5.
  kAnyTokenHolds,        // Rule T6.
  kFreezesWriters,       // Rule F1.
  kFrozenIsDelegated,    // Rule F1.
  kThawsEarly,           // Rule F2.
  kAgeFromLeadersWord,   // Rule F3.
  kAlwaysQuiet,          // Rule F4.
  kPurgeCountUnderflows,
  kQuotaIgnoresAllowances,
  kPublishIgnoresQuota,
  kJobSplitsHardLinks,
  kJobKeepsSnapshot,
  kCollectorIgnoresFailure,
  kMergeRemovesCutChunks,
  kCutsSyncedAppends,        // Rule L5.
  kRecoversTruncatedAppend,  // Rule L5.
  kLeaseEndsBeforeRecovery,  // Rule L5.
  kRecoversBeforeFence,      // Rule L5.
};

#ifdef CAIRN_SEEDED_BUGS
inline MetaBug active_meta_bug = MetaBug::kNone;  // The test sets it.
inline bool MetaBugIs(MetaBug bug) {
  return active_meta_bug == bug;
}
#else
constexpr bool MetaBugIs(MetaBug) {
  return false;
}
#endif

}  // namespace cairn
