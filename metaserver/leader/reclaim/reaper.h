// Removes, in the background, chunks that no name leads to any more. A row is forgotten only after
// every active member of every group concerned has answered, in one unchanged epoch; anything else
// is tried again later.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/reclaim/chunk_remover.h"
#include "metaserver/leader/reclaim/reap_scan.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Thread-safe, except RunOnce() and PauseAfter().
class Reaper {
 public:
  Reaper(ReplicatedState& state, MapCache& maps, ServerRegistry& registry, ChunkRemover& remover,
         TaskScheduler& tasks);

  // One round. Answers how many inodes moved on.
  // Passes over what somebody who was shut out may still write to (rule C11).
  Result<size_t> RunOnce();
  // Returns how long the task rests after a round in which so many inodes moved on.
  Duration PauseAfter(size_t moved) const;

 private:
  size_t Settle(std::vector<ReapItem>& items, const std::vector<Status>& statuses);
  void Finish(const std::vector<ReapItem>& items);
  void Defer(const ReapItem& item, const Status& why);

  ReplicatedState& state_;
  MapCache& maps_;
  ServerRegistry& registry_;
  ChunkRemover& remover_;
  const Clock& clock_;
  ReapScan scan_;
  std::map<std::pair<InodeId, bool>, BootTime> deferred_;
  size_t last_round_size_ = 0;  // It counts chunks, and one for a file without any.
  ScheduledTask& task_;
};

}  // namespace cairn
