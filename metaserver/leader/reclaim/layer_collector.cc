#include "metaserver/leader/reclaim/layer_collector.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <string>

#include "common/logging.h"
#include "metaserver/leader/disks/fence_watch.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/layers/move_wishes.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/rows/schema.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr size_t kMarksPerRound = 10000;
constexpr int kLayerStepsPerRound = 1000;
constexpr size_t kLayerChunksPerRound = 1000;
// A growing file may collect so many coded layers before their merge competes with its load.
constexpr size_t kLayersDuringLoad = 48;
constexpr size_t kSnapshotsSeenPerRound = 1000;
constexpr int kSnapshotsCollectedPerRound = 8;
// A round costs a flush on every server, so after a small one more work is left to gather.
constexpr size_t kBusyCollectorRound = 250;
constexpr Duration kCollectorPace = std::chrono::milliseconds(5);
constexpr Duration kCollectorGather = std::chrono::milliseconds(100);
constexpr Duration kCollectorRetry = std::chrono::seconds(2);
constexpr Duration kLookAtWaitingFile = std::chrono::seconds(1);
constexpr Duration kRepeatRemovalOfParts = std::chrono::seconds(10);
constexpr Duration kLookAtBrokenLayer = std::chrono::minutes(1);

Result<std::vector<v1::SnapshotRow>> FindRemovedSnapshots(const ReadView& view,
                                                          const v1::Books& books) {
  std::vector<v1::SnapshotRow> snapshots;
  if (books.snapshot_count() == 0) return snapshots;
  ASSIGN_OR_RETURN(snapshots, FindUnsettledSnapshots(view, kSnapshotsSeenPerRound));
  std::erase_if(snapshots, [](const v1::SnapshotRow& snapshot) {
    return snapshot.state() != v1::SnapshotRow::REMOVING;
  });
  return snapshots;
}

// A layer that was frozen for the sake of the one below must not become a top again first.
Result<bool> IsWantedBelow(const ReadView& view, const LayerPlan& plan) {
  const InodeId below(plan.layer.below());
  if (plan.step.kind() != v1::LayerCommand::THAW || below == InodeId()) return false;
  ASSIGN_OR_RETURN(const std::optional<std::string> mark, view.Get(schema::LayerMarkKey(below)));
  if (!mark) return false;
  ASSIGN_OR_RETURN(const LayerPlan lower, PlanLayerStep(view, below));
  const v1::LayerCommand::Kind kind = lower.step.kind();
  return kind != v1::LayerCommand::REST && kind != v1::LayerCommand::BEGIN_MOVE &&
         kind != v1::LayerCommand::END_MOVE;
}

bool FollowsMove(const LayerPlan& plan) {
  return plan.layer.moves_to() != 0 ||
         (plan.step.kind() == v1::LayerCommand::THAW && CountMoves(InodeId(plan.step.id())) > 0);
}

// The pool of a move gets its groups only before the first chunk is stored.
bool MayHaveChunks(const v1::LayerRecord& layer, const MapSnapshot& map) {
  const v1::Pool* pool = map.FindPool(PoolId(layer.layout().pool()));
  return !layer.has_end_chunk() || pool == nullptr ||
         GroupsOf(*pool, layer.layout().generation()).count > 0;
}

// These steps would hurt a user that the layer's row does not count.
bool TrustsCountOfUsers(v1::LayerCommand::Kind kind) {
  return kind == v1::LayerCommand::REMOVE || kind == v1::LayerCommand::BEGIN_FOLD ||
         kind == v1::LayerCommand::SPLICE || kind == v1::LayerCommand::THAW ||
         kind == v1::LayerCommand::BEGIN_MOVE;
}

}  // namespace

// Takes a second look at the users of layers, in one view and in ascending order. A scan steps over
// the tombstones of all layers up to the next one in use, so it is not repeated for those.
class LayerCollector::UserRowCheck {
 public:
  Status Check(const ReadView& view, InodeId layer, uint64_t counted) {
    if (layer < next_in_use_) return OkStatus();
    uint64_t found = 0;
    InodeId next(UINT64_MAX);
    const auto count = [&](std::string_view key, std::string_view) {
      if (!IsWholeKey(key)) return true;
      next = ParseLayerUserKey(key).first;
      return next == layer && ++found <= counted;
    };
    const std::string first = LayerUserKey(layer, {LayerUser::Kind::kNone, InodeId()});
    RETURN_IF_ERROR(view.Scan(schema::kLayerUserPrefix, first, count));
    next_in_use_ = next;
    if (found <= counted) return OkStatus();
    return Status::Error(ErrorCode::kCorruption, "the reference count of layer {} is too low: {}",
                         layer, counted);
  }

