// Looks once a second how a repair stands and has it recorded, so that every metaserver can tell it
// and the next leader goes on from there.
#pragma once

#include <functional>
#include <optional>

#include "common/clock.h"
#include "common/ids.h"
#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Thread-safe, except Tick().
class RepairWatch {
 public:
  RepairWatch(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
              TaskScheduler& tasks)
      : state_(state),
        maps_(maps),
        registry_(registry),
        clock_(tasks.clock()),
        task_(tasks.EverySecond("repair-watch", TaskScope::kLeader, [this] { return Tick(); })) {}

  // One look. Blocks on the log.
  Status Tick();

 private:
  Status LoadTracker(Term term);

  ReplicatedState& state_;
  MapCache& maps_;
  ServerRegistry& registry_;
  const Clock& clock_;
  RepairTracker tracker_;
  Term tracked_in_;  // the term the tracker was loaded in
  std::optional<uint64_t> whole_at_;  // No copy was missing when the cluster's digest was this.
  BootTime next_look_{};
  ScheduledTask& task_;
};

}  // namespace cairn
