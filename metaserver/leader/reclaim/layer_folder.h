// Carries out the folds that the collector has begun, and ends them (rule S6). It is a task of
// its own, so that no removal waits for a fold, and it rests for as long as it has worked.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/reclaim/fold_budget.h"
#include "metaserver/leader/reclaim/fold_round.h"
#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Returns the chunks that the plan's END_FOLD has to fold.
LayerFold FoldOfPlan(const LayerPlan& plan);

// Thread-safe, except RunOnce(). Its parts must outlive it.
class LayerFolder {
 public:
  LayerFolder(ReplicatedState& state, MapCache& maps, const ServerRegistry& registry,
              MergeCall call, TaskScheduler& tasks);

  // The layer's next step is END_FOLD, nothing keeps that waiting, and it is trimmed. A folder that
  // has enough to do ignores this, so the caller repeats it.
  void Add(InodeId layer, uint64_t version);

  // Sends one frame to each primary. Returns when to run again.
  Result<Duration> RunOnce();

 private:
  struct Work {
    uint64_t version = 0;
    uint64_t next_chunk = 0;
    int failures = 0;  // So many tries in a row have failed.
    BootTime not_before{};
    InodeId upper{};
    uint64_t cursor = 0;     // As last committed.
    bool must_copy = false;  // A disk could not link a chunk.
  };
  // A layer's part in a round.
  struct Share {
    v1::LayerCommand::Step step;
    LayerFold fold;
    std::optional<uint64_t> next_chunk;
  };

  void TakeAdded();
  Status RunRound();
  std::vector<Share> FillRound(const ReadView& view, const MapSnapshot& map, FoldRound& round);
  // Adds those counted chunks to `round` that fit the budget, and ends each share before the rest.
  void Admit(const FoldRound::Answer& counted, std::vector<Share>& shares, FoldRound& round);
  void Fold(FoldRound& round, const std::vector<Share>& shares, v1::LayerCommand& steps);
  void AdvanceCursors(const ReadView& view, v1::LayerCommand& steps);
  void PutOff(InodeId layer, const Status& why);

  ReplicatedState& state_;
  MapCache& maps_;
  const ServerRegistry& registry_;
  const MergeCall call_;
  const Clock& clock_;
  absl::Mutex mu_;
  std::map<InodeId, uint64_t> added_ ABSL_GUARDED_BY(mu_);
  bool is_asleep_ ABSL_GUARDED_BY(mu_) = true;
  std::map<InodeId, Work> work_;
  size_t failing_ = 0;  // So many of those have failed.
  InodeId last_layer_;  // The next round begins after this one.
  int chunks_per_frame_ = 1;
  bool has_cursors_ = false;  // The cluster version allows them.
  FoldBudget budget_;
  uint64_t link_discount_ = 1;  // A linked chunk is charged with its size divided by this.
  bool is_over_budget_ = false;
  BootTime next_advance_;
  bool has_worked_ = false;  // It tells of the last round.
  ScheduledTask& task_;
};

}  // namespace cairn
