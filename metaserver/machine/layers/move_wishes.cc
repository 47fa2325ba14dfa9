#include "metaserver/machine/layers/move_wishes.h"

#include <algorithm>

#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/timers.h"
#include "namespace/rows/schema.h"
#include "namespace/runs.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

// Returns 0 if the top layer can stay. One without chunks moves too, or the first write would go to
// the former pool.
uint64_t DueTimeOfTop(const v1::InodeRecord& file) {
  const v1::FileMap& map = file.file();
  if (!map.has_placement() || file.attributes().links() == 0) return 0;
  if (!IsSamePlace(map.layout(), map.placement().writes())) return kMoveAtOnce;
  return map.runs().empty() || LiesIn(map.layout(), DestinationOf(file)) ? 0 : IdleTimeOf(file);
}

}  // namespace

v1::PoolPlace WritePlaceOf(const v1::FileMap& file) {
  return file.has_placement() ? file.placement().writes() : PlaceOf(file.layout());
}

v1::PoolPlace DestinationOf(const v1::InodeRecord& file) {
  const v1::FileMap& map = file.file();
  const uint64_t size = file.attributes().size();
  const uint64_t chunks =
      std::max(EndOfRuns(map.runs()), size / std::max(map.layout().chunk_size(), 1U) + 1);
  if (map.placement().later_pool() == 0 || size < kMinLaterFileBytes || chunks > kMaxCodedChunks) {
    return WritePlaceOf(map);
  }
  v1::PoolPlace place;
  place.set_pool(map.placement().later_pool());
  return place;
}

// A user can set the time of modification, but not this one.
uint64_t IdleTimeOf(const v1::InodeRecord& file) {
  return std::max(
      MillisecondsAfter(file.attributes().change_time(), file.file().placement().after_seconds()),
      kMoveAtOnce + 1);
}

MoveTimer ParseMoveTimerKey(std::string_view key) {
  constexpr size_t kKindAt = 1 + sizeof(uint64_t);
  return {schema::KeyNumber(key.substr(1)), key[kKindAt] != 0,
          InodeId(schema::KeyNumber(key.substr(kKindAt + 1)))};
}

void SetFileTimer(v1::InodeRecord& file, uint64_t due_ms, MetadataTransaction& txn) {
  const InodeId id(file.attributes().inode());
  if (file.move_due_ms() == due_ms) return;
  if (file.move_due_ms() != 0) txn.Erase(schema::MoveTimerKey(file.move_due_ms(), false, id));
  if (due_ms != 0) txn.PutBytes(schema::MoveTimerKey(due_ms, false, id), "");
  file.set_move_due_ms(due_ms);
}

// A further write leaves the timer as it is. The leader postpones it when it fires.
void FollowFileTimer(const v1::InodeRecord* stored, v1::InodeRecord* next, InodeId top,
                     MetadataTransaction& txn) {
  const uint64_t due_ms = stored == nullptr ? 0 : stored->move_due_ms();
  if (next == nullptr) {
    if (due_ms == 0) return;
    return txn.Erase(schema::MoveTimerKey(due_ms, false, InodeId(stored->attributes().inode())));
  }
  next->set_move_due_ms(due_ms);  // It may be a copy of another row.
  const uint64_t wanted_ms = top == InodeId() ? 0 : DueTimeOfTop(*next);
  if (due_ms == 0 || wanted_ms <= kMoveAtOnce) SetFileTimer(*next, wanted_ms, txn);
}

// A prune that is under way has to end before the move begins (rule E2).
void SetWish(InodeId id, v1::LayerRecord& layer, const v1::PoolPlace& place, uint64_t due_ms,
             MetadataTransaction& txn) {
  if (layer.due_ms() != 0) txn.Erase(schema::MoveTimerKey(layer.due_ms(), true, id));
  *layer.mutable_wanted() = place;
  layer.set_due_ms(due_ms);
  if (due_ms != 0) return txn.PutBytes(schema::MoveTimerKey(due_ms, true, id), "");
  AwaitTokens(layer, txn);
  MarkLayer(id, txn);
}

void ClearWish(InodeId id, v1::LayerRecord& layer, MetadataTransaction& txn) {
  if (layer.due_ms() != 0) txn.Erase(schema::MoveTimerKey(layer.due_ms(), true, id));
  layer.clear_wanted();
  layer.clear_due_ms();
  layer.clear_compares_replicas();
}

// Data that `layout apply` moves may be old enough for its replicas to differ unnoticed.
void InheritWish(const v1::InodeRecord& file, InodeId id, v1::LayerRecord& layer,
                 MetadataTransaction& txn) {
  if (!file.file().has_placement()) return;
  const v1::PoolPlace place = DestinationOf(file);
  if (LiesIn(layer.layout(), place)) return;
  const bool is_due = file.move_due_ms() == kMoveAtOnce;
  SetWish(id, layer, place, is_due ? 0 : IdleTimeOf(file), txn);
  layer.set_compares_replicas(is_due);
}

void NoteMove(MetadataTransaction& txn) {
  if (MetaBugIs(MetaBug::kMoveSparesOldTokens)) return;
  v1::Books& books = *txn.mutable_state().mutable_books();
  books.set_move_era(books.era() + 1);
}

}  // namespace cairn
