#include "metaserver/machine/layers/file_layers.h"

#include <algorithm>
#include <optional>

#include "common/cluster_version.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/operations/extenders.h"
#include "namespace/operations/file_cuts.h"
#include "namespace/operations/sparse_chunks.h"
#include "namespace/runs.h"
#include "namespace/snapshot_ids.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

// Sound rows have fewer layers than the snapshots of a few nested directories.
constexpr int kMostLayersOfFile = 100'000;
constexpr uint64_t kMostHolesTried = 1U << 20;

InodeId NumberOfFile(const v1::InodeRecord& file) {
  return InodeId(file.attributes().inode());
}

v1::FileLayers OnlyBase(InodeId base) {
  v1::FileLayers layers;
  layers.set_base(base.value);
  return layers;
}

void LimitBase(uint64_t length, v1::FileLayers& layers) {
  if (!layers.has_base_length() || length < layers.base_length()) layers.set_base_length(length);
}

// A writer that has no lease cannot be recalled, so it may yet commit a chunk that it has written
// into a hole. One that has leases may lack this one.
Status AddHolesOfWriters(const v1::InodeRecord& file, const ReadView& view, ChunkRuns& runs) {
  const InodeId inode = NumberOfFile(file);
  ASSIGN_OR_RETURN(const auto writers, LoadRow<v1::ExtendRecord>(view, schema::ExtendKey(inode)));
  if (!writers) return OkStatus();
  const uint32_t chunk_size = file.file().layout().chunk_size();
  const uint64_t chunks = std::min(file.attributes().size() / chunk_size + 1, kMaxChunks);
  for (const uint64_t id : writers->sessions()) {
    ASSIGN_OR_RETURN(const auto session,
                     LoadRow<v1::SessionRecord>(view, schema::SessionKey(SessionId(id))));
    if (session && (!session->leases() || chunks <= kMostHolesTried)) AddRun(runs, 0, chunks);
  }
  return OkStatus();
}

// A second user of the same change finds the row written. `next` may list chunks that were never
// committed, and so may the rows of cuts and of dead writers.
Status WriteFrozenLayer(const v1::InodeRecord& stored, const v1::InodeRecord* next, bool has_tokens,
                        MetadataTransaction& txn) {
  const InodeId inode = NumberOfFile(stored);
  const v1::FileMap& file = stored.file();
  const InodeId top = TopLayerOf(inode, file);
  ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> before, FindLayer(txn, top));
  if (before && before->state() != v1::LayerRecord::TOP) return OkStatus();
  v1::LayerRecord layer;
  layer.set_version(before ? before->version() : 0);
  layer.set_inode(inode.value);
  *layer.mutable_layout() = file.layout();
  *layer.mutable_required() = file.runs();
  ASSIGN_OR_RETURN(*layer.mutable_runs(), ChunksOfExtenders(inode, txn));
  AddRuns(*layer.mutable_runs(), file.runs());
  if (has_tokens) RETURN_IF_ERROR(AddHolesOfWriters(stored, txn, *layer.mutable_runs()));
  AddHolesBelowCut(stored, txn, *layer.mutable_runs());
  if (next != nullptr) {
    AddRuns(*layer.mutable_runs(), next->file().runs());
    AddHolesBelowCut(*next, txn, *layer.mutable_runs());
  }
  ASSIGN_OR_RETURN(const auto trim, LoadRow<v1::TrimRecord>(txn, schema::TrimKey(inode)));
  if (trim) AddRuns(*layer.mutable_runs(), trim->runs());
  layer.set_generation(file.generation());
  *layer.mutable_cuts() = file.cuts();
  layer.set_below(file.layers().base());
  if (file.layers().has_base_length()) layer.set_below_length(file.layers().base_length());
  layer.set_after_fence(txn.state().next_fence());
  // A prune of the layer below must end before this one is folded into it (rule S10).
  const bool may_be_pruned =
      layer.below() != 0 && txn.state().cluster_version() >= kRetainedSpaceClusterVersion;
  if (has_tokens || may_be_pruned) AwaitTokens(layer, txn);
  if (txn.state().cluster_version() >= kMovesClusterVersion) {
    layer.set_shown_bytes(AllocatedBytes(file, stored.attributes().size()));
    InheritWish(stored, top, layer, txn);
  }
  StoreLayer(top, layer, txn);
  return AddLayerUser(InodeId(layer.below()), {LayerUser::Kind::kLayer, top}, txn);
}

