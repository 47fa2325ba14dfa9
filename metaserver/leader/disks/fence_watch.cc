#include "metaserver/leader/disks/fence_watch.h"

#include <algorithm>
#include <limits>

namespace cairn {

bool MayServeAnyGroup(const MapSnapshot& map, ServerId server) {
  return std::ranges::any_of(map.GroupsOfDisk(server), [&](PgId id) {
    const v1::Member* member = FindMember(map.groups.at(id), server);
    return member != nullptr && member->state() != v1::MEMBER_SYNCING;
  });
}

uint64_t PassedFences(const MapSnapshot& map, const ServerRegistry& registry) {
  uint64_t passed = std::numeric_limits<uint64_t>::max();
  for (const auto& [id, record] : map.servers) {
    const ServerView view = registry.View(record);
    if (view.presence == ServerView::Presence::kGone) continue;
    // What is stuck on a disk that has left its groups counts as little as on one that is gone.
    const bool passed_by = view.hung && !MayServeAnyGroup(map, id);
    passed = std::min(passed, passed_by ? registry.Counters(id).fences_known
                                        : registry.FencesFinished(record));
  }
  return passed;
}

}  // namespace cairn
