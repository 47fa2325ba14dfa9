// Watches the chunkservers, and takes those that have failed out of their placement groups. It
// looks with PlanMembers at the groups that have changed, and at those of each server that fell
// silent, came back or restarted. Conflicting proposals do no harm: apply takes a group only at the
// epoch the plan was made for.
#pragma once

#include <atomic>
#include <functional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/runtime/map_cache.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Thread-safe, except Tick() and IsIdle().
class MemberMonitor {
 public:
  // `on_settled` is called after each run that has found no member to remove.
  MemberMonitor(ReplicatedState& state, MapCache& maps, ServerRegistry& registry,
                TaskScheduler& tasks, std::function<void()> on_settled = nullptr);

  void Wake();

  // One look. Blocks on the log.
  Status Tick();
  // Returns true if nothing has changed lately and no server is about to count as gone. The task
  // then looks less often.
  bool IsIdle() const;
  // Counts the groups that it has looked at.
  uint64_t examined_groups() const { return examined_groups_; }

 private:
  Result<Duration> Run();

  using Views = absl::flat_hash_map<ServerId, ServerView>;

  // Returns the groups whose plan may differ from that of the last settled look, in order.
  std::vector<PgId> FindDoubtfulGroups(const MapSnapshot& map, const Views& views) const;
  // Makes sure that who is removed as gone gets no lease meanwhile. False: somebody was heard.
  bool CondemnRemoved(const MapSnapshot& map, const Views& views,
                      const std::vector<v1::PlacementGroup>& updates);
  Status ProposeNotes(Term term, std::vector<v1::Command> notes);
  // True: groups were moved on.
  Result<bool> TickMembers(Term term, const MapSnapshot& map, const Views& views,
                           const std::vector<PgId>& groups);
  void ReleaseGone(const Views& views);

  ReplicatedState& state_;
  MapCache& maps_;
  ServerRegistry& registry_;
  const Clock& clock_;
  std::function<void()> on_settled_;
  BootTime busy_until_{};
  std::atomic<Duration> viewing_took_{};  // in the last look
  // Nothing was to be done when things looked like this.
  Term settled_term_;
  uint64_t settled_version_ = 0;
  Views settled_views_;
  uint64_t examined_groups_ = 0;
  ScheduledTask& task_;
};

}  // namespace cairn
