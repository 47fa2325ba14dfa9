// Serves the dry run of a snapshot's removal. The primaries count the blocks that the plan names.
#pragma once

#include <atomic>
#include <string>
#include <utility>

#include "common/thread_pool.h"
#include "metaserver/leader/reclaim/removal_plan.h"
#include "metaserver/leader/snapshots/removal_size.h"

namespace cairn {

// Thread-safe. Its parts must outlive it.
class DiskRemovalMeter final : public RemovalMeter {
 public:
  DiskRemovalMeter(ReplicatedState& state, MapCache& maps, MergeCall call)
      : state_(state), maps_(maps), call_(std::move(call)) {}

  // kBusy: too many pages wait already.
  void Measure(const v1::SnapshotRow& snapshot, std::string cursor, Done done) override;
  void Stop() { thread_.Stop(); }

 private:
  Result<v1::RemoveSnapshotResponse> MeasurePage(const v1::SnapshotRow& snapshot,
                                                 const std::string& cursor);
  Result<v1::FoldChunksResponse> CountBlocks(const std::vector<LayerFold>& folds,
                                             Deadline deadline);

  ReplicatedState& state_;
  MapCache& maps_;
  const MergeCall call_;
  std::atomic<int> waiting_ = 0;
  ThreadPool thread_{"removal-meter"};
};

}  // namespace cairn
