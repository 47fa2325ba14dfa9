// Plans repair, drain and balance when something has changed. A plan looks at every group, so it
// is a task of its own, and the search for failed disks never waits for it (decision 0039).
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/status.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/leader/disks/repair_forecast.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Commits the rows, a thousand in each command. A row whose group has moved on is left out.
Status ProposeGroups(ReplicatedState& state, Term term, std::vector<v1::PlacementGroup> updates);

// Thread-safe, except Tick().
class MoveMonitor {
 public:
  MoveMonitor(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
              TaskScheduler& tasks);

  // Wakes the task if a plan is due. The caller has found that no member has to be taken out.
  void Consider();
  // Makes one plan if it is due. Blocks on the log.
  Status Tick();
  uint64_t plan_count() const { return plan_count_; }

 private:
  // What a plan was made from.
  struct Occasion {
    Term term;
    std::shared_ptr<const MapSnapshot> map;
    ShapeDigest digest;
  };

  std::optional<Occasion> FindOccasion() const;
  // Returns whether nothing was to be done.
  Result<bool> Plan(const Occasion& occasion);
  void KeepSizes(ClusterShape& shape);
  void TellProgress(v1::Rebalance rebalance);
  // These two return whether there was nothing to commit.
  Result<bool> RecordDetectedClasses(const MapSnapshot& map);
  Result<bool> RaiseMinActive(const ClusterShape& shape);
  // A cluster that has grown gets more groups for its new files. Returns whether it needs none.
  Result<bool> PlanGenerations(Term term, const MapSnapshot& map, const ClusterShape& shape);

  ReplicatedState& state_;
  MapCache& maps_;
  ServerRegistry& registry_;
  const Clock& clock_;
  std::atomic<uint64_t> plan_count_{0};

  // These are confined to Tick().
  GroupSizes sizes_;
  Term sizes_term_;
  BootTime round_until_{};
  RepairForecast forecast_;
  BootTime next_forecast_{};

  mutable absl::Mutex mu_;
  Term settled_term_ ABSL_GUARDED_BY(mu_);    // Nothing was to be done in this term,
  ShapeDigest settled_ ABSL_GUARDED_BY(mu_);  // when the cluster looked like this.
  bool is_filling_ ABSL_GUARDED_BY(mu_) = false;
  BootTime planned_at_ ABSL_GUARDED_BY(mu_){};
  Duration plan_took_ ABSL_GUARDED_BY(mu_){};
  ScheduledTask& task_;
};

}  // namespace cairn