 private:
  InodeId next_in_use_;
};

struct LayerCollector::Round {
  std::unique_ptr<ReadView> view;
  std::shared_ptr<const MapSnapshot> map;
  BootTime now;
  int64_t wall_seconds = 0;
  uint64_t era = 0;
  uint64_t passed_era = 0;
  uint64_t passed_fences = 0;
  UserRowCheck user_rows;

  uint64_t wanted_era = 0;
  v1::LayerCommand steps;
  std::vector<ReapItem> removals;
  std::vector<v1::LayerCommand::Step> removal_steps;  // Each of the removals has one.
  size_t chunks = 0;
  std::optional<size_t> free_places;  // For moves.
  std::vector<FreezeQueue::Candidate> freezes;
  size_t done = 0;        // It counts steps, chunks and snapshots.
  bool has_work = false;  // Something is left, whenever it may be due.
  bool is_due_soon = false;

  bool IsFull() const {
    return chunks >= kLayerChunksPerRound ||
           steps.steps_size() + std::ssize(removals) >= kLayerStepsPerRound;
  }
};

LayerCollector::LayerCollector(LayerCollectorParts parts)
    : parts_(std::move(parts)),
      folder_(parts_.state, parts_.disks.maps, parts_.disks.registry, parts_.fold, parts_.tasks),
      task_(parts_.tasks.Add("layer-collector", {.retry = kCollectorRetry},
                             [this]() -> Result<Duration> {
                               is_idle_ = false;
                               ASSIGN_OR_RETURN(const std::optional<Duration> pause, RunOnce());
                               is_idle_ = !pause;
                               return pause.value_or(kUntilWoken);
                             })) {
  parts_.tasks.EverySecond("layer-watch", TaskScope::kLeader, [this] { return WakeIfNeeded(); });
}

Status LayerCollector::WakeIfNeeded() {
  if (!is_idle_) return OkStatus();
  const std::unique_ptr<ReadView> view = parts_.state.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  ASSIGN_OR_RETURN(const auto removed, FindRemovedSnapshots(*view, state.books()));
  if (!removed.empty()) task_.Wake();
  return view->Scan(schema::kLayerMarkPrefix, schema::kLayerMarkPrefix, [this](auto, auto) {
    task_.Wake();
    return false;
  });
}

Result<std::optional<Duration>> LayerCollector::RunOnce() {
  Round round;
  ASSIGN_OR_RETURN(round.map, parts_.disks.maps.Get());
  round.now = parts_.tasks.clock().Now();
  std::erase_if(put_off_, [&](const auto& entry) { return entry.second <= round.now; });
  freezes_.Prune(round.now);
  // The outcome is taken before the view, so that no file is frozen twice for one plan.
  if (freeze_ != nullptr && freeze_->has_ended) {
    has_freeze_failed_ = !freeze_->has_succeeded;
    freezes_.NoteOutcome(freeze_->chosen, freeze_->has_succeeded, round.now);
    freeze_ = nullptr;
  }
  round.view = parts_.state.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*round.view));
  round.wall_seconds = parts_.state.Now().seconds();
  round.era = state.books().era();
  round.passed_era = parts_.eras.Reached(Eras::Stage::kPassed);
  round.passed_fences = PassedFences(*round.map, parts_.disks.registry);

  RETURN_IF_ERROR(VisitMarkedLayers(round));
  RETURN_IF_ERROR(RemoveChunks(round));
  RETURN_IF_ERROR(ProposeSteps(round));
  ASSIGN_OR_RETURN(const auto removed, FindRemovedSnapshots(*round.view, state.books()));
  const Status collected = CollectSnapshots(removed, round);
  RETURN_IF_ERROR(AdvanceEra(round));
  RETURN_IF_ERROR(collected);

  if (round.done >= kBusyCollectorRound) return std::optional(kCollectorPace);
  if (round.done > 0 || round.is_due_soon) return std::optional(kCollectorGather);
  if (round.has_work) return std::optional(kLookAtWaitingFile);
  progress_.clear();
  return std::optional<Duration>();
}

