#include "metaserver/machine/layers/layer_steps.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/layer_links.h"
#include "metaserver/machine/layers/move_steps.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/runs.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

using LayerStep = v1::LayerCommand::Step;
using StepKind = v1::LayerCommand;

// Cuts that were pending when the layer was frozen are trimmed first, in a fold of their own. Only
// replicas change in place, and only layers of the same groups are folded together.
void PlanFold(const SoleUser& sole, LayerPlan& plan) {
  const v1::Layout& layout = plan.layer.layout();
  if (plan.layer.has_code() || (!sole.layer && !sole.file)) return;
  if (!plan.layer.cuts().empty()) return plan.step.set_kind(StepKind::BEGIN_FOLD);
  if (sole.layer) {
    if (!IsSettledLayer(*sole.layer) || !IsSamePlace(sole.layer->layout(), layout)) return;
    plan.step.set_kind(StepKind::BEGIN_FOLD);
    plan.upper = sole.user.id;
    plan.upper_layer = *sole.layer;
    plan.after_era = std::max(plan.after_era, sole.layer->after_era());
    plan.after_fence = std::max(plan.after_fence, sole.layer->after_fence());
    return;
  }
  const v1::FileMap& file = sole.file->file();
  if (file.layers().top() != 0) {
    if (!IsSamePlace(file.layout(), layout)) return;
    plan.step.set_kind(StepKind::FREEZE);
    plan.step.set_id(sole.user.id.value);
  } else if (file.layers().has_base_length()) {
    plan.step.set_kind(StepKind::BEGIN_FOLD);
  } else if (IsSamePlace(WritePlaceOf(file), layout) || MetaBugIs(MetaBug::kThawsInAnyPool)) {
    plan.step.set_kind(StepKind::THAW);
  }
}

// The sources of a move lose their chunks from the lowest up. So a restore never finds the blocks
// of a lower source without those that hide them (rule E10).
Status PlanRemovalOfChunks(const ReadView& view, StepKind::Kind kind, LayerPlan& plan) {
  if (plan.layer.moves_to() != 0) {
    ASSIGN_OR_RETURN(const v1::LayerRecord below, LoadLayer(view, InodeId(plan.layer.below())));
    const bool has_moved_chunks =
        below.state() == v1::LayerRecord::FOLDED || below.released_chunks() < below.folded_chunks();
    if (below.moves_to() == plan.layer.moves_to() && has_moved_chunks) return OkStatus();
  }
  plan.step.set_kind(kind);
  return OkStatus();
}

Status PlanForFrozenLayer(const ReadView& view, InodeId id, LayerPlan& plan) {
  if (plan.layer.released_chunks() < plan.layer.folded_chunks()) {
    return PlanRemovalOfChunks(view, StepKind::RELEASE, plan);
  }
  ASSIGN_OR_RETURN(const bool is_copied, IsBeingCopiedDown(view, id, plan.layer));
  if (is_copied || plan.layer.moves_to() != 0) return OkStatus();
  ASSIGN_OR_RETURN(const SoleUser sole, FindSoleUser(view, id, plan.layer));
  ASSIGN_OR_RETURN(plan.move, ChooseMove(view, id, plan.layer, sole));
  plan.move.sources.empty() ? PlanFold(sole, plan) : plan.step.set_kind(StepKind::BEGIN_MOVE);
  return OkStatus();
}

// The steps of a move carry its cursor as their version. It ends when nobody shows its sources.
Status PlanForMovingLayer(const ReadView& view, LayerPlan& plan) {
  if (plan.layer.sources().empty()) return {ErrorCode::kCorruption, "a move has no source"};
  ASSIGN_OR_RETURN(const auto highest, FindLayer(view, InodeId(plan.layer.sources(0))));
  if (!highest || highest->users() == 0) return OkStatus();
  plan.step.set_kind(StepKind::END_MOVE);
  plan.step.set_version(plan.layer.end_chunk());
  return OkStatus();
}

Status PlanForUsedLayer(const ReadView& view, InodeId id, LayerPlan& plan) {
  switch (plan.layer.state()) {
    case v1::LayerRecord::FROZEN:
      return PlanForFrozenLayer(view, id, plan);
    case v1::LayerRecord::FOLDING: {
      plan.step.set_kind(StepKind::END_FOLD);
      plan.upper = InodeId(plan.layer.folds_from());
      if (plan.upper == InodeId()) return OkStatus();
      ASSIGN_OR_RETURN(plan.upper_layer, LoadLayer(view, plan.upper));
      return OkStatus();
    }
    case v1::LayerRecord::FOLDED:
      return PlanRemovalOfChunks(view, StepKind::EMPTY, plan);
    case v1::LayerRecord::MOVING:
      return PlanForMovingLayer(view, plan);
    default:
      break;
  }
  ASSIGN_OR_RETURN(const SoleUser sole, FindSoleUser(view, id, plan.layer));
  if (sole.layer || sole.file) plan.step.set_kind(StepKind::SPLICE);
  return OkStatus();
}

