#include "metaserver/machine/layers/moved_layers.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <tuple>
#include <vector>

#include "common/cluster_version.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/layer_links.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/pools.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

using FoundLayer = v1::RestoreCommand::MovedLayers::Layer;

Status AddMissingGroups(const v1::Pool& pool, uint32_t generation, MetadataTransaction& txn) {
  const GroupRange groups = GroupsOf(pool, generation);
  for (uint32_t id = groups.first; id - groups.first < groups.count; ++id) {
    ASSIGN_OR_RETURN(const auto known, txn.Get(schema::GroupKey(PgId(id))));
    if (known) continue;
    v1::PlacementGroup group;
    group.set_id(id);
    group.set_pool(pool.id());
    group.set_holds_parts(pool.has_code());
    group.set_changed_at(txn.state().map_version());
    txn.Put(schema::GroupKey(PgId(id)), group);
    txn.mutable_state().set_next_group(std::max(txn.state().next_group(), id + 1));
  }
  return OkStatus();
}

// A layer also lists the chunks that lie below it. Those that are still above it are left out.
Status RequireChunksBelow(const ReadView& view, v1::LayerRecord& layer) {
  for (InodeId id(layer.below()); id != InodeId();) {
    ASSIGN_OR_RETURN(v1::LayerRecord below, LoadLayer(view, id));
    const uint64_t chunk_size = layer.layout().chunk_size();
    if (layer.has_below_length()) {
      CutRuns(*below.mutable_required(), (layer.below_length() + chunk_size - 1) / chunk_size);
    }
    AddRuns(*layer.mutable_required(), below.required());
    id = InodeId(IsSpentLayer(below) ? below.below() : 0);
  }
  return OkStatus();
}

// The cursors may have gone on since the backup, so the chunks that are there count.
Status DissolveMove(InodeId id, v1::LayerRecord& layer, MetadataTransaction& txn) {
  for (const uint64_t number : layer.sources()) {
    ASSIGN_OR_RETURN(auto source, FindLayer(txn, InodeId(number)));
    if (!source) continue;
    if (source->has_end_chunk()) CutRuns(*source->mutable_runs(), source->end_chunk());
    source->clear_end_chunk();
    source->clear_held();
    source->clear_moves_to();
    source->clear_folded_chunks();
    source->clear_released_chunks();
    if (source->layout().pool() != layer.layout().pool()) {
      SetWish(InodeId(number), *source, PlaceOf(layer.layout()), 0, txn);
    }
    StoreLayer(InodeId(number), *source, txn);
  }
  layer.set_state(v1::LayerRecord::FROZEN);
  *layer.mutable_required() = layer.held();
  layer.clear_held();
  layer.clear_sources();
  layer.clear_end_chunk();
  MarkLayer(id, txn);
  return RequireChunksBelow(txn, layer);
}

Status KeepChunks(const FoundLayer& found, v1::LayerRecord& layer, MetadataTransaction& txn) {
  const InodeId id(found.id());
  if (layer.state() == v1::LayerRecord::TOP || CountMoves(id) == 0) return OkStatus();
  if (layer.state() == v1::LayerRecord::MOVING) RETURN_IF_ERROR(DissolveMove(id, layer, txn));
  *layer.mutable_runs() = found.runs();
  layer.set_generation(std::max(layer.generation(), found.generation()));
  layer.set_stored_bytes(found.stored_bytes());
  StoreLayer(id, layer, txn);
  return OkStatus();
}

// Otherwise the data would move back to where the backup has it, and might not fit there.
Status KeepFilesInPool(InodeId layer, uint32_t pool, MetadataTransaction& txn) {
  for (std::deque<InodeId> open{layer}; !open.empty(); open.pop_front()) {
    ASSIGN_OR_RETURN(const auto users, FindLayerUsers(txn, open.front(), SIZE_MAX));
    for (const LayerUser& user : users) {
      if (user.kind == LayerUser::Kind::kLayer) open.push_back(user.id);
      if (user.kind != LayerUser::Kind::kFile) continue;
      ASSIGN_OR_RETURN(v1::InodeRecord file, LoadRegularFile(txn, user.id));
      const v1::PoolPlace writes = WritePlaceOf(file.file());
      if (writes.pool() == pool) continue;
      v1::FilePlacement& placement = *file.mutable_file()->mutable_placement();
      if (placement.later_pool() == 0) placement.set_after_seconds(kDefaultIdleSeconds);
      *placement.mutable_writes() = writes;
      placement.set_later_pool(pool);
      RETURN_IF_ERROR(ChangeFileLayers(file, file.file().layers(), txn));
    }
  }
  return OkStatus();
}

Status InsertBelowLayer(InodeId upper_id, v1::LayerRecord& upper, InodeId id,
                        v1::LayerRecord& layer, MetadataTransaction& txn) {
  const InodeId below(upper.below());
  layer.set_inode(upper.inode());
  layer.set_shown_bytes(upper.shown_bytes());
  layer.set_generation(std::max(layer.generation(), upper.generation()));
  layer.set_below(below.value);
  if (upper.has_below_length()) layer.set_below_length(upper.below_length());
  RETURN_IF_ERROR(RequireChunksBelow(txn, layer));
  upper.set_below(id.value);
  upper.clear_below_length();
  StoreLayer(upper_id, upper, txn);
  StoreLayer(id, layer, txn);
  RETURN_IF_ERROR(AddLayerUser(id, {LayerUser::Kind::kLayer, upper_id}, txn));
  RETURN_IF_ERROR(AddLayerUser(below, {LayerUser::Kind::kLayer, id}, txn));
  return RemoveLayerUser(below, {LayerUser::Kind::kLayer, upper_id}, txn);
}

