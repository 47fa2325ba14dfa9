#include "metaserver/machine/layers/move_steps.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/runs.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

// A move that was redirected so often has to end first.
constexpr int kMaxSourcesToRedirect = 100;

Result<v1::Pool> LoadDestinationPool(const ReadView& view, uint32_t id) {
  ASSIGN_OR_RETURN(auto pool, LoadRow<v1::Pool>(view, schema::PoolKey(PoolId(id))));
  if (!pool) return Fail(ErrorCode::kNotFound, "there is no pool {}", id);
  return *std::move(pool);
}

// The limit of the only user becomes a cut, so that the move drops what lies beyond it.
Status TakeLimitOfUser(InodeId id, v1::LayerRecord& layer, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(SoleUser sole, FindSoleUser(txn, id, layer));
  const std::optional<uint64_t> limit = LimitOfUser(sole);
  if (!limit) return OkStatus();
  layer.set_shown_bytes(ShownBytesWithin(layer, limit));
  if (sole.layer) {
    TurnLimitIntoCut(*limit, sole.layer->generation(), layer);
    sole.layer->clear_below_length();
    StoreLayer(sole.user.id, *sole.layer, txn);
    return OkStatus();
  }
  TurnLimitIntoCut(*limit, sole.file->file().generation(), layer);
  v1::FileLayers layers = sole.file->file().layers();
  layers.clear_base_length();
  return ChangeFileLayers(*sole.file, layers, txn);
}

// A limit between the sources would also hide blocks of the new layer, which lies below them all.
void MoveLimitsBelow(std::vector<v1::LayerRecord>& sources, v1::LayerRecord& layer) {
  if (MetaBugIs(MetaBug::kMoveKeepsLimits)) return;
  for (size_t i = 0; i < sources.size(); ++i) {
    if (!sources[i].has_below_length()) continue;
    if (i + 1 < sources.size()) {
      TurnLimitIntoCut(sources[i].below_length(), sources[i].generation(), sources[i + 1]);
    } else {
      layer.set_below_length(sources[i].below_length());
    }
    sources[i].clear_below_length();
  }
}

Result<v1::LayerRecord> MakeMovingLayer(const ReadView& view, const v1::LayerRecord& highest,
                                        v1::PoolPlace place) {
  ASSIGN_OR_RETURN(const v1::Pool pool, LoadDestinationPool(view, place.pool()));
  if (place.generation() == 0) place.set_generation(pool.generation());
  v1::LayerRecord layer;
  layer.set_state(v1::LayerRecord::MOVING);
  layer.set_end_chunk(0);
  layer.set_inode(highest.inode());
  *layer.mutable_layout() = LayoutIn(place, highest.layout());
  *layer.mutable_required() = highest.required();
  layer.set_shown_bytes(highest.shown_bytes());
  if (pool.has_code()) *layer.mutable_code() = pool.code();
  return layer;
}

// A replicated source may still be pruned in this era, unless its wish has ended that already.
void AddSource(InodeId id, v1::LayerRecord& source, v1::LayerRecord& layer,
               MetadataTransaction& txn) {
  if (!source.has_code() && !HasDueWish(source)) AwaitTokens(source, txn);
  layer.add_sources(id.value);
  AddRuns(*layer.mutable_runs(), source.runs());
  layer.set_generation(std::max(layer.generation(), source.generation()));
  layer.set_after_era(std::max(layer.after_era(), source.after_era()));
  layer.set_after_fence(std::max(layer.after_fence(), source.after_fence()));
  if (source.compares_replicas()) layer.set_compares_replicas(true);
  ClearWish(id, source, txn);
}

// An unfinished layer keeps the chunks before its cursor, and becomes a source like the others.
Status TakeOverMoves(const MoveChoice& move, MetadataTransaction& txn) {
  for (const InodeId id : move.sources) {
    ASSIGN_OR_RETURN(v1::LayerRecord layer, LoadLayer(txn, id));
    if (layer.state() != v1::LayerRecord::MOVING) continue;
    layer.set_state(v1::LayerRecord::FROZEN);
    layer.clear_sources();
    AwaitTokens(layer, txn);
    StoreLayer(id, layer, txn);
  }
  return BeginMove(move, txn);
}

Status RedirectMove(InodeId id, v1::LayerRecord& layer, const v1::PoolPlace& place,
                    MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(const v1::Pool pool, LoadDestinationPool(txn, place.pool()));
  const uint32_t generation = place.generation() != 0 ? place.generation() : pool.generation();
  if (layer.layout().pool() == pool.id() && layer.layout().generation() == generation) {
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto highest, FindLayer(txn, InodeId(layer.sources(0))));
  if (!highest || highest->users() == 0) return OkStatus();
  if (layer.sources_size() >= kMaxSourcesToRedirect || CountMoves(id) >= kMaxMovesOfLayer) {
    SetWish(id, layer, place, 0, txn);
    StoreLayer(id, layer, txn);
    return OkStatus();
  }
  MoveChoice move{{layer.sources().begin(), layer.sources().end()}, place};
  move.sources.push_back(id);
  return TakeOverMoves(move, txn);
}