Status EraseLayer(InodeId id, const v1::LayerRecord& layer, MetadataTransaction& txn) {
  txn.Erase(schema::LayerKey(id));
  txn.Erase(schema::LayerMarkKey(id));
  if (layer.due_ms() != 0) txn.Erase(schema::MoveTimerKey(layer.due_ms(), true, id));
  return RemoveLayerUser(InodeId(layer.below()), {LayerUser::Kind::kLayer, id}, txn);
}

Status BeginFold(InodeId id, LayerPlan& plan, MetadataTransaction& txn) {
  v1::LayerRecord& layer = plan.layer;
  ASSIGN_OR_RETURN(const SoleUser sole, FindSoleUser(txn, id, layer));
  if (plan.upper != InodeId()) {
    v1::LayerRecord& upper = plan.upper_layer;
    if (upper.has_below_length()) TurnLimitIntoCut(upper.below_length(), upper.generation(), layer);
    upper.clear_below_length();
    StoreLayer(plan.upper, upper, txn);
    layer.set_generation(std::max(layer.generation(), upper.generation()));
    layer.set_folds_from(plan.upper.value);
    AddRuns(*layer.mutable_runs(), upper.runs());
  } else if (layer.cuts().empty() && sole.file) {
    v1::FileLayers layers = sole.file->file().layers();
    TurnLimitIntoCut(layers.base_length(), sole.file->file().generation(), layer);
    layers.clear_base_length();
    RETURN_IF_ERROR(ChangeFileLayers(*sole.file, layers, txn));
  }
  layer.set_state(v1::LayerRecord::FOLDING);
  StoreLayer(id, layer, txn);
  return OkStatus();
}

// The lower layer's row stays as it is, so that its fold goes on meanwhile.
Status AdvanceFold(uint64_t cursor, LayerPlan& plan, MetadataTransaction& txn) {
  v1::LayerRecord& upper = plan.upper_layer;
  if (plan.upper == InodeId() || cursor <= upper.folded_chunks()) {
    return {ErrorCode::kBusy, "the merge has already passed this cursor"};
  }
  upper.set_folded_chunks(cursor);
  AwaitTokens(upper, txn);
  StoreLayer(plan.upper, upper, txn);
  MarkLayer(plan.upper, txn);
  return OkStatus();
}

// A wish that is due has been ordered, and outlasts one that is not.
void PassWishDown(InodeId id, LayerPlan& plan, MetadataTransaction& txn) {
  v1::LayerRecord& upper = plan.upper_layer;
  if (upper.has_wanted() && !HasDueWish(plan.layer)) {
    SetWish(id, plan.layer, upper.wanted(), upper.due_ms(), txn);
    plan.layer.set_compares_replicas(upper.compares_replicas());
  }
  ClearWish(plan.upper, upper, txn);
}

// A deposed leader may still be folding. The next era stops that, before anything else happens
// here.
void EndFold(InodeId id, LayerPlan& plan, MetadataTransaction& txn) {
  v1::LayerRecord& layer = plan.layer;
  if (plan.upper != InodeId()) {
    *layer.mutable_required() = plan.upper_layer.required();
    layer.set_inode(plan.upper_layer.inode());
    layer.set_shown_bytes(plan.upper_layer.shown_bytes());
    layer.clear_stored_bytes();
    PassWishDown(id, plan, txn);
    plan.upper_layer.set_state(v1::LayerRecord::FOLDED);
    plan.upper_layer.clear_required();
    AwaitTokens(plan.upper_layer, txn);
    StoreLayer(plan.upper, plan.upper_layer, txn);
    MarkLayer(plan.upper, txn);
  }
  layer.set_state(v1::LayerRecord::FROZEN);
  layer.clear_cuts();
  layer.clear_folds_from();
  AwaitTokens(layer, txn);
  StoreLayer(id, layer, txn);
  if (layer.below() != 0) MarkLayer(InodeId(layer.below()), txn);
}

