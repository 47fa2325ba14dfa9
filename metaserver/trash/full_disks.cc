#include "metaserver/trash/full_disks.h"

#include <algorithm>

#include "metaserver/map/cluster_shape.h"

namespace cairn {

uint64_t FindExcessBytes(const MapSnapshot& map, const ServerRegistry& registry) {
  uint64_t most_bytes = 0;
  uint64_t disks = 0;
  for (const auto& [id, record] : map.servers) {
    const PlacementTarget disk = LookAtTarget(map, registry, record, WallTime());
    if (disk.view.presence != ServerView::Presence::kAlive || disk.draining) continue;
    ++disks;
    const uint64_t percent = disk.total_bytes / 100;
    // It frees one percent more, so that not every write begins another round.
    if (disk.available_bytes < 15 * percent) {
      most_bytes = std::max(most_bytes, 16 * percent - disk.available_bytes);
    }
  }
  return disks == 0 ? 0 : std::min(most_bytes, UINT64_MAX / disks) * disks;
}

}  // namespace cairn
