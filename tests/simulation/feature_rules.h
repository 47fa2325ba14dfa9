// Invariants of usage totals, the change feed, the trash and directory snapshots. LogRules shows
// that all members have the same rows; these rules show that the rows are right.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>

#include "tests/simulation/state.h"
#include "tests/simulation/violations.h"

namespace cairn::simulation {

using Coverage = std::set<std::string>;  // The situations that a run has reached.

// Thread-compatible.
class FeatureRules {
 public:
  explicit FeatureRules(Violations& violations) : violations_(violations) {}

  // A member has applied a batch. The newest state is checked every few entries.
  void Applied(const State& state, std::span<const AppliedCommand> batch);
  // A member has this state after `event`: a power loss or a snapshot transfer.
  void Recovered(const State& state, const std::string& event);

  const Coverage& coverage() const { return coverage_; }

 private:
  void CheckRows(const ReadView& view, const v1::StateRecord& record);
  void CheckTrash(const ReadView& view, const v1::TrashBooks& trash);
  void CheckSnapshot(const ReadView& view, const v1::SnapshotRow& snapshot);
  void FollowFeed(const ReadView& view, const v1::Books& books);

  Violations& violations_;
  Coverage coverage_;
  LogIndex checked_;
  uint64_t revision_ = 0;
  std::map<std::string, uint64_t> paths_;  // The inode of each path at `revision_`.
};

}  // namespace cairn::simulation