// An empty layer has no limit of its own, so its user keeps the one that it has.
Status SpliceLayer(InodeId id, const v1::LayerRecord& layer, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(SoleUser sole, FindSoleUser(txn, id, layer));
  if (sole.file) {
    v1::FileLayers layers = sole.file->file().layers();
    layers.set_base(layer.below());
    RETURN_IF_ERROR(ChangeFileLayers(*sole.file, layers, txn));
  } else if (sole.layer) {
    sole.layer->set_below(layer.below());
    StoreLayer(sole.user.id, *sole.layer, txn);
    RETURN_IF_ERROR(AddLayerUser(InodeId(layer.below()), sole.user, txn));
    RETURN_IF_ERROR(RemoveLayerUser(id, sole.user, txn));
  }
  return EraseLayer(id, layer, txn);
}

Status ThawLayer(InodeId id, const v1::LayerRecord& layer, MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(SoleUser sole, FindSoleUser(txn, id, layer));
  if (!sole.file) return Status::Error(ErrorCode::kCorruption, "no file uses layer {}", id);
  v1::FileMap& file = *sole.file->mutable_file();
  file.set_generation(std::max(file.generation(), layer.generation()));
  v1::FileLayers layers;
  layers.set_top(id.value);
  layers.set_base(layer.below());
  if (layer.has_below_length()) layers.set_base_length(layer.below_length());
  RETURN_IF_ERROR(ChangeFileLayers(*sole.file, layers, txn));
  RETURN_IF_ERROR(EraseLayer(id, layer, txn));
  if (id == sole.user.id) return OkStatus();
  v1::LayerRecord top;
  top.set_state(v1::LayerRecord::TOP);
  top.set_inode(sole.user.id.value);
  top.set_version(layer.version());
  StoreLayer(id, top, txn);
  return OkStatus();
}

// The source above may have waited for this.
Status EndRemovalOfChunks(InodeId id, StepKind::Kind kind, v1::LayerRecord& layer,
                          MetadataTransaction& txn) {
  if (layer.moves_to() != 0) {
    ASSIGN_OR_RETURN(const SoleUser sole, FindSoleUser(txn, id, layer));
    if (sole.layer && sole.layer->moves_to() == layer.moves_to()) MarkLayer(sole.user.id, txn);
  }
  if (kind == StepKind::RELEASE) {
    layer.set_released_chunks(layer.folded_chunks());
  } else {
    layer.set_state(v1::LayerRecord::EMPTY);
    layer.clear_runs();
    layer.clear_cuts();
    layer.clear_moves_to();
  }
  StoreLayer(id, layer, txn);
  return OkStatus();
}

// A new destination or a lost user marks only one layer, but also concerns those that it alone
// shows.
Status RestLayer(InodeId id, v1::LayerRecord layer, MetadataTransaction& txn) {
  txn.Erase(schema::LayerMarkKey(id));
  if (txn.state().cluster_version() < kMovesClusterVersion) return OkStatus();
  for (size_t depth = 0; depth < kMaxMoveSources; ++depth) {
    if (layer.users() != 1 || layer.below() == 0 || !IsSettledLayer(layer)) break;
    const InodeId below(layer.below());
    ASSIGN_OR_RETURN(LayerPlan lower, PlanLayerStep(txn, below));
    if (lower.step.kind() == StepKind::BEGIN_MOVE) MarkLayer(below, txn);
    if (lower.step.kind() != StepKind::REST) break;
    layer = std::move(lower.layer);
  }
  return OkStatus();
}

// The steps of this file return kBusy before they change anything.
Status RunStepOfLayer(const LayerStep& step, MetadataTransaction& txn) {
  const InodeId id(step.id());
  ASSIGN_OR_RETURN(LayerPlan plan, PlanLayerStep(txn, id));
  auto kind = step.kind();
  if (kind == StepKind::ADVANCE) kind = StepKind::END_FOLD;
  if (kind == StepKind::ADVANCE_MOVE) kind = StepKind::END_MOVE;
  if (plan.step.kind() != kind || plan.step.version() != step.version()) {
    return Status::Error(ErrorCode::kBusy, "layer {} has changed since the step was planned", id);
  }
  switch (step.kind()) {
    case StepKind::REMOVE:
      return EraseLayer(id, plan.layer, txn);
    case StepKind::BEGIN_FOLD:
      return BeginFold(id, plan, txn);
    case StepKind::END_FOLD:
      EndFold(id, plan, txn);
      return OkStatus();
    case StepKind::ADVANCE:
      return AdvanceFold(step.cursor(), plan, txn);
    case StepKind::RELEASE:
    case StepKind::EMPTY:
      return EndRemovalOfChunks(id, kind, plan.layer, txn);
    case StepKind::BEGIN_MOVE:
      return BeginMove(plan.move, txn);
    case StepKind::ADVANCE_MOVE:
    case StepKind::END_MOVE:
      return AdvanceMove(step, plan.layer, txn);
    case StepKind::SPLICE:
      return SpliceLayer(id, plan.layer, txn);
    case StepKind::THAW:
      return ThawLayer(id, plan.layer, txn);
    default:
      return RestLayer(id, std::move(plan.layer), txn);
  }
}

