#include "metaserver/leader/moves/move_backlog.h"

#include <algorithm>

#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "namespace/runs.h"

namespace cairn {
namespace {

constexpr size_t kTimersInBacklog = 10'000;

// Layers of release 0.3 do not say what their files showed.
uint64_t ShownBytesOf(const v1::LayerRecord& layer) {
  if (layer.shown_bytes() != 0) return layer.shown_bytes();
  return CountChunks(layer.required()) * layer.layout().chunk_size();
}

uint64_t BytesAbove(const ReadView& view, uint64_t shown_bytes, InodeId below) {
  auto layer = FindLayer(view, below).value_or(std::nullopt);
  if (layer && layer->state() == v1::LayerRecord::MOVING) {
    layer = FindLayer(view, InodeId(layer->below())).value_or(std::nullopt);
  }
  const uint64_t before = layer ? ShownBytesOf(*layer) : 0;
  return std::max<uint64_t>(shown_bytes - std::min(shown_bytes, before), kBlockSize);
}

}  // namespace

Result<std::vector<MoveTimer>> ListMoveTimers(const ReadView& view, const std::string& from,
                                              size_t limit) {
  std::vector<MoveTimer> timers;
  const std::string_view prefix = schema::kMoveTimerPrefix;
  RETURN_IF_ERROR(view.Scan(prefix, from.empty() ? prefix : from, [&](std::string_view key, auto) {
    if (IsWholeKey(key)) timers.push_back(ParseMoveTimerKey(key));
    return timers.size() < limit;
  }));
  return timers;
}

uint64_t EstimateTopBytes(const ReadView& view, const v1::InodeRecord& file) {
  return BytesAbove(view, AllocatedBytes(file.file(), file.attributes().size()),
                    InodeId(file.file().layers().base()));
}

uint64_t EstimateLayerBytes(const ReadView& view, const v1::LayerRecord& layer) {
  if (layer.stored_bytes() != 0 && !layer.has_end_chunk()) return layer.stored_bytes();
  return BytesAbove(view, ShownBytesOf(layer), InodeId(layer.below()));
}

Status AddTimersToBacklog(const ReadView& view, uint64_t now_ms, v1::LayoutStatus& status) {
  ASSIGN_OR_RETURN(const std::vector<MoveTimer> timers, ListMoveTimers(view, "", kTimersInBacklog));
  for (const MoveTimer& timer : timers) {
    uint64_t size_bytes = 0;
    uint64_t due_ms = timer.due_ms;
    if (timer.is_layer) {
      ASSIGN_OR_RETURN(const auto layer, FindLayer(view, timer.id));
      if (layer) size_bytes = EstimateLayerBytes(view, *layer);
    } else {
      ASSIGN_OR_RETURN(const auto file, FindInodeRow(view, timer.id));
      if (file) size_bytes = EstimateTopBytes(view, *file);
      if (file && due_ms != kMoveAtOnce) due_ms = IdleTimeOf(*file);
    }
    v1::MoveBacklog& backlog = due_ms <= now_ms ? *status.mutable_due() : *status.mutable_waiting();
    backlog.set_count(backlog.count() + 1);
    backlog.set_size_bytes(backlog.size_bytes() + size_bytes);
  }
  if (timers.size() < kTimersInBacklog) return OkStatus();
  status.mutable_waiting()->set_is_partial(true);
  if (timers.back().due_ms <= now_ms) status.mutable_due()->set_is_partial(true);
  return OkStatus();
}

}  // namespace cairn
