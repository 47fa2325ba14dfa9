// Looks once a second how a repair stands and has it recorded, so that every metaserver can tell it
// and the next leader goes on from there.
#pragma once

#include <functional>
#include <optional>

#include "common/clock.h"
#include "common/ids.h"
#include "common/periodic_thread.h"
#include "metaserver/leader/disks/repair_state.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"

namespace cairn {

// Thread-safe, except Tick().
class RepairWatch {
 public:
  RepairWatch(ReplicatedState& state, MapCache& maps, ServerRegistry& registry, const Clock& clock)
      : state_(state), maps_(maps), registry_(registry), clock_(clock) {}
  ~RepairWatch();  // Stop()s

  // `each_second` runs on the same thread before each look, and may block on the log too.
  void Start(std::function<void()> each_second = nullptr);
  void Stop();
  // One look. Blocks on the log. Run by the thread, or by a test instead of it.
  Status Tick();

 private:
  Status LoadTracker(Term term);

  ReplicatedState& state_;
  MapCache& maps_;
  ServerRegistry& registry_;
  const Clock& clock_;
  std::function<void()> each_second_;
  RepairTracker tracker_;
  Term tracked_in_;  // the term the tracker was loaded in
  std::optional<uint64_t> whole_at_;  // No copy was missing when the cluster's digest was this.
  BootTime next_look_{};
  PeriodicThread thread_;
};

}  // namespace cairn
