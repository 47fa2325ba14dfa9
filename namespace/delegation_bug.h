// Bugs that the simulation of delegations must find. They exist only where CAIRN_SEEDED_BUGS is
// defined, which is in one test program. Everywhere else DelegationBugIs() is a constant false.
#pragma once

namespace cairn {

enum class DelegationBug {
  kNone,
  // The mount breaks rule L11.
  kReleaseOvertakesQueue,
  kDirectChangeOvertakesQueue,
  kQueryOvertakesQueue,
  kRowsKeptAfterDirectChange,
  kRowsKeptAfterRecall,
  kGrantTakenAfterRecall,
  kUnfetchedNameIsAbsent,
  // The mount breaks rule L13.
  kChangeOvertakesLoss,
  // The metaserver breaks rule L12.
  kGrantedDespiteReaders,
  kNameNotResolved,
  kNewLeaderForgetsFiles,
  kNewDirectoryHasNoRow,
};

#ifdef CAIRN_SEEDED_BUGS
inline DelegationBug active_delegation_bug = DelegationBug::kNone;  // The test sets it.
inline bool DelegationBugIs(DelegationBug bug) {
  return active_delegation_bug == bug;
}
#else
constexpr bool DelegationBugIs(DelegationBug) {
  return false;
}
#endif

}  // namespace cairn
