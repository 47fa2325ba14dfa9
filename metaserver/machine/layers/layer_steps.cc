#include "metaserver/machine/layers/layer_steps.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "namespace/runs.h"

namespace cairn {
namespace {

using LayerStep = v1::LayerCommand::Step;
using StepKind = v1::LayerCommand;

// The layer or the file that alone uses a layer.
struct SoleUser {
  LayerUser user;
  std::optional<v1::LayerRecord> layer;
  std::optional<v1::InodeRecord> file;
};

// It is empty if a snapshot or the trash uses the layer, or more than one.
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

// Cuts that were pending when the layer was frozen are trimmed first, in a fold of their own.
Status PlanForFrozenLayer(const ReadView& view, InodeId id, LayerPlan& plan) {
  if (plan.layer.released_chunks() < plan.layer.folded_chunks()) {
    plan.step.set_kind(StepKind::RELEASE);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const bool is_copied, IsBeingCopiedDown(view, id, plan.layer));
  ASSIGN_OR_RETURN(const SoleUser sole, FindSoleUser(view, id, plan.layer));
  if (is_copied || (!sole.layer && !sole.file)) return OkStatus();
  if (!plan.layer.cuts().empty()) {
    plan.step.set_kind(StepKind::BEGIN_FOLD);
  } else if (sole.layer && sole.layer->state() == v1::LayerRecord::FROZEN) {
    plan.step.set_kind(StepKind::BEGIN_FOLD);
    plan.upper = sole.user.id;
    plan.upper_layer = *sole.layer;
    plan.after_era = std::max(plan.after_era, sole.layer->after_era());
    plan.after_fence = std::max(plan.after_fence, sole.layer->after_fence());
  } else if (sole.file && sole.file->file().layers().top() != 0) {
    plan.step.set_kind(StepKind::FREEZE);
    plan.step.set_id(sole.user.id.value);
  } else if (sole.file) {
    const bool is_limited = sole.file->file().layers().has_base_length();
    plan.step.set_kind(is_limited ? StepKind::BEGIN_FOLD : StepKind::THAW);
  }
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
      plan.step.set_kind(StepKind::EMPTY);
      return OkStatus();
    default:
      break;
  }
  ASSIGN_OR_RETURN(const SoleUser sole, FindSoleUser(view, id, plan.layer));
  if (sole.layer || sole.file) plan.step.set_kind(StepKind::SPLICE);
  return OkStatus();
}

// The file shows the same bytes as before, so no snapshot has to save it and no mount to hear of
// it.
Status ChangeFileLayers(const v1::InodeRecord& stored, const v1::FileLayers& layers,
                        MetadataTransaction& txn) {
  v1::InodeRecord next = stored;
  *next.mutable_file()->mutable_layers() = layers;
  RETURN_IF_ERROR(FollowLayers(&stored, &next, txn));
  txn.StoreName(next);
  return OkStatus();
}

Status EraseLayer(InodeId id, const v1::LayerRecord& layer, MetadataTransaction& txn) {
  txn.Erase(schema::LayerKey(id));
  txn.Erase(schema::LayerMarkKey(id));
  return RemoveLayerUser(InodeId(layer.below()), {LayerUser::Kind::kLayer, id}, txn);
}

// What the user does not show of the layer becomes a cut of it. A user with a limit has a later
// generation than the layer, unless a restore has raised that.
void TurnLimitIntoCut(uint64_t length, uint64_t generation, v1::LayerRecord& layer) {
  layer.set_generation(std::max(generation, layer.generation() + 1));
  if (MetaBugIs(MetaBug::kFoldIgnoresLimit)) return;
  v1::Cut& cut = *layer.add_cuts();
  cut.set_generation(layer.generation());
  cut.set_length(length);
  const uint32_t chunk_size = layer.layout().chunk_size();
  CutRuns(*layer.mutable_required(), (length + chunk_size - 1) / chunk_size);
  if (layer.below() == 0) return;
  layer.set_below_length(layer.has_below_length() ? std::min(layer.below_length(), length)
                                                  : length);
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

// A deposed leader may still be folding. The next era stops that, before anything else happens
// here.
void EndFold(InodeId id, LayerPlan& plan, MetadataTransaction& txn) {
  v1::LayerRecord& layer = plan.layer;
  if (plan.upper != InodeId()) {
    *layer.mutable_required() = plan.upper_layer.required();
    layer.set_inode(plan.upper_layer.inode());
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

// The steps of this file return kBusy before they change anything.
Status RunStepOfLayer(const LayerStep& step, MetadataTransaction& txn) {
  const InodeId id(step.id());
  ASSIGN_OR_RETURN(LayerPlan plan, PlanLayerStep(txn, id));
  const auto kind = step.kind() == StepKind::ADVANCE ? StepKind::END_FOLD : step.kind();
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
      plan.layer.set_released_chunks(plan.layer.folded_chunks());
      StoreLayer(id, plan.layer, txn);
      return OkStatus();
    case StepKind::EMPTY:
      plan.layer.set_state(v1::LayerRecord::EMPTY);
      plan.layer.clear_runs();
      plan.layer.clear_cuts();
      StoreLayer(id, plan.layer, txn);
      return OkStatus();
    case StepKind::SPLICE:
      return SpliceLayer(id, plan.layer, txn);
    case StepKind::THAW:
      return ThawLayer(id, plan.layer, txn);
    default:
      txn.Erase(schema::LayerMarkKey(id));
      return OkStatus();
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
  if (kind == StepKind::REST || kind == StepKind::SPLICE || kind == StepKind::FREEZE) {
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
    Status status;
    if (step.kind() == StepKind::PREPARE_WRITE || step.kind() == StepKind::FREEZE) {
      status = RunStepOfFile(command, step, txn);
    } else if (step.kind() != StepKind::RAISE_ERA) {
      status = RunStepOfLayer(step, txn);
    }
    const bool is_late =
        status.code() == ErrorCode::kBusy || status.code() == ErrorCode::kStaleHandle;
    if (is_late && command.layer().steps_size() > 1) continue;
    RETURN_IF_ERROR(status);
    raises_era |= step.kind() == StepKind::RAISE_ERA || step.kind() == StepKind::FREEZE;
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