Status MakeWishDue(InodeId id, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(v1::LayerRecord layer, LoadLayer(txn, id));
  if (layer.due_ms() == 0) return OkStatus();
  SetWish(id, layer, v1::PoolPlace(layer.wanted()), 0, txn);
  StoreLayer(id, layer, txn);
  return OkStatus();
}

// The appends of a dead writer are recovered from the top layer (rule L5).
Result<bool> MayFreezeForMove(const v1::Command& command, InodeId file, const ReadView& view) {
  ASSIGN_OR_RETURN(const auto writers, LoadRow<v1::ExtendRecord>(view, schema::ExtendKey(file)));
  if (writers && writers->recovering_session() != 0) return false;
  ASSIGN_OR_RETURN(const bool has_writer, HasWriter(view, file));
  return !has_writer || std::ranges::count(command.recalled(), file.value) > 0;
}

}  // namespace

Status PlaceFile(InodeId id, const v1::FilePlacement& placement, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(auto file, FindInodeRow(txn, id));
  if (!file || !IsRegularFile(*file) || file->is_released()) {
    return Status::Error(ErrorCode::kStaleHandle, "inode {} no longer exists", id);
  }
  ASSIGN_OR_RETURN(const v1::Pool pool, LoadDestinationPool(txn, placement.writes().pool()));
  if (pool.has_code() || placement.writes().generation() > pool.generation()) {
    return Status::Error(ErrorCode::kInvalidArgument, "pool {} takes no writes", pool.id());
  }
  v1::FileMap& map = *file->mutable_file();
  *map.mutable_placement() = placement;
  const InodeId top = TopLayerOf(id, map);
  ASSIGN_OR_RETURN(*map.mutable_layout(), FollowPlacement(txn, *file));
  SetFileTimer(*file, 0, txn);
  FollowFileTimer(nullptr, &*file, top, txn);
  if (file->move_due_ms() != 0) SetFileTimer(*file, kMoveAtOnce, txn);
  txn.StoreName(*file);
  if (map.layers().base() != 0) MarkLayer(InodeId(map.layers().base()), txn);
  return OkStatus();
}

// The layer may have been folded or moved since the step was planned.
Status PlaceLayer(InodeId id, const v1::PoolPlace& place, MetadataTransaction& txn) {
  for (int depth = 0; depth < kMaxSpentLayersPassed; ++depth) {
    ASSIGN_OR_RETURN(std::optional<v1::LayerRecord> layer, FindLayer(txn, id));
    if (!layer || layer->state() == v1::LayerRecord::TOP) break;
    if (IsSpentLayer(*layer) || layer->moves_to() != 0) {
      id = InodeId(layer->below());
      continue;
    }
    const bool stays = place.pool() == 0 || LiesIn(layer->layout(), place);
    ClearWish(id, *layer, txn);
    if (layer->state() == v1::LayerRecord::MOVING && place.pool() != 0) {
      StoreLayer(id, *layer, txn);
      return RedirectMove(id, *layer, place, txn);
    }
    if (!stays) {
      RETURN_IF_ERROR(LoadDestinationPool(txn, place.pool()));
      SetWish(id, *layer, place, 0, txn);
      layer->set_compares_replicas(true);
    }
    StoreLayer(id, *layer, txn);
    MarkLayer(id, txn);
    return OkStatus();
  }
  return Status::Error(ErrorCode::kStaleHandle, "layer {} no longer exists", id);
}

Status MergeLayers(InodeId highest, InodeId lowest, const v1::PoolPlace& place,
                   MetadataTransaction& txn) {
  RETURN_IF_ERROR(LoadDestinationPool(txn, place.pool()));
  ASSIGN_OR_RETURN(const MoveChoice move, ChooseForcedMerge(txn, highest, lowest, place));
  return TakeOverMoves(move, txn);
}

Status FireFileTimer(const v1::Command& command, const v1::LayerCommand::Step& step,
                     MetadataTransaction& txn) {
  const InodeId id(step.id());
  ASSIGN_OR_RETURN(auto file, FindInodeRow(txn, id));
  if (!file || file->move_due_ms() != step.cursor()) {
    txn.Erase(schema::MoveTimerKey(step.cursor(), false, id));
    return OkStatus();
  }
  if (step.kind() == v1::LayerCommand::POSTPONE_FILE) {
    SetFileTimer(*file, IdleTimeOf(*file), txn);
    txn.StoreName(*file);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const bool may_freeze, MayFreezeForMove(command, id, txn));
  if (!may_freeze) return Status::Error(ErrorCode::kBusy, "inode {} is being written", id);
  const InodeId top = TopLayerOf(id, file->file());
  RETURN_IF_ERROR(FreezeTopLayer(*file, txn));
  if (top == InodeId()) return OkStatus();
  NoteMove(txn);
  MarkLayer(top, txn);
  return MakeWishDue(top, txn);
}

