// A bug that the tests of placement must find. It exists only where CAIRN_SEEDED_BUGS is defined.
#pragma once

namespace cairn {

enum class PlacementBug {
  kNone,
  kCrowdsHost,  // Rule E6: a host may get any number of parts of a set.
};

#ifdef CAIRN_SEEDED_BUGS
inline PlacementBug active_placement_bug = PlacementBug::kNone;  // The test sets it.
inline bool PlacementBugIs(PlacementBug bug) {
  return active_placement_bug == bug;
}
#else
constexpr bool PlacementBugIs(PlacementBug /*bug*/) {
  return false;
}
#endif

}  // namespace cairn
