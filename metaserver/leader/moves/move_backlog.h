// The timers of moves, and estimates of what they will move. No row counts the blocks of a layer
// that a file has written, so its size is taken to be what it has added to the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cairn/v1/layouts.pb.h"
#include "metaserver/machine/layers/move_wishes.h"

namespace cairn {

// Returns the timers from the key `from` on, the earliest first.
Result<std::vector<MoveTimer>> ListMoveTimers(const ReadView& view, const std::string& from,
                                              size_t limit);

uint64_t EstimateTopBytes(const ReadView& view, const v1::InodeRecord& file);
uint64_t EstimateLayerBytes(const ReadView& view, const v1::LayerRecord& layer);

// Adds the timers to `waiting` and `due`.
Status AddTimersToBacklog(const ReadView& view, uint64_t now_ms, v1::LayoutStatus& status);

}  // namespace cairn
