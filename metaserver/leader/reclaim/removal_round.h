// Has every active member of their groups remove or trim some chunks. That counts as done only if
// all have answered in one unchanged epoch. The reaper and the collector of layers share this.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "cairn/v1/chunk.pb.h"
#include "metaserver/leader/disks/server_registry.h"
#include "metaserver/leader/reclaim/chunk_remover.h"
#include "metaserver/runtime/map_cache.h"

namespace cairn {

// Some chunks of one inode or layer that are to go.
struct ReapItem {
  InodeId inode;
  bool whole = false;       // The chunks go altogether. Otherwise only what their cuts drop goes.
  uint64_t generation = 0;  // It is that of the orphan's file, or of the trim row.
  v1::Layout layout;
  std::vector<v1::ChunkAddress> chunks;  // Group and epoch are left to the one who sends.
  uint64_t done_before = 0;              // So many chunks of the inode are dealt with already.
  bool complete = false;                 // No chunks come after these.
  // The round has left out the parts on disks that are away, and has removed the others.
  bool has_skipped_parts = false;
};

// Fills in group and epoch, and returns the group. It returns null if that is lost, so that nothing
// of it is served, nor ever will be. In a coded pool, the index is that of a part.
Result<const v1::PlacementGroup*> AddressChunk(const MapSnapshot& map, const v1::Layout& layout,
                                               v1::ChunkAddress& chunk);

// Returns true if the group has active members, and all of them run.
bool IsGroupQuiet(const v1::PlacementGroup& group, const MapSnapshot& map,
                  const ServerRegistry& registry);

struct RemovalParts {
  MapCache& maps;
  ServerRegistry& registry;
  ChunkRemover& remover;
};

// Sends one frame to each server and blocks for the answers, at most for their deadline. Returns
// what has become of each item, or nothing if `passed_fences` no longer holds.
Result<std::vector<Status>> RemoveOnAllMembers(const RemovalParts& parts, const MapSnapshot& map,
                                               uint64_t passed_fences,
                                               std::vector<ReapItem>& items);

}  // namespace cairn
