#include "metaserver/leader/retained/snapshot_space.h"

#include <algorithm>

#include "metaserver/leader/retained/layer_viewers.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

// Returns a directory whose snapshots hold the layer, or 0.
InodeId FindHoldingDirectory(const ReadView& view, const std::vector<LayerViewer>& viewers) {
  for (const LayerViewer& viewer : viewers) {
    if (viewer.user.kind != LayerUser::Kind::kSnapshot) continue;
    const std::string key = SavedRowKey(schema::InodeKey(viewer.user.id), viewer.user.serial);
    const auto row = LoadRow<v1::SavedRow>(view, key).value_or(std::nullopt);
    if (row && !row->covers().empty()) return InodeId(row->covers(0).directory());
  }
  return {};
}

bool IsRetainedViewer(const LayerViewer& viewer) {
  return viewer.user.kind == LayerUser::Kind::kSnapshot ||
         viewer.user.kind == LayerUser::Kind::kTrash;
}

}  // namespace

Result<HeldSpace::Bytes> MeasureSnapshotSpace(const ScanParts& parts, const PacedScan& scan,
                                              const HeldSpace& earlier) {
  HeldSpace::Bytes held;
  HeldSpace::Bytes least;
  const auto measure = [&](const ReadView& view,
                           const PacedScan::Page<v1::LayerRecord>& page) -> Status {
    std::vector<InodeId> directories;
    std::vector<LayerFold> prunes;
    for (const auto& [key, layer] : page) {
      if (layer.state() == v1::LayerRecord::TOP || layer.runs().empty()) continue;
      const InodeId id = schema::KeyInode(key);
      auto viewers = FindViewers(view, id).value_or(std::vector<LayerViewer>());
      const InodeId directory = FindHoldingDirectory(view, viewers);
      std::erase_if(viewers, IsRetainedViewer);
      std::optional<LayerFold> prune = MakePrune(id, layer, viewers);
      if (directory == InodeId() || !prune) continue;
      directories.push_back(directory);
      prunes.push_back(*std::move(prune));
    }
    ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts.maps.Get());
    const auto hidden =
        CountHiddenBlocks(*map, parts.fold, prunes, [&] { return scan.IsWanted(); });
    for (size_t i = 0; i < prunes.size(); ++i) {
      held[directories[i]] += DiskBytesOf(*map, prunes[i].layout, hidden[i].size_bytes);
      if (!hidden[i].is_complete) least[directories[i]] = earlier.Of(directories[i]).value_or(0);
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(scan.ForEachPage<v1::LayerRecord>(schema::kLayerPrefix,
                                                    std::string(schema::kLayerPrefix), measure));
  for (const auto& [directory, bytes] : least) held[directory] = std::max(held[directory], bytes);
  return held;
}

}  // namespace cairn