Status FireLayerTimer(const v1::LayerCommand::Step& step, MetadataTransaction& txn) {
  const InodeId id(step.id());
  txn.Erase(schema::MoveTimerKey(step.cursor(), true, id));
  ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> layer, FindLayer(txn, id));
  return layer && layer->due_ms() == step.cursor() ? MakeWishDue(id, txn) : OkStatus();
}

Status BeginMove(const MoveChoice& move, MetadataTransaction& txn) {
  std::vector<v1::LayerRecord> sources;
  for (const InodeId source : move.sources) {
    ASSIGN_OR_RETURN(sources.emplace_back(), LoadLayer(txn, source));
  }
  const InodeId lowest = move.sources.back();
  const InodeId id = LayerAfterMoves(lowest, CountMoves(lowest) + 1);
  ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> taken, FindLayer(txn, id));
  if (taken) return Status::Error(ErrorCode::kBusy, "layer {} exists already", id);
  RETURN_IF_ERROR(TakeLimitOfUser(move.sources.front(), sources.front(), txn));
  ASSIGN_OR_RETURN(v1::LayerRecord layer, MakeMovingLayer(txn, sources.front(), move.place));
  MoveLimitsBelow(sources, layer);
  const InodeId below(sources.back().below());
  layer.set_below(below.value);
  sources.back().set_below(id.value);
  for (size_t i = 0; i < sources.size(); ++i) {
    AddSource(move.sources[i], sources[i], layer, txn);
    sources[i].set_moves_to(id.value);
    StoreLayer(move.sources[i], sources[i], txn);
  }
  StoreLayer(id, layer, txn);
  MarkLayer(id, txn);
  RETURN_IF_ERROR(AddLayerUser(id, {LayerUser::Kind::kLayer, lowest}, txn));
  RETURN_IF_ERROR(AddLayerUser(below, {LayerUser::Kind::kLayer, id}, txn));
  return RemoveLayerUser(below, {LayerUser::Kind::kLayer, lowest}, txn);
}

// A deposed leader's orders may still be running. The next era stops them, before a source loses a
// chunk or the new layer changes.
Status AdvanceMove(const v1::LayerCommand::Step& step, v1::LayerRecord& layer,
                   MetadataTransaction& txn) {
  const InodeId id(step.id());
  const bool ends = step.kind() == v1::LayerCommand::END_MOVE;
  if (!ends && step.cursor() <= layer.end_chunk()) {
    return {ErrorCode::kBusy, "the move has already passed this cursor"};
  }
  for (const uint64_t number : layer.sources()) {
    ASSIGN_OR_RETURN(v1::LayerRecord source, LoadLayer(txn, InodeId(number)));
    if (ends) {
      source.set_state(v1::LayerRecord::FOLDED);
      source.clear_required();
      source.clear_held();
    } else {
      source.set_folded_chunks(std::max(source.folded_chunks(), step.cursor()));
    }
    if (!MetaBugIs(MetaBug::kMoveRemovesEarly)) AwaitTokens(source, txn);
    StoreLayer(InodeId(number), source, txn);
    MarkLayer(InodeId(number), txn);
  }
  NoteMove(txn);
  AddRuns(*layer.mutable_held(), step.runs());
  layer.set_stored_bytes(layer.stored_bytes() + step.size_bytes());
  layer.set_end_chunk(step.cursor());
  if (ends) {
    layer.set_state(v1::LayerRecord::FROZEN);
    *layer.mutable_runs() = layer.held();
    layer.clear_held();
    layer.clear_sources();
    layer.clear_end_chunk();
    layer.clear_compares_replicas();
    AwaitTokens(layer, txn);
    if (layer.below() != 0) MarkLayer(InodeId(layer.below()), txn);
  }
  StoreLayer(id, layer, txn);
  return OkStatus();
}

Result<v1::MoveOrder> DescribeMove(const ReadView& view, InodeId id, const v1::LayerRecord& layer) {
  v1::MoveOrder order;
  order.set_layer(id.value);
  *order.mutable_layout() = layer.layout();
  order.set_generation(layer.generation());
  order.set_is_lowest(layer.below() == 0);
  order.set_compares_replicas(layer.compares_replicas());
  for (const uint64_t number : layer.sources()) {
    ASSIGN_OR_RETURN(const v1::LayerRecord row, LoadLayer(view, InodeId(number)));
    v1::BaseLayer& source = *order.add_sources();
    source.set_id(number);
    source.set_generation(row.generation());
    *source.mutable_cuts() = row.cuts();
    source.set_first_chunk(row.folded_chunks());
    if (row.has_end_chunk()) source.set_end_chunk(row.end_chunk());
    *source.mutable_place() = PlaceOf(row.layout());
  }
  return order;
}

}  // namespace cairn
