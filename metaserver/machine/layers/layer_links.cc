#include "metaserver/machine/layers/layer_links.h"

#include <algorithm>
#include <vector>

#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/runs.h"
#include "rpc/pool_layout.h"

namespace cairn {

Result<SoleUser> FindSoleUser(const ReadView& view, InodeId id, const v1::LayerRecord& layer) {
  SoleUser sole;
  if (layer.users() != 1 && !MetaBugIs(MetaBug::kFoldsSharedLayer)) return sole;
  ASSIGN_OR_RETURN(const std::vector<LayerUser> users, FindLayerUsers(view, id, 1));
  if (users.empty()) return sole;
  sole.user = users.front();
  if (sole.user.kind == LayerUser::Kind::kLayer) {
    ASSIGN_OR_RETURN(sole.layer, LoadLayer(view, sole.user.id));
  } else if (sole.user.kind == LayerUser::Kind::kFile) {
    ASSIGN_OR_RETURN(sole.file, LoadRegularFile(view, sole.user.id));
  }
  return sole;
}

Result<bool> IsBeingCopiedDown(const ReadView& view, InodeId id, const v1::LayerRecord& layer) {
  if (layer.below() == 0) return false;
  ASSIGN_OR_RETURN(const v1::LayerRecord below, LoadLayer(view, InodeId(layer.below())));
  return below.folds_from() == id.value;
}

// A mount uses a token without a layout with the newest layout that it knows. All such tokens have
// ended once the highest layer with chunks lies elsewhere (rules S7 and E9).
Result<v1::Layout> FollowPlacement(const ReadView& view, const v1::InodeRecord& stored) {
  const v1::FileMap& file = stored.file();
  if (TopLayerOf(InodeId(stored.attributes().inode()), file) != InodeId() ||
      IsSamePlace(file.layout(), WritePlaceOf(file))) {
    return file.layout();
  }
  InodeId id(file.layers().base());
  for (int depth = 0; id != InodeId() && depth < kMaxSpentLayersPassed; ++depth) {
    ASSIGN_OR_RETURN(const v1::LayerRecord layer, LoadLayer(view, id));
    id = InodeId(layer.below());
    if (layer.state() == v1::LayerRecord::EMPTY) continue;
    if (IsSamePlace(layer.layout(), file.layout())) break;
    if (IsSpentLayer(layer)) continue;  // New tokens omit it, and so may name no place.
    return LayoutIn(WritePlaceOf(file), file.layout());
  }
  return file.layout();
}

Status ChangeFileLayers(const v1::InodeRecord& stored, const v1::FileLayers& layers,
                        MetadataTransaction& txn) {
  v1::InodeRecord next = stored;
  *next.mutable_file()->mutable_layers() = layers;
  ASSIGN_OR_RETURN(*next.mutable_file()->mutable_layout(), FollowPlacement(txn, stored));
  RETURN_IF_ERROR(FollowLayers(&stored, &next, txn));
  txn.StoreName(next);
  return OkStatus();
}

void TurnLimitIntoCut(uint64_t length, uint64_t generation, v1::LayerRecord& layer) {
  layer.set_generation(std::max(generation, layer.generation() + 1));
  if (MetaBugIs(MetaBug::kFoldIgnoresLimit)) return;
  auto& cuts = *layer.mutable_cuts();
  while (!cuts.empty() && cuts.rbegin()->length() >= length) cuts.RemoveLast();
  v1::Cut& cut = *layer.add_cuts();
  cut.set_generation(layer.generation());
  cut.set_length(length);
  const uint32_t chunk_size = layer.layout().chunk_size();
  CutRuns(*layer.mutable_required(), (length + chunk_size - 1) / chunk_size);
  if (layer.below() == 0) return;
  layer.set_below_length(layer.has_below_length() ? std::min(layer.below_length(), length)
                                                  : length);
}

}  // namespace cairn