Status InsertBelowTop(v1::InodeRecord& file, InodeId top, InodeId id, v1::LayerRecord& layer,
                      MetadataTransaction& txn) {
  const v1::FileLayers& before = file.file().layers();
  layer.set_inode(file.attributes().inode());
  layer.set_shown_bytes(AllocatedBytes(file.file(), file.attributes().size()));
  layer.set_generation(std::max(layer.generation(), file.file().generation()));
  layer.set_below(before.base());
  if (before.has_base_length()) layer.set_below_length(before.base_length());
  RETURN_IF_ERROR(RequireChunksBelow(txn, layer));
  StoreLayer(id, layer, txn);
  RETURN_IF_ERROR(AddLayerUser(InodeId(layer.below()), {LayerUser::Kind::kLayer, id}, txn));
  v1::FileLayers layers;
  layers.set_top(top.value);
  layers.set_base(id.value);
  layers.set_base_length(file.attributes().size());  // The file may have grown since.
  return ChangeFileLayers(file, layers, txn);
}

Status InsertBelow(InodeId upper_id, const FoundLayer& found, MetadataTransaction& txn) {
  const InodeId id(found.id());
  ASSIGN_OR_RETURN(const auto pool,
                   LoadRow<v1::Pool>(txn, schema::PoolKey(PoolId(found.place().pool()))));
  if (!pool)
    return Status::Error(ErrorCode::kNotFound, "no disk has saved the pool of layer {}", id);
  v1::LayerRecord layer;
  *layer.mutable_runs() = found.runs();
  *layer.mutable_required() = found.runs();
  layer.set_generation(found.generation());
  layer.set_stored_bytes(found.stored_bytes());
  if (pool->has_code()) *layer.mutable_code() = pool->code();
  MarkLayer(id, txn);
  ASSIGN_OR_RETURN(std::optional<v1::LayerRecord> upper, FindLayer(txn, upper_id));
  if (upper && upper->state() != v1::LayerRecord::TOP) {
    *layer.mutable_layout() = LayoutIn(found.place(), upper->layout());
    return InsertBelowLayer(upper_id, *upper, id, layer, txn);
  }
  ASSIGN_OR_RETURN(v1::InodeRecord file,
                   LoadRegularFile(txn, upper ? InodeId(upper->inode()) : upper_id));
  *layer.mutable_layout() = LayoutIn(found.place(), file.file().layout());
  return InsertBelowTop(file, upper_id, id, layer, txn);
}

}  // namespace

Status AdoptPool(const v1::Pool& saved, MetadataTransaction& txn) {
  const std::string key = schema::PoolKey(PoolId(saved.id()));
  ASSIGN_OR_RETURN(const auto known, LoadRow<v1::Pool>(txn, key));
  const auto age = [](const v1::Pool& pool) {
    return std::tuple(pool.generation(), pool.group_count());
  };
  if (known && age(*known) >= age(saved)) return OkStatus();
  v1::Pool pool = known.value_or(saved);
  pool.set_generation(saved.generation());
  pool.set_first_group(saved.first_group());
  pool.set_group_count(saved.group_count());
  *pool.mutable_earlier() = saved.earlier();
  pool.clear_is_removed();
  txn.Put(key, pool);
  txn.mutable_state().set_map_version(txn.state().map_version() + 1);
  for (const v1::PoolGeneration& earlier : pool.earlier()) {
    RETURN_IF_ERROR(AddMissingGroups(pool, earlier.generation(), txn));
  }
  return AddMissingGroups(pool, pool.generation(), txn);
}

Status AdoptMovedLayers(const v1::RestoreCommand::MovedLayers& moved, MetadataTransaction& txn) {
  v1::StateRecord& state = txn.mutable_state();
  if (!state.has_books()) {
    return {ErrorCode::kNotSupported,
            "files have moved to other pools since, and this backup is too old to follow them"};
  }
  state.set_cluster_version(std::max(state.cluster_version(), kMovesClusterVersion));
  if (state.books().era() == 0) state.mutable_books()->set_era(kRestoreEraStep);
  if (MetaBugIs(MetaBug::kRestoreIgnoresMove)) return OkStatus();
  InodeId upper;
  for (const FoundLayer& found : moved.layers()) {
    ASSIGN_OR_RETURN(std::optional<v1::LayerRecord> known, FindLayer(txn, InodeId(found.id())));
    if (known) {
      RETURN_IF_ERROR(KeepChunks(found, *known, txn));
    } else if (upper != InodeId()) {
      RETURN_IF_ERROR(InsertBelow(upper, found, txn));
    }
    upper = InodeId(found.id());
  }
  ASSIGN_OR_RETURN(const v1::LayerRecord newest, LoadLayer(txn, upper));
  return KeepFilesInPool(upper, newest.layout().pool(), txn);
}

}  // namespace cairn