// A removed snapshot holds its rows until the first COLLECT, so that waits until the tokens of its
// readers have ended (rule S7). A new leader begins the wait anew.
Status LayerCollector::CollectSnapshots(const std::vector<v1::SnapshotRow>& removed, Round& round) {
  const auto known = std::exchange(eras_of_removals_, {});
  Status status;
  int collected = 0;
  for (const v1::SnapshotRow& snapshot : removed) {
    const std::pair key(snapshot.directory(), snapshot.era());
    const uint64_t era = known.contains(key) ? known.at(key) : round.era + 1;
    eras_of_removals_[key] = era;
    round.is_due_soon = true;
    round.wanted_era = std::max(round.wanted_era, era);
    if (era > round.passed_era || collected == kSnapshotsCollectedPerRound) continue;
    v1::Command command;
    v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
    step.set_kind(v1::SnapshotCommand::COLLECT);
    step.set_directory(snapshot.directory());
    step.set_era(snapshot.era());
    const Status proposed = StatusOfOutcome(parts_.state.ProposeAndWait(std::move(command)));
    if (proposed.ok()) {
      ++collected;
      round.done += kBusyCollectorRound;
    } else {
      status = proposed;
    }
  }
  return status;
}

Status LayerCollector::VisitMarkedLayers(Round& round) {
  const InodeId first = std::exchange(next_layer_, InodeId());
  std::vector<InodeId> marked;
  const auto visit = [&](std::string_view key, auto) {
    marked.emplace_back(schema::KeyNumber(key.substr(1)));
    return marked.size() <= kMarksPerRound;
  };
  RETURN_IF_ERROR(round.view->Scan(schema::kLayerMarkPrefix, schema::LayerMarkKey(first), visit));
  task_.SetBacklog(marked.size());
  round.has_work = !marked.empty();
  for (size_t i = 0; i < marked.size(); ++i) {
    const InodeId layer = marked[i];
    if (round.IsFull() || i == kMarksPerRound) {
      next_layer_ = layer;
      break;
    }
    if (put_off_.contains(layer)) continue;
    const Status visited = Visit(layer, round);
    if (visited.ok()) continue;
    LOG_WARN("invalid layer metadata, run 'cairn fsck' layer={} reason=\"{}\"", layer, visited);
    PutOff(layer, kLookAtBrokenLayer, visited);
  }
  round.is_due_soon |= first != InodeId() || next_layer_ != InodeId();
  return OkStatus();
}

Status LayerCollector::Visit(InodeId layer, Round& round) {
  ASSIGN_OR_RETURN(const LayerPlan plan, PlanLayerStep(*round.view, layer));
  const bool waits = plan.after_era > round.passed_era || plan.after_fence > round.passed_fences;
  if (plan.step.kind() == v1::LayerCommand::END_MOVE) {
    ConsiderMove(plan, round);
    return OkStatus();
  }
  if (waits && parts_.moves != nullptr && FollowsMove(plan)) {
    parts_.moves->WantEra(plan.after_era);
    if (plan.after_era > round.era) put_off_[layer] = round.now + kLookAtWaitingFile;
    round.is_due_soon |= plan.after_era <= round.era;
    return OkStatus();
  }
  if (waits) {
    round.wanted_era = std::max(round.wanted_era, plan.after_era);
    round.is_due_soon = true;
    return OkStatus();
  }
  if (TrustsCountOfUsers(plan.step.kind())) {
    RETURN_IF_ERROR(round.user_rows.Check(*round.view, layer, plan.layer.users()));
  }
  switch (plan.step.kind()) {
    case v1::LayerCommand::REMOVE:
    case v1::LayerCommand::EMPTY:
      if (progress_[layer].version != 0) progress_[layer] = {};
      AddRemoval(plan, progress_[layer].next_chunk, round);
      return OkStatus();
    case v1::LayerCommand::RELEASE:
      ConsiderRelease(plan, round);
      return OkStatus();
    case v1::LayerCommand::END_FOLD:
      ConsiderFold(plan, round);
      return OkStatus();
    case v1::LayerCommand::BEGIN_MOVE:
      ConsiderMove(plan, round);
      return OkStatus();
    case v1::LayerCommand::FREEZE:
      return ConsiderFreeze(layer, InodeId(plan.step.id()), round);
    default:
      break;
  }
  ASSIGN_OR_RETURN(const bool is_wanted, IsWantedBelow(*round.view, plan));
  if (!is_wanted) *round.steps.add_steps() = plan.step;
  return OkStatus();
}

