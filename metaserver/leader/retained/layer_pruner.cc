#include "metaserver/leader/retained/layer_pruner.h"

#include <memory>

#include "common/logging.h"
#include "metaserver/machine/layers/layer_steps.h"
#include "metaserver/machine/layers/move_choice.h"
#include "metaserver/runtime/countdown.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

// Each pass that frees anything costs an era.
constexpr Duration kPruneInterval = std::chrono::seconds(20);
constexpr Duration kPruneTimeout = std::chrono::seconds(30);
constexpr Duration kPruneEraTimeout = std::chrono::seconds(3);
constexpr uint64_t kMinPrunedBytes = 64u << 10;
constexpr size_t kMaxPrunesPerPass = 10'000;
constexpr int kMaxEmptyLayers = 100;

// An empty layer stands for the one below. No fold can begin there until an era after the shared
// layer has lost a user, or its only user's top was frozen.
Result<std::optional<LayerFold>> PlanPruneOf(const ReadView& view, InodeId id, UserCheck check) {
  ASSIGN_OR_RETURN(v1::LayerRecord layer, LoadLayer(view, id));
  if (layer.users() < 2 && !AwaitsFreeze(view, id)) return std::nullopt;
  for (int depth = 0; depth < kMaxEmptyLayers && layer.state() == v1::LayerRecord::EMPTY; ++depth) {
    id = InodeId(layer.below());
    ASSIGN_OR_RETURN(layer, LoadLayer(view, id));
  }
  if (!IsSettledLayer(layer) || layer.folded_chunks() > 0 || layer.has_code()) return std::nullopt;
  ASSIGN_OR_RETURN(const std::vector<LayerViewer> viewers, FindViewers(view, id, check));
  if (viewers.empty()) return std::nullopt;
  std::optional<LayerFold> prune = MakePrune(id, layer, viewers);
  return prune && prune->fold.has_layout() ? std::nullopt : prune;
}

}  // namespace

Status LayerPruner::RunPass(bool is_disk_full) {
  if (parts_.clock.Now() < next_era_) return {ErrorCode::kBusy, "the layer was pruned recently"};
  std::vector<Candidate> candidates;
  RETURN_IF_ERROR(scan_.ForEachPage<v1::LayerRecord>(
      schema::kLayerPrefix, std::string(schema::kLayerPrefix),
      [&](const ReadView& view, const auto& page) {
        return FindCandidates(view, page, is_disk_full, candidates);
      }));
  if (candidates.empty()) return OkStatus();

  const BootTime began = parts_.clock.Now();
  const Status ended = EndOlderTokens();
  for (const Candidate& candidate : candidates) {
    const Status pruned = ended.ok() ? Prune(candidate) : ended;
    if (!pruned.ok()) LOG_DEBUG("prune postponed layer={} cause=\"{}\"", candidate.shared, pruned);
  }
  const Duration took = parts_.clock.Now() - began;
  scan_.NoteWait(took);
  next_era_ = parts_.clock.Now() + std::max(kPruneInterval, took);
  return {ErrorCode::kBusy, "chunks with writes in progress were skipped"};
}

// The collector reports layers whose rows cannot be read.
Status LayerPruner::FindCandidates(const ReadView& view,
                                   const PacedScan::Page<v1::LayerRecord>& page, bool is_disk_full,
                                   std::vector<Candidate>& candidates) {
  std::vector<InodeId> shared;
  std::vector<LayerFold> prunes;
  for (const auto& [key, layer] : page) {
    if (layer.users() < (is_disk_full ? 1 : 2) || candidates.size() >= kMaxPrunesPerPass) continue;
    const InodeId id = schema::KeyInode(key);
    std::optional<LayerFold> prune =
        PlanPruneOf(view, id, UserCheck::kCount).value_or(std::nullopt);
    if (!prune) continue;
    shared.push_back(id);
    prunes.push_back(*std::move(prune));
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps.Get());
  const std::vector<HiddenBlocks> hidden =
      CountHiddenBlocks(*map, parts_.fold, prunes, [this] { return scan_.IsWanted(); });
  for (size_t i = 0; i < prunes.size(); ++i) {
    if (hidden[i].size_bytes < kMinPrunedBytes) continue;
    prunes[i].runs = hidden[i].chunks;
    candidates.push_back({shared[i], std::move(prunes[i])});
  }
  return OkStatus();
}

// An older token may lack a top or a limit that the viewers have, or belong to a removed user.
Status LayerPruner::EndOlderTokens() {
  v1::Command command;
  command.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::RAISE_ERA);
  const Result<v1::Outcome> raised = parts_.state.ProposeAndWait(std::move(command));
  RETURN_IF_ERROR(StatusOfOutcome(raised));
  return AwaitCallback<Status>([&](const auto& done) {
    eras_.Await(Eras::Stage::kPassed, raised->era(), Deadline::After(kPruneEraTimeout), done);
  });
}

// Each frame carries the era of a view in which the viewers were still the same.
Status LayerPruner::Prune(const Candidate& candidate) {
  for (std::optional<uint64_t> next = 0; next && scan_.IsWanted();) {
    const std::unique_ptr<ReadView> view = parts_.state.View();
    ASSIGN_OR_RETURN(const auto now, PlanPruneOf(*view, candidate.shared, UserCheck::kRows));
    if (!now || now->fold.SerializeAsString() != candidate.prune.fold.SerializeAsString()) {
      return {ErrorCode::kBusy, "the references to the layer have changed"};
    }
    ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
    ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, parts_.maps.Get());
    v1::FoldChunksRequest head;
    head.set_prune(true);
    head.set_era(state.books().era());
    FoldRound round(*map, head, /*most_per_frame=*/1);
    ASSIGN_OR_RETURN(next, round.Add(candidate.prune, *next, 0));
    const auto answer = round.Send(parts_.fold, Deadline::WithoutProgress(kPruneTimeout));
    for (const auto& [tag, cause] : answer.failures) {
      if (cause.code() != ErrorCode::kTokenRefused) return cause;
    }
  }
  return OkStatus();
}

}  // namespace cairn