// Returns how another file can show the same bytes, once they are frozen.
Result<v1::FileLayers> FreezeSource(const v1::InodeRecord& source, MetadataTransaction& txn) {
  const InodeId inode = NumberOfFile(source);
  const InodeId top = TopLayerOf(LiveInodeOf(inode), source.file());
  if (top == InodeId()) return source.file().layers();
  // A file in a snapshot has a top only while the live one has not changed.
  ASSIGN_OR_RETURN(v1::InodeRecord live, LoadRegularFile(txn, LiveInodeOf(inode)));
  if (TopLayerOf(LiveInodeOf(inode), live.file()) == top) {
    RETURN_IF_ERROR(FreezeTopLayer(live, txn));
  }
  return OnlyBase(top);
}

void ApplyNewCutsToBase(const v1::InodeRecord& stored, v1::InodeRecord& next) {
  v1::FileMap& file = *next.mutable_file();
  v1::FileLayers& layers = *file.mutable_layers();
  for (const v1::Cut& cut : file.cuts()) {
    if (cut.generation() <= stored.file().generation()) continue;
    if (!MetaBugIs(MetaBug::kCutSparesBase)) LimitBase(cut.length(), layers);
  }
  if (next.is_released() || (layers.has_base_length() && layers.base_length() == 0)) {
    layers.clear_base();
  }
  if (layers.base() != 0) return;
  layers.clear_base_length();
  if (layers.top() == next.attributes().inode()) file.clear_layers();
}

Status EraseTopLayerRow(const v1::InodeRecord& file, MetadataTransaction& txn) {
  const InodeId top(file.file().layers().top());
  if (top == InodeId()) return OkStatus();
  ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> layer, FindLayer(txn, top));
  if (layer && layer->state() == v1::LayerRecord::TOP) txn.Erase(schema::LayerKey(top));
  return OkStatus();
}

void AddBase(InodeId id, v1::LayerRecord& layer, const v1::FileLayers& link,
             v1::TokenClaims& claims) {
  if (IsSpentLayer(layer) || (layer.has_end_chunk() && layer.end_chunk() == 0)) return;
  v1::BaseLayer& base = *claims.add_bases();
  base.set_id(id.value);
  base.set_generation(layer.generation());
  base.set_first_chunk(layer.folded_chunks());
  base.mutable_cuts()->Swap(layer.mutable_cuts());
  if (link.has_base_length()) base.set_length(link.base_length());
  if (layer.has_end_chunk()) base.set_end_chunk(layer.end_chunk());
  if (!IsSamePlace(layer.layout(), claims.layout()))
    *base.mutable_place() = PlaceOf(layer.layout());
}

// A token names either the places of all layers or none.
void CompletePlaces(const v1::FileMap& file, v1::TokenClaims& claims) {
  const auto is_moved = [](const auto& base) { return base.has_place() || base.has_end_chunk(); };
  if (!file.has_placement() && std::ranges::none_of(claims.bases(), is_moved)) {
    return claims.clear_layout();
  }
  for (v1::BaseLayer& base : *claims.mutable_bases()) {
    if (!base.has_place()) *base.mutable_place() = PlaceOf(file.layout());
  }
}

// Nothing else would look at a base that stays frozen for good.
void MarkBaseIfResized(const v1::InodeRecord& stored, const v1::InodeRecord& next,
                       MetadataTransaction& txn) {
  const v1::FileLayers& layers = next.file().layers();
  if (!next.file().has_placement() || layers.base() == 0) return;
  const bool is_cut =
      layers.has_base_length() && layers.base_length() != stored.file().layers().base_length();
  if (is_cut || !IsSamePlace(DestinationOf(stored), DestinationOf(next))) {
    MarkLayer(InodeId(layers.base()), txn);
  }
}

}  // namespace

InodeId TopLayerOf(InodeId inode, const v1::FileMap& file) {
  return file.has_layers() ? InodeId(file.layers().top()) : inode;
}

