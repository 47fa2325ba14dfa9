// Bugs that the simulation of transactions must find. They exist only where CAIRN_SEEDED_BUGS is
// defined, which is in test programs. Everywhere else CoordinationBugIs() is a constant false.
#pragma once

namespace cairn {

enum class CoordinationBug {
  kNone,
  kTouchesUnrecalled,    // It breaks rule T1.
  kTagIgnoresWriter,     // It breaks rule T2.
  kAbandonedKeepsTag,    // It breaks rule T2.
  kRetryForgetsAnswer,   // It breaks rule T3.
  kExpiresAfterRenewal,  // It breaks rule T4.
  kExpiresInOutage,      // It breaks rule T4.
  kHalfWrittenIsReady,   // It breaks rule T5.
  kAttemptNotCounted,    // It breaks rule T5.
  kAnyTokenHolds,        // It breaks rule T6.
  kFreezesWriters,       // It breaks rule F1.
  kFrozenIsDelegated,    // It breaks rule F1.
  kThawsEarly,           // It breaks rule F2.
  kAgeFromLeadersWord,   // It breaks rule F3.
  kAlwaysQuiet,          // It breaks rule F4.
};

#ifdef CAIRN_SEEDED_BUGS
inline CoordinationBug active_coordination_bug = CoordinationBug::kNone;  // The test sets it.
inline bool CoordinationBugIs(CoordinationBug bug) {
  return active_coordination_bug == bug;
}
#else
constexpr bool CoordinationBugIs(CoordinationBug) {
  return false;
}
#endif

}  // namespace cairn
