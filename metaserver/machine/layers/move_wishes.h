// Where the layers of a file belong, and the timers that say when they go there (decision 0071).
// Pure. A top layer has its timer in the file's row. A frozen layer has a *wish* in its own.
#pragma once

#include <cstdint>
#include <string_view>

#include "metaserver/machine/rows/layer_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {

// Smaller files stay in the pool for writes.
inline constexpr uint64_t kMinLaterFileBytes = uint64_t{1} << 20;
// The time of a timer that does not wait for its file to become idle.
inline constexpr uint64_t kMoveAtOnce = 1;

// A move gives its layer the number of the lowest source, with a higher count in the upper bits. So
// each moved chunk names its origin (rule E10).
inline constexpr uint32_t kMaxMovesOfLayer = (1U << (64 - kLiveInodeBits)) - 2;
constexpr uint32_t CountMoves(InodeId layer) {
  return SlotOf(layer);
}
constexpr InodeId OriginOf(InodeId layer) {
  return LiveInodeOf(layer);
}
constexpr InodeId LayerAfterMoves(InodeId layer, uint32_t count) {
  return InodeInSlot(count, OriginOf(layer));
}

v1::PoolPlace WritePlaceOf(const v1::FileMap& file);
// Returns where the file's data belongs once it is idle.
v1::PoolPlace DestinationOf(const v1::InodeRecord& file);
inline bool LiesIn(const v1::Layout& layout, const v1::PoolPlace& place) {
  return layout.pool() == place.pool() &&
         (place.generation() == 0 || layout.generation() == place.generation());
}
// Returns when the file will have been unchanged for long enough.
uint64_t IdleTimeOf(const v1::InodeRecord& file);

struct MoveTimer {
  uint64_t due_ms = 0;
  bool is_layer = false;
  InodeId id;
};
// REQUIRES: the key is whole.
MoveTimer ParseMoveTimerKey(std::string_view key);

// The caller stores the row. With 0, the file has no timer.
void SetFileTimer(v1::InodeRecord& file, uint64_t due_ms, MetadataTransaction& txn);
// Gives the file a timer exactly while its top layer has to move. `top` is that of `next`.
void FollowFileTimer(const v1::InodeRecord* stored, v1::InodeRecord* next, InodeId top,
                     MetadataTransaction& txn);

// The caller of these three stores the row. With a time of 0, the wish is due.
void SetWish(InodeId id, v1::LayerRecord& layer, const v1::PoolPlace& place, uint64_t due_ms,
             MetadataTransaction& txn);
void ClearWish(InodeId id, v1::LayerRecord& layer, MetadataTransaction& txn);
// The layer has just been the file's top.
void InheritWish(const v1::InodeRecord& file, InodeId id, v1::LayerRecord& layer,
                 MetadataTransaction& txn);

inline bool HasDueWish(const v1::LayerRecord& layer) {
  return layer.has_wanted() && layer.due_ms() == 0;
}

// From the next era on, no token of this one is told that a chunk is absent (rule E9).
void NoteMove(MetadataTransaction& txn);

}  // namespace cairn
