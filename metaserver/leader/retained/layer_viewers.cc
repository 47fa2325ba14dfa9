#include "metaserver/leader/retained/layer_viewers.h"

#include <algorithm>
#include <deque>

#include "metaserver/machine/layers/file_layers.h"
#include "namespace/rows/rows.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr size_t kMaxViewerRows = 256;
constexpr int kPrunesCountedPerFrame = 128;
constexpr Duration kPruneCountTimeout = std::chrono::seconds(10);

void LimitViewer(uint64_t length, v1::FoldChunksRequest::Viewer& viewer) {
  if (!viewer.has_length() || length < viewer.length()) viewer.set_length(length);
}

template <typename Record>
void AddViewedLayer(InodeId id, const Record& record, v1::FoldChunksRequest::Viewer& viewer) {
  v1::BaseLayer& layer = *viewer.add_layers();
  layer.set_id(id.value);
  layer.set_generation(record.generation());
  *layer.mutable_cuts() = record.cuts();
  *layer.mutable_place() = PlaceOf(record.layout());
}

Status AddViewOfFile(const ReadView& view, LayerViewer& viewer) {
  ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view, viewer.user.id));
  const v1::FileMap& file = inode.file();
  // Every clone has a limit. Until it is truncated, asking the disks about that is not worthwhile.
  if (file.layers().has_base_length() && file.generation() != inode.forgotten_generation()) {
    LimitViewer(file.layers().base_length(), viewer.view);
  }
  const InodeId top = TopLayerOf(viewer.user.id, file);
  if (top != InodeId()) AddViewedLayer(top, file, viewer.view);
  return OkStatus();
}

Status CheckUserRows(const ReadView& view, InodeId layer, uint64_t counted) {
  const std::string prefix = LayerUserKey(layer, {}).substr(0, schema::LayerKey(layer).size());
  uint64_t found = 0;
  RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](auto, auto) { return ++found <= counted; }));
  if (found == counted) return OkStatus();
  return Status::Error(ErrorCode::kCorruption, "layer {} has an incorrect reference count", layer);
}

}  // namespace

Result<std::vector<LayerViewer>> FindViewers(const ReadView& view, InodeId layer, UserCheck check) {
  std::vector<LayerViewer> viewers;
  size_t rows_left = kMaxViewerRows;
  std::deque<LayerViewer> open{LayerViewer{{LayerUser::Kind::kLayer, layer}, {}}};
  for (; !open.empty(); open.pop_front()) {
    LayerViewer& viewer = open.front();
    const InodeId id = viewer.user.id;
    if (viewer.user.kind == LayerUser::Kind::kFile) RETURN_IF_ERROR(AddViewOfFile(view, viewer));
    if (viewer.user.kind != LayerUser::Kind::kLayer) {
      viewers.push_back(std::move(viewer));
      continue;
    }
    ASSIGN_OR_RETURN(const v1::LayerRecord record, LoadLayer(view, id));
    if (id != layer) {
      if (record.has_below_length()) LimitViewer(record.below_length(), viewer.view);
      const bool is_whole = record.state() == v1::LayerRecord::FROZEN && !record.has_end_chunk();
      if (is_whole) AddViewedLayer(id, record, viewer.view);
    }
    if (record.users() == 0 || record.users() > rows_left) {
      viewers.push_back(std::move(viewer));
      continue;
    }
    rows_left -= record.users();
    if (check == UserCheck::kRows) RETURN_IF_ERROR(CheckUserRows(view, id, record.users()));
    ASSIGN_OR_RETURN(const auto users, FindLayerUsers(view, id, record.users()));
    for (const LayerUser& user : users) open.push_back({user, viewer.view});
  }
  return viewers;
}

std::optional<LayerFold> MakePrune(InodeId id, const v1::LayerRecord& layer,
                                   const std::vector<LayerViewer>& viewers) {
  if (std::ranges::any_of(viewers, &LayerViewer::ShowsAll)) return std::nullopt;
  LayerFold prune = MakeLayerFold(id, layer);
  prune.runs = layer.has_end_chunk() ? layer.held() : layer.runs();
  for (const LayerViewer& viewer : viewers) {
    v1::FoldChunksRequest::Viewer& added = *prune.fold.add_viewers() = viewer.view;
    for (v1::BaseLayer& above : *added.mutable_layers()) prune.NotePlace(above);
  }
  return prune;
}

std::vector<HiddenBlocks> CountHiddenBlocks(const MapSnapshot& map, const MergeCall& call,
                                            const std::vector<LayerFold>& prunes,
                                            const std::function<bool()>& is_wanted) {
  std::vector<HiddenBlocks> hidden(prunes.size());
  v1::FoldChunksRequest head;
  head.set_only_count(true);
  head.set_prune(true);
  size_t next = 0;
  for (uint64_t first = 0; next < prunes.size() && is_wanted();) {
    FoldRound round(map, head, kPrunesCountedPerFrame);
    while (next < prunes.size() && !round.is_full()) {
      Result<std::optional<uint64_t>> added = std::nullopt;
      if (hidden[next].is_complete) added = round.Add(prunes[next], first, next);
      if (!added) hidden[next].is_complete = false;
      const std::optional<uint64_t> rest = added.value_or(std::nullopt);
      first = rest.value_or(0);
      if (!rest) ++next;
    }
    const FoldRound::Answer answer = round.Send(call, Deadline::After(kPruneCountTimeout));
    for (const auto& [tag, cause] : answer.failures) hidden[tag].is_complete = false;
    for (const FoldRound::Chunk& chunk : answer.chunks) {
      if (chunk.count.hidden_blocks() == 0) continue;
      hidden[chunk.tag].size_bytes += uint64_t{chunk.count.hidden_blocks()} * kBlockSize;
      AddRun(hidden[chunk.tag].chunks, chunk.index, chunk.index + 1);
    }
  }
  for (; next < prunes.size(); ++next) hidden[next].is_complete = false;
  return hidden;
}

uint64_t DiskBytesOf(const MapSnapshot& map, const v1::Layout& layout, uint64_t size_bytes) {
  const v1::Pool* pool = map.FindPool(PoolId(layout.pool()));
  return pool == nullptr ? size_bytes : DiskBytesIn(*pool, size_bytes);
}

}  // namespace cairn
