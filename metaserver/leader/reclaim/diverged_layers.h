// Folds and moves read one replica and remove all, so they leave these layers alone.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>

#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// The layers in which some disk has reported diverged replicas, or may yet report them.
class DivergedLayers {
 public:
  DivergedLayers(const MapSnapshot& map, const ServerRegistry& registry) {
    for (const auto& server : map.servers) {
      const bool is_awaited = registry.Silence(server.first) < kFirstReportWait;
      registry.ReadCounters(server.first, [&](const ServerCounters& counters) {
        if (!counters.known && is_awaited) unknown_from_ = 0;
        for (const v1::LostChunk& chunk : counters.diverged) reported_.insert(chunk.inode());
        if (counters.diverged.size() < kFullReport) return;
        unknown_from_ = std::min<uint64_t>(unknown_from_, counters.diverged.back().inode());
      });
    }
  }

  bool MayContain(InodeId layer) const {
    return layer.value >= unknown_from_ || reported_.contains(layer.value);
  }

 private:
  static constexpr Duration kFirstReportWait = std::chrono::seconds(5);
  static constexpr size_t kFullReport = 1000;  // A disk lists only its first chunks.

  std::set<uint64_t> reported_;
  uint64_t unknown_from_ = UINT64_MAX;
};

}  // namespace cairn
