#include "metaserver/api/backup/moved_layer_search.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "metaserver/leader/reclaim/chunk_need.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "namespace/rows/rows.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr int kFamiliesPerCommand = 200;
constexpr ChunkId kBeforeMovedChunks{InodeId((uint64_t{1} << kLiveInodeBits) - 1), UINT32_MAX};

// Returns the pool that has the group, and sets the place.
const v1::Pool* FindPlaceOfGroup(const std::map<PoolId, v1::Pool>& pools, uint32_t group,
                                 v1::PoolPlace& place) {
  for (const auto& [id, pool] : pools) {
    for (uint32_t generation = pool.generation(); generation > 0; --generation) {
      const GroupRange groups = GroupsOf(pool, generation);
      if (group - groups.first >= groups.count) continue;
      place.set_pool(id.value);
      place.set_generation(generation);
      return &pool;
    }
  }
  return nullptr;
}

// Returns the newest layer of this origin, up to `id`, in which the rows look for chunks, or 0.
// A source is left to the new layer of its move, if that has the same origin.
Result<InodeId> FindNewestKnown(const ReadView& view, InodeId id) {
  for (uint32_t count = CountMoves(id) + 1; count-- > 0;) {
    const InodeId older = LayerAfterMoves(id, count);
    ASSIGN_OR_RETURN(const auto layer, FindLayer(view, older));
    if (!layer) continue;
    const bool has_successor = OriginOf(InodeId(layer->moves_to())) == OriginOf(id);
    return IsSpentLayer(*layer) || has_successor ? InodeId() : older;
  }
  ASSIGN_OR_RETURN(const auto file, FindInodeRow(view, OriginOf(id)));
  const bool is_top =
      file && IsRegularFile(*file) && TopLayerOf(OriginOf(id), file->file()) == OriginOf(id);
  return is_top ? OriginOf(id) : InodeId();
}

}  // namespace

// A move keeps the generation. Only a truncation, or a write after a freeze, raises it.
Result<bool> HasChangedSinceBackup(const ReadView& view,
                                   const v1::RestoreCommand::MovedLayers& moved) {
  const InodeId origin(moved.layers(0).id());
  ASSIGN_OR_RETURN(const auto layer, FindLayer(view, origin));
  if (layer && layer->state() != v1::LayerRecord::TOP) return false;
  ASSIGN_OR_RETURN(const auto file, FindInodeRow(view, layer ? InodeId(layer->inode()) : origin));
  return file && std::ranges::any_of(moved.layers(), [&](const auto& found) {
           return found.generation() > file->file().generation();
         });
}

MovedLayerSearch::MovedLayerSearch(ChunkInspector& inspector,
                                   std::map<ServerId, v1::ServerRecord> disks,
                                   std::map<PoolId, v1::Pool> pools)
    : inspector_(inspector),
      disks_(std::move(disks)),
      pools_(std::move(pools)),
      inventory_(std::make_unique<DiskInventory>(inspector_, disks_, kBeforeMovedChunks)) {}

Status MovedLayerSearch::Step(const ReadView& view) {
  ASSIGN_OR_RETURN(const ChunkCopies copies, inventory_->FetchNext());
  const InodeId id(copies.empty() ? 0 : copies.begin()->second.inode());
  if (lists_origins_) {
    if (origins_.contains(id)) Note(NewestCopy(copies));
    if (copies.empty() || id > *origins_.rbegin()) inventory_ = nullptr;
    return OkStatus();
  }
  if (copies.empty()) return FindOrigins(view);
  const auto age = [](const v1::Pool& pool) {
    return std::tuple(pool.generation(), pool.group_count());
  };
  if (found_.empty()) {
    for (const v1::Pool& saved : inventory_->pools()) {
      v1::Pool& known = pools_[PoolId(saved.id())];
      if (age(known) < age(saved)) known = saved;
    }
  }
  Note(NewestCopy(copies));
  return OkStatus();
}

