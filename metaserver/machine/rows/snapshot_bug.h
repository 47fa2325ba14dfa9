// Bugs that the simulation of snapshots must find. They exist only where CAIRN_SEEDED_BUGS is
// defined, which is in test programs. Everywhere else SnapshotBugIs() is a constant false.
#pragma once

namespace cairn {

enum class SnapshotBug {
  kNone,
  kForgetsMovedDirectory,  // It breaks rule S1.
  kClimbsOneName,          // It breaks rule S1.
  kSavesNewXattrs,         // It breaks rule S1.
  kCollectsForOlder,       // It breaks rule S1.
  kTakenWhileWritten,      // It breaks rule S2.
  kSavedFileKeepsTop,      // It breaks rule S3.
  kCutSparesBase,          // It breaks rule S3.
  kFoldsSharedLayer,       // It breaks rule S6.
  kFoldIgnoresLimit,       // It breaks rule S6.
  kStepsIgnoreTokens,      // It breaks rule S7.
  kCloneIsNoUser,          // It breaks rule S7.
  kLast = kCloneIsNoUser,
};

#ifdef CAIRN_SEEDED_BUGS
inline SnapshotBug active_snapshot_bug = SnapshotBug::kNone;  // The test sets it.
inline bool SnapshotBugIs(SnapshotBug bug) {
  return active_snapshot_bug == bug;
}
#else
constexpr bool SnapshotBugIs(SnapshotBug) {
  return false;
}
#endif

}  // namespace cairn
