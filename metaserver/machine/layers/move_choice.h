// Decides whether a frozen layer moves, and which layers go with it (decision 0071). Pure.
//
//   a layer moves                                     to
//   when its wish is due                              the place that the wish names
//   when it belongs to one file, and lies elsewhere   that file's destination
//   when it is coded, and a merge is worthwhile       a new layer of the same pool
//
// What only the trash holds stays where it is.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "metaserver/machine/layers/layer_links.h"

namespace cairn {

inline constexpr size_t kMaxMoveSources = 64;

struct MoveChoice {
  // The highest comes first, and each is the only user of the next. Empty: nothing moves.
  std::vector<InodeId> sources;
  v1::PoolPlace place;
  bool is_only_tidying = false;  // It frees no space, and only lowers the number of layers.
};

// Returns whether the layer is frozen, and no move has begun or is due.
bool IsSettledLayer(const v1::LayerRecord& layer);

// Returns how much of a layer its only user shows, if a move may drop the rest.
std::optional<uint64_t> LimitOfUser(const SoleUser& sole);
// Estimates the allocated bytes that show of the layer and of all below it.
uint64_t ShownBytesWithin(const v1::LayerRecord& layer, std::optional<uint64_t> limit);

// REQUIRES: the layer is frozen, and takes part in no fold or move. `sole` is its user.
Result<MoveChoice> ChooseMove(const ReadView& view, InodeId id, const v1::LayerRecord& layer,
                              const SoleUser& sole);

// Returns the move that merges all layers from `highest` down to `lowest`, and takes over the moves
// that they have begun. kBusy: one below the highest is shared, or one is being folded or removed.
Result<MoveChoice> ChooseForcedMerge(const ReadView& view, InodeId highest, InodeId lowest,
                                     const v1::PoolPlace& place);

}  // namespace cairn
