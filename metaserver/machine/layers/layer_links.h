// What folds and moves both need to know about the link between a layer and its user. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "metaserver/machine/rows/layer_rows.h"

namespace cairn {

inline constexpr int kMaxSpentLayersPassed = 1000;

// The layer or the file that alone uses a layer.
struct SoleUser {
  LayerUser user;
  std::optional<v1::LayerRecord> layer;
  std::optional<v1::InodeRecord> file;
};

// It has neither if a snapshot or the trash uses the layer, or more than one.
Result<SoleUser> FindSoleUser(const ReadView& view, InodeId id, const v1::LayerRecord& layer);

Result<bool> IsBeingCopiedDown(const ReadView& view, InodeId id, const v1::LayerRecord& layer);

// Returns the layout that the file is to have. Without a top, that is its place for writes, as soon
// as no token depends on the former layout.
Result<v1::Layout> FollowPlacement(const ReadView& view, const v1::InodeRecord& stored);

// The file shows the same bytes as before, so no snapshot has to save it and no mount to hear of
// it. Its layout follows its placement.
Status ChangeFileLayers(const v1::InodeRecord& stored, const v1::FileLayers& layers,
                        MetadataTransaction& txn);

// What the user does not show of the layer becomes a cut of it. A user with a limit has a later
// generation than the layer, unless a restore has raised that.
void TurnLimitIntoCut(uint64_t length, uint64_t generation, v1::LayerRecord& layer);

}  // namespace cairn