Status LayerCollector::ConsiderFreeze(InodeId layer, InodeId file, Round& round) {
  ASSIGN_OR_RETURN(const v1::InodeRecord record, LoadInode(*round.view, file));
  // A user can set the time of modification, but not this one. The clock may have gone back.
  const int64_t seconds = round.wall_seconds - record.attributes().change_time().seconds();
  FreezeQueue::Candidate candidate{layer, file};
  candidate.quiet = std::chrono::seconds(std::min<int64_t>(std::abs(seconds), 1'000'000));
  if (!freezes_.IsDue(candidate, round.now)) {
    put_off_[layer] = round.now + kLookAtWaitingFile;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(candidate.has_writer, HasWriter(*round.view, file));
  round.freezes.push_back(candidate);
  round.is_due_soon = true;
  return OkStatus();
}

// A fold drops no chunk, so what the cuts take goes before, as from a file.
void LayerCollector::ConsiderFold(const LayerPlan& plan, Round& round) {
  const InodeId layer(plan.step.id());
  round.is_due_soon = true;
  if (plan.layer.cuts().empty()) return folder_.Add(layer, plan.step.version());
  Progress& progress = progress_[layer];
  if (progress.version != plan.step.version()) {
    const uint64_t shortest = std::ranges::min(plan.layer.cuts(), {}, &v1::Cut::length).length();
    progress = {plan.step.version(), shortest / std::max(1U, plan.layer.layout().chunk_size())};
  }
  if (progress.is_trimmed) return folder_.Add(layer, plan.step.version());
  AddRemoval(plan, progress.next_chunk, round);
}

void LayerCollector::ConsiderMove(const LayerPlan& plan, Round& round) {
  const InodeId layer(plan.step.id());
  const bool may_wait = plan.move.is_only_tidying && plan.move.sources.size() < kLayersDuringLoad;
  if (parts_.moves != nullptr && plan.step.kind() == v1::LayerCommand::END_MOVE) {
    parts_.moves->Add(layer);
  } else if (parts_.moves != nullptr && !(may_wait && parts_.moves->IsLoading())) {
    if (!round.free_places) round.free_places = parts_.moves->CountFreePlaces();
    if (*round.free_places > 0) {
      --*round.free_places;
      *round.steps.add_steps() = plan.step;
      return;
    }
  }
  put_off_[layer] = round.now + kLookAtWaitingFile;
}

void LayerCollector::ConsiderRelease(LayerPlan plan, Round& round) {
  Progress& progress = progress_[InodeId(plan.step.id())];
  if (progress.version != plan.step.version()) {
    const uint32_t parts = std::max(GeometryOf(plan.layer.code()).parts(), 1U);
    progress = {plan.step.version(), plan.layer.released_chunks() * parts};
  }
  CutRuns(*plan.layer.mutable_runs(), plan.layer.folded_chunks());
  AddRemoval(plan, progress.next_chunk, round);
}

// A large layer fills this round, and has its next turn after all the others.
void LayerCollector::AddRemoval(const LayerPlan& plan, uint64_t first, Round& round) {
  ReapItem& item = round.removals.emplace_back();
  round.removal_steps.push_back(plan.step);
  item.inode = InodeId(plan.step.id());
  item.whole =
      plan.step.kind() != v1::LayerCommand::END_FOLD || MetaBugIs(MetaBug::kMergeRemovesCutChunks);
  item.layout = plan.layer.layout();
  const uint32_t parts = std::max(GeometryOf(plan.layer.code()).parts(), 1U);
  for (const v1::ChunkRun& run : plan.layer.runs()) {
    if (!MayHaveChunks(plan.layer, *round.map)) break;
    // With a code, the round counts parts.
    const uint64_t begin = std::max(first, uint64_t{run.first()} * parts);
    for (uint64_t index = begin; index < EndOfRun(run) * parts; ++index) {
      if (round.chunks == kLayerChunksPerRound) return;
      ++round.chunks;
      v1::ChunkAddress& chunk = item.chunks.emplace_back();
      chunk.set_inode(item.inode.value);
      chunk.set_index(static_cast<uint32_t>(index));
      chunk.set_chunk_size(item.layout.chunk_size());
      chunk.set_generation(plan.layer.generation());
      if (!item.whole) *chunk.mutable_cuts() = plan.layer.cuts();
    }
  }
  item.complete = true;
}

Status LayerCollector::RemoveChunks(Round& round) {
  if (round.removals.empty()) return OkStatus();
  ASSIGN_OR_RETURN(
      const std::vector<Status> statuses,
      RemoveOnAllMembers(parts_.disks, *round.map, round.passed_fences, round.removals));
  for (size_t i = 0; i < statuses.size(); ++i) {
    const ReapItem& item = round.removals[i];
    if (!statuses[i].ok() && !MetaBugIs(MetaBug::kCollectorIgnoresFailure)) {
      PutOff(item.inode, kCollectorRetry, statuses[i]);
      continue;
    }
    round.done += item.chunks.size();
    progress_[item.inode].has_skipped_parts |= item.has_skipped_parts;
    if (!item.complete) {
      progress_[item.inode].next_chunk = uint64_t{item.chunks.back().index()} + 1;
    } else if (progress_[item.inode].has_skipped_parts) {
      progress_.erase(item.inode);
      PutOff(item.inode, kRepeatRemovalOfParts, {ErrorCode::kUnavailable, "a disk is away"});
    } else if (item.whole) {
      *round.steps.add_steps() = round.removal_steps[i];
    } else {
      progress_[item.inode].is_trimmed = true;
    }
  }
  return OkStatus();
}

Status LayerCollector::ProposeSteps(Round& round) {
  if (round.steps.steps().empty()) return OkStatus();
  v1::Command command;
  *command.mutable_layer() = round.steps;
  const Status status = StatusOfOutcome(parts_.state.ProposeAndWait(std::move(command)));
  if (status.code() != ErrorCode::kBusy) RETURN_IF_ERROR(status);
  round.done += static_cast<size_t>(round.steps.steps_size());
  for (const v1::LayerCommand::Step& step : round.steps.steps()) {
    progress_.erase(InodeId(step.id()));
    if (step.kind() == v1::LayerCommand::THAW || step.kind() == v1::LayerCommand::REMOVE) {
      freezes_.Forget(InodeId(step.id()));
    }
  }
  return OkStatus();
}

bool LayerCollector::BeginFreeze(Round& round) {
  if (freeze_ != nullptr || round.freezes.empty()) return false;
  freeze_ = std::make_shared<Freeze>();
  freeze_->chosen = freezes_.Choose(std::move(round.freezes));
  v1::Command command;
  std::vector<InodeId> files;
  for (const FreezeQueue::Candidate& candidate : freeze_->chosen) {
    files.push_back(candidate.file);
    v1::LayerCommand::Step& step = *command.mutable_layer()->add_steps();
    step.set_kind(v1::LayerCommand::FREEZE);
    step.set_id(candidate.file.value);
  }
  parts_.recall_and_propose(std::move(files), std::move(command),
                            [freeze = freeze_](const Status& status) {
                              if (!status.ok()) LOG_DEBUG("freeze postponed reason=\"{}\"", status);
                              freeze->has_succeeded = status.ok();
                              freeze->has_ended = true;
                            });
  return true;
}

// All that wait share one era, and a freeze brings one along.
Status LayerCollector::AdvanceEra(Round& round) {
  uint64_t era = round.era;
  if (round.now >= next_era_at_) {
    const bool freezes = BeginFreeze(round);
    const bool raises = round.wanted_era > era && (!freezes || has_freeze_failed_);
    if (freezes || raises) next_era_at_ = round.now + kCollectorEraPause;
    if (raises) {
      v1::Command command;
      command.mutable_layer()->add_steps()->set_kind(v1::LayerCommand::RAISE_ERA);
      const Result<v1::Outcome> raised = parts_.state.ProposeAndWait(std::move(command));
      RETURN_IF_ERROR(StatusOfOutcome(raised));
      era = raised->era();
    }
  }
  if (round.wanted_era > round.passed_era && era > std::max(prompted_era_, round.passed_era)) {
    prompted_era_ = era;
    // This prompts the disks. The next rounds see the result.
    parts_.eras.Await(Eras::Stage::kPassed, era, Deadline::After(kCollectorEraPause),
                      [](const Status&) {});
  }
  return OkStatus();
}

void LayerCollector::PutOff(InodeId layer, Duration time, const Status& why) {
  LOG_DEBUG("layer removal postponed layer={} reason=\"{}\"", layer, why);
  put_off_[layer] = parts_.tasks.clock().Now() + time;
}

}  // namespace cairn