Status RunStepOfFile(const v1::Command& command, const LayerStep& step, MetadataTransaction& txn) {
  const InodeId id(step.id());
  ASSIGN_OR_RETURN(auto file, FindInodeRow(txn, id));
  if (!file || !IsRegularFile(*file) || file->is_released()) {
    return Status::Error(ErrorCode::kStaleHandle, "inode {} no longer exists", id);
  }
  if (step.kind() == StepKind::PREPARE_WRITE) {
    RETURN_IF_ERROR(PrepareWrite(*file, txn));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const bool has_writer, HasWriter(txn, id));
  if (has_writer && std::ranges::count(command.recalled(), id.value) == 0) {
    return Status::Error(ErrorCode::kBusy, "inode {} is being written", id);
  }
  if (file->file().runs().empty() && file->file().layers().base() == 0) return OkStatus();
  RETURN_IF_ERROR(FreezeTopLayer(*file, txn));
  // If no clone comes, the file takes the layer back.
  MarkLayer(InodeId(file->file().layers().base()), txn);
  return OkStatus();
}

Status RunLayerStep(const v1::Command& command, const LayerStep& step, MetadataTransaction& txn) {
  switch (step.kind()) {
    case StepKind::RAISE_ERA:
      return OkStatus();
    case StepKind::PREPARE_WRITE:
    case StepKind::FREEZE:
      return RunStepOfFile(command, step, txn);
    case StepKind::PLACE_FILE:
      return PlaceFile(InodeId(step.id()), step.placement(), txn);
    case StepKind::PLACE_LAYER:
      return PlaceLayer(InodeId(step.id()), step.place(), txn);
    case StepKind::MERGE_LAYERS:
      return MergeLayers(InodeId(step.id()), InodeId(step.lowest_layer()), step.place(), txn);
    case StepKind::FILE_DUE:
    case StepKind::POSTPONE_FILE:
      return FireFileTimer(command, step, txn);
    case StepKind::LAYER_DUE:
      return FireLayerTimer(step, txn);
    default:
      return RunStepOfLayer(step, txn);
  }
}

}  // namespace

Result<LayerPlan> PlanLayerStep(const ReadView& view, InodeId layer) {
  LayerPlan plan;
  plan.step.set_kind(StepKind::REST);
  plan.step.set_id(layer.value);
  ASSIGN_OR_RETURN(std::optional<v1::LayerRecord> record, FindLayer(view, layer));
  if (!record || record->state() == v1::LayerRecord::TOP) return plan;
  plan.layer = *std::move(record);
  plan.step.set_version(plan.layer.version());
  plan.after_era = plan.layer.after_era();
  plan.after_fence = plan.layer.after_fence();
  if (plan.layer.users() == 0) {
    plan.step.set_kind(StepKind::REMOVE);
  } else {
    RETURN_IF_ERROR(PlanForUsedLayer(view, layer, plan));
  }
  const auto kind = plan.step.kind();
  if (kind == StepKind::REST || kind == StepKind::SPLICE || kind == StepKind::FREEZE ||
      kind == StepKind::BEGIN_MOVE) {
    plan.after_era = plan.after_fence = 0;  // These touch no chunk.
  }
  return plan;
}

Result<v1::Outcome> RunLayerCommand(const v1::Command& command, MetadataTransaction& txn) {
  if (!txn.state().has_books()) {
    return Fail(ErrorCode::kNotSupported, "layers need usage totals to be enabled");
  }
  bool raises_era = false;
  for (const LayerStep& step : command.layer().steps()) {
    const Status status = RunLayerStep(command, step, txn);
    const bool is_late =
        status.code() == ErrorCode::kBusy || status.code() == ErrorCode::kStaleHandle;
    if (is_late && command.layer().steps_size() > 1) continue;
    RETURN_IF_ERROR(status);
    raises_era |= step.kind() == StepKind::RAISE_ERA || step.kind() == StepKind::FREEZE ||
                  step.kind() == StepKind::FILE_DUE;
  }
  if (raises_era) RaiseEra(command.layer().with_sync(), txn);
  v1::Outcome outcome;
  outcome.set_era(txn.state().books().era());
  return outcome;
}

bool AwaitsFreeze(const ReadView& view, InodeId layer) {
  const Result<LayerPlan> plan = PlanLayerStep(view, layer);
  return plan && plan->step.kind() == StepKind::FREEZE;
}

}  // namespace cairn