void MovedLayerSearch::Note(const v1::StoredChunk& copy) {
  Found& found = found_[InodeId(copy.inode())];
  found.layer.set_id(copy.inode());
  const v1::Pool* pool = FindPlaceOfGroup(pools_, copy.group(), *found.layer.mutable_place());
  if (pool == nullptr) return;
  const CodeGeometry code = GeometryOf(pool->code());
  const uint32_t index = code.is_coded() ? code.ChunkOfStored(copy.index()) : copy.index();
  if (found.chunks == 0 || index != found.last_chunk) {
    ++found.chunks;
    found.last_chunk = index;
    found.parts_of_last = 0;
  }
  if (++found.parts_of_last >= code.data_parts)
    AddRun(*found.layer.mutable_runs(), index, uint64_t{index} + 1);
  if (found.parts_of_last <= std::max(code.data_parts, 1U)) {
    found.layer.set_stored_bytes(found.layer.stored_bytes() + copy.bytes());
  }
  found.layer.set_generation(std::max(found.layer.generation(), copy.summary().generation()));
}

// A known coded layer above another may have been merged into that, and removed in part.
Status MovedLayerSearch::FindOrigins(const ReadView& view) {
  for (const auto& [id, found] : found_) {
    ASSIGN_OR_RETURN(const InodeId known, FindNewestKnown(view, id));
    if (known == InodeId() || found.chunks == 0) continue;
    ASSIGN_OR_RETURN(const auto layer, FindLayer(view, known));
    const bool is_moving = layer && layer->state() == v1::LayerRecord::MOVING;
    const bool has_rests =
        layer && layer->below() != 0 && CountChunks(found.layer.runs()) < found.chunks;
    if (known == id && !is_moving && !has_rests) continue;
    std::set<InodeId>& family = families_[known];
    family.insert({known, id});
    for (int i = 0; is_moving && i < layer->sources_size(); ++i) {
      const InodeId source(layer->sources(i));
      if (OriginOf(source) == OriginOf(id)) family.insert(source);
    }
    if (CountMoves(*family.begin()) == 0) origins_.insert(*family.begin());
  }
  lists_origins_ = true;
  inventory_ = origins_.empty() ? nullptr : std::make_unique<DiskInventory>(inspector_, disks_);
  return OkStatus();
}

// The oldest layer that still has a chunk keeps it, because a newer one may have only a part of it.
// What a committed cursor has passed belongs to the newer one.
Result<v1::RestoreCommand::MovedLayers> MovedLayerSearch::PlanFamily(
    const ReadView& view, InodeId newest_known, const std::set<InodeId>& members) const {
  v1::RestoreCommand::MovedLayers moved;
  ChunkRuns taken;
  for (const InodeId id : members) {
    auto& layer = *moved.add_layers();
    if (const auto found = found_.find(id); found != found_.end()) layer = found->second.layer;
    layer.set_id(id.value);
    ASSIGN_OR_RETURN(auto row, FindLayer(view, id));
    if (row && id >= newest_known && row->moves_to() == 0) row.reset();
    if (row) *layer.mutable_runs() = RunsFrom(layer.runs(), row->folded_chunks());
    if (row && row->has_end_chunk()) CutRuns(*layer.mutable_runs(), row->end_chunk());
    *layer.mutable_runs() = RunsWithout(layer.runs(), taken);
    AddRuns(taken, layer.runs());
  }
  return moved;
}

Result<std::vector<v1::RestoreCommand>> MovedLayerSearch::Plan(const ReadView& view) const {
  std::vector<v1::RestoreCommand> commands;
  if (families_.empty()) return commands;
  v1::RestoreCommand::Reconcile& first = *commands.emplace_back().mutable_reconcile();
  for (const auto& [id, pool] : pools_) *first.add_pools() = pool;
  for (const auto& [known, members] : families_) {
    if (commands.back().reconcile().moved_size() == kFamiliesPerCommand) commands.emplace_back();
    ASSIGN_OR_RETURN(*commands.back().mutable_reconcile()->add_moved(),
                     PlanFamily(view, known, members));
  }
  return commands;
}

}  // namespace cairn