Status DescribeLayers(const ReadView& view, InodeId inode, const v1::FileMap& file,
                      v1::TokenClaims& claims) {
  const bool is_past = IsInSnapshot(inode);
  claims.set_era(file.write_era());
  if (file.has_placement()) *claims.mutable_layout() = file.layout();
  if (!file.has_layers() && !is_past) return OkStatus();
  *claims.mutable_layout() = file.layout();
  const v1::FileLayers& layers = file.layers();
  bool only_reads = is_past;
  if (is_past || layers.base() != 0) {
    // Bases are read only with a token of the present era, which an unprepared file must not write.
    ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
    claims.set_era(state.books().era());
    only_reads |= file.write_era() != claims.era();
  }
  claims.set_top(only_reads ? 0 : layers.top());
  if (only_reads && layers.top() != 0) {
    v1::BaseLayer& base = *claims.add_bases();
    base.set_id(layers.top());
    base.set_generation(file.generation());
    *base.mutable_cuts() = file.cuts();
  }
  v1::FileLayers link = layers;
  for (int depth = 0; link.base() != 0; ++depth) {
    if (depth == kMostLayersOfFile) {
      return Status::Error(ErrorCode::kCorruption, "the layer chain of inode {} does not terminate",
                           inode);
    }
    ASSIGN_OR_RETURN(v1::LayerRecord layer, LoadLayer(view, InodeId(link.base())));
    AddBase(InodeId(link.base()), layer, link, claims);
    link.set_base(layer.below());
    if (layer.has_below_length()) LimitBase(layer.below_length(), link);
  }
  CompletePlaces(file, claims);
  return OkStatus();
}

Result<std::vector<LayerSpan>> ListLayerSpans(const ReadView& view, InodeId inode,
                                              const v1::FileMap& file) {
  std::vector<LayerSpan> spans;
  v1::TokenClaims claims;
  RETURN_IF_ERROR(DescribeLayers(view, inode, file, claims));
  const InodeId top = claims.has_top() ? InodeId(claims.top()) : inode;
  if (top != InodeId()) spans.push_back({top, file.layout(), file.runs()});
  for (const v1::BaseLayer& base : claims.bases()) {
    LayerSpan& span = spans.emplace_back(
        LayerSpan{InodeId(base.id()), file.layout(), RunsFrom(file.runs(), base.first_chunk())});
    if (base.has_place()) span.layout = LayoutIn(base.place(), file.layout());
    if (base.has_end_chunk()) CutRuns(span.runs, base.end_chunk());
  }
  return spans;
}

bool IsPreparedForWrite(InodeId inode, const v1::FileMap& file, const v1::Books& books) {
  return file.write_era() == books.era() && TopLayerOf(inode, file) != InodeId();
}

Result<bool> PrepareWrite(v1::InodeRecord& file, MetadataTransaction& txn) {
  const InodeId inode = NumberOfFile(file);
  if (IsPreparedForWrite(inode, file.file(), txn.state().books())) return false;
  if (file.is_released()) return Fail(ErrorCode::kStaleHandle, "inode {} is being removed", inode);
  file.mutable_file()->set_write_era(txn.state().books().era());
  txn.StoreLayers(file);  // If a snapshot holds the file, that takes its top.
  if (TopLayerOf(inode, file.file()) != InodeId()) return false;

  const InodeId top(txn.state().next_inode());
  txn.mutable_state().set_next_inode(top.value + 1);
  v1::LayerRecord layer;
  layer.set_state(v1::LayerRecord::TOP);
  layer.set_inode(inode.value);
  StoreLayer(top, layer, txn);
  file.mutable_file()->mutable_layers()->set_top(top.value);
  *file.mutable_file()->mutable_layout() =
      LayoutIn(WritePlaceOf(file.file()), file.file().layout());
  file.mutable_file()->set_generation(file.file().generation() + 1);
  txn.StoreInode(file);
  return true;
}

bool IsCold(const v1::FileMap& file, uint64_t synced_era) {
  return file.write_era() < synced_era;
}

Status ShareBytes(const v1::InodeRecord& source, uint64_t length, v1::InodeRecord& target,
                  MetadataTransaction& txn) {
  const v1::FileMap& from = source.file();
  v1::FileMap& file = *target.mutable_file();
  length = std::min(length, source.attributes().size());
  txn.ChangeSize(target, length);
  target.mutable_attributes()->set_is_incomplete(source.attributes().is_incomplete());
  if (from.runs().empty() || length == 0) {
    if (!file.has_layout()) *file.mutable_layout() = from.layout();
    file.set_inline_data(from.inline_data().substr(0, length));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(v1::FileLayers layers, FreezeSource(source, txn));
  LimitBase(length, layers);
  RETURN_IF_ERROR(EraseTopLayerRow(target, txn));
  // The chunks may become the target's own, and none of its old cuts must apply to them then.
  ASSIGN_OR_RETURN(const v1::LayerRecord base, LoadLayer(txn, InodeId(layers.base())));
  const uint64_t generation =
      std::max({from.generation(), file.generation(), base.generation()}) + 1;
  file = from;
  file.clear_cuts();
  target.clear_finished_cuts();
  target.set_forgotten_generation(generation);
  txn.Erase(schema::TrimKey(NumberOfFile(target)));
  file.set_generation(generation);
  *file.mutable_layers() = layers;
  // The source may list chunks beyond its size, for which fallocate(2) has taken room.
  const uint32_t chunk_size = file.layout().chunk_size();
  CutRuns(*file.mutable_runs(), (length + chunk_size - 1) / chunk_size);
  CutSparse(length, file);
  return OkStatus();
}

Result<v1::InodeRecord> KeepBytes(const v1::InodeRecord& stored, v1::InodeRecord* next,
                                  const LayerUser& user, MetadataTransaction& txn) {
  v1::InodeRecord kept = stored;
  if (!stored.has_file()) return kept;
  v1::FileLayers& layers = *kept.mutable_file()->mutable_layers();
  const InodeId top = TopLayerOf(NumberOfFile(stored), stored.file());
  if (stored.file().runs().empty()) {
    layers.Clear();
  } else if (top != InodeId()) {
    RETURN_IF_ERROR(WriteFrozenLayer(stored, next, user.kind != LayerUser::Kind::kTrash, txn));
    layers = OnlyBase(top);
    if (next != nullptr && !MetaBugIs(MetaBug::kSavedFileKeepsTop)) {
      *next->mutable_file()->mutable_layers() = layers;
    }
  }
  RETURN_IF_ERROR(AddLayerUser(InodeId(layers.base()), user, txn));
  return kept;
}

Status ReleaseBytes(const v1::InodeRecord& kept, const LayerUser& user, MetadataTransaction& txn) {
  return RemoveLayerUser(InodeId(kept.file().layers().base()), user, txn);
}

Status FreezeTopLayer(v1::InodeRecord& file, MetadataTransaction& txn) {
  txn.StoreLayers(file);  // A snapshot that holds the file saves it as it is, and may take its top.
  const InodeId top = TopLayerOf(NumberOfFile(file), file.file());
  if (top == InodeId()) return OkStatus();
  RETURN_IF_ERROR(WriteFrozenLayer(file, nullptr, /*has_tokens=*/true, txn));
  *file.mutable_file()->mutable_layers() = OnlyBase(top);
  txn.StoreLayers(file);
  return OkStatus();
}

Result<bool> HasWriter(const ReadView& view, InodeId file) {
  ASSIGN_OR_RETURN(const auto writers, LoadRow<v1::ExtendRecord>(view, schema::ExtendKey(file)));
  if (!writers) return false;
  if (writers->recovering_session() != 0) return true;
  for (const uint64_t session : writers->sessions()) {
    ASSIGN_OR_RETURN(const auto row, view.Get(schema::SessionKey(SessionId(session))));
    if (row) return true;
  }
  return false;
}

Status FollowLayers(const v1::InodeRecord* stored, v1::InodeRecord* next,
                    MetadataTransaction& txn) {
  if (stored != nullptr && next != nullptr && next->file().has_layers()) {
    ApplyNewCutsToBase(*stored, *next);
    MarkBaseIfResized(*stored, *next, txn);
  }
  FollowFileTimer(stored, next,
                  next == nullptr ? InodeId() : TopLayerOf(NumberOfFile(*next), next->file()), txn);
  if (stored != nullptr && next == nullptr) RETURN_IF_ERROR(EraseTopLayerRow(*stored, txn));
  const InodeId before(stored == nullptr ? 0 : stored->file().layers().base());
  const InodeId after(next == nullptr ? 0 : next->file().layers().base());
  if (before == after) return OkStatus();
  if (MetaBugIs(MetaBug::kCloneIsNoUser) && next != nullptr && next->forgotten_generation() > 0)
    return OkStatus();
  const LayerUser user{LayerUser::Kind::kFile, NumberOfFile(next == nullptr ? *stored : *next)};
  RETURN_IF_ERROR(AddLayerUser(after, user, txn));
  return RemoveLayerUser(before, user, txn);
}

}  // namespace cairn
