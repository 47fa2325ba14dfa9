#include "metaserver/leader/reclaim/layer_folder.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <utility>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/leader/reclaim/diverged_layers.h"
#include "metaserver/runtime/outcome.h"

namespace cairn {
namespace {

constexpr size_t kMostFoldsKnown = 1000;
// Chunks differ in what they cost by a factor of thousands, so frames follow the time they take.
constexpr int kMostFoldsPerFrame = 32;
constexpr Duration kGoodFoldTime = std::chrono::milliseconds(250);
constexpr Duration kFoldFrameTime = std::chrono::seconds(30);
constexpr Duration kLongestFoldRest = std::chrono::seconds(5);
constexpr Duration kFoldRetry = std::chrono::seconds(1);
// Each advance of the cursors costs an era.
constexpr Duration kAdvanceInterval = std::chrono::seconds(10);
// A linked chunk takes no space, but the usage that disks report counts it twice, and a repair
// copies it twice. So the discount needs disks that can spare that space.
constexpr uint64_t kLinkDiscount = 32;
constexpr uint64_t kFreeBytesForLinkDiscount = uint64_t{8} << 30;
constexpr int kMostFoldRetryDoublings = 6;

// Such an error may come from one chunk, and would then fail every frame that has it.
bool IsLastingFoldError(const Status& status) {
  return status.code() == ErrorCode::kIoError || status.code() == ErrorCode::kCorruption ||
         status.code() == ErrorCode::kNoSpace || status.code() == ErrorCode::kInvalidArgument;
}

uint64_t FindLinkDiscount(const MapSnapshot& map, const ServerRegistry& registry) {
  uint64_t discount = kLinkDiscount;
  for (const auto& server : map.servers) {
    registry.ReadCounters(server.first, [&](const ServerCounters& counters) {
      if (counters.known && counters.available_bytes < kFreeBytesForLinkDiscount) discount = 1;
    });
  }
  return discount;
}

}  // namespace

LayerFold FoldOfPlan(const LayerPlan& plan) {
  LayerFold fold = MakeLayerFold(InodeId(plan.step.id()), plan.layer);
  if (plan.upper == InodeId()) return fold;
  v1::BaseLayer& upper = *fold.fold.mutable_upper();
  upper.set_id(plan.upper.value);
  upper.set_generation(plan.upper_layer.generation());
  *upper.mutable_cuts() = plan.upper_layer.cuts();
  fold.runs = RunsFrom(plan.upper_layer.runs(), plan.upper_layer.folded_chunks());
  if (plan.layer.below() == 0) fold.must_exist = plan.upper_layer.required();
  return fold;
}

LayerFolder::LayerFolder(ReplicatedState& state, MapCache& maps, const ServerRegistry& registry,
                         MergeCall call, TaskScheduler& tasks)
    : state_(state),
      maps_(maps),
      registry_(registry),
      call_(std::move(call)),
      clock_(tasks.clock()),
      task_(tasks.Add("layer-merger", {.scope = TaskScope::kOnDemand, .retry = kFoldRetry},
                      [this] { return RunOnce(); })) {}

void LayerFolder::Add(InodeId layer, uint64_t version) {
  absl::MutexLock lock(&mu_);
  if (added_.size() < kMostFoldsKnown) added_[layer] = version;
  if (is_asleep_) task_.Wake();
}

void LayerFolder::TakeAdded() {
  absl::MutexLock lock(&mu_);
  if (std::exchange(is_asleep_, false)) next_advance_ = clock_.Now() + kAdvanceInterval;
  for (const auto& [layer, version] : std::exchange(added_, {})) {
    const auto known = work_.find(layer);
    if (known != work_.end() && known->second.version == version) continue;
    // Folds that keep failing must not shut the others out.
    if (known == work_.end() && work_.size() >= kMostFoldsKnown + failing_) continue;
    if (known != work_.end()) budget_.Release(known->second.upper, 0, UINT64_MAX);
    work_[layer] = {version};
  }
}

Result<Duration> LayerFolder::RunOnce() {
  TakeAdded();
  if (!state_.Serves()) {
    work_.clear();
    budget_ = {};
  }
  const BootTime began = clock_.Now();
  has_worked_ = false;
  const Status status = work_.empty() ? OkStatus() : RunRound();
  failing_ = static_cast<size_t>(
      std::ranges::count_if(work_, [](const auto& entry) { return entry.second.failures > 0; }));
  task_.SetBacklog(work_.size());
  RETURN_IF_ERROR(status);
  if (has_worked_) return std::min(clock_.Now() - began, kLongestFoldRest);
  absl::MutexLock lock(&mu_);
  is_asleep_ = work_.empty() && added_.empty();
  return is_asleep_ ? kUntilWoken : kFoldRetry;
}

// A layer that has failed gets a round to itself.
std::vector<LayerFolder::Share> LayerFolder::FillRound(const ReadView& view, const MapSnapshot& map,
                                                       FoldRound& round) {
  const DivergedLayers diverged(map, registry_);
  std::vector<Share> shares;
  const BootTime now = clock_.Now();
  for (size_t left = work_.size(); left > 0 && !work_.empty() && !round.is_full(); --left) {
    auto next = work_.upper_bound(last_layer_);
    if (next == work_.end()) next = work_.begin();
    const auto [layer, work] = *next;
    const bool is_due = work.not_before <= now;
    if (is_due && work.failures > 0 && !shares.empty()) break;
    last_layer_ = layer;
    if (!is_due) continue;
    const Result<LayerPlan> plan = PlanLayerStep(view, layer);
    if (!plan || plan->step.kind() != v1::LayerCommand::END_FOLD ||
        plan->step.version() != work.version) {
      work_.erase(layer);
      continue;
    }
    // A fold keeps only the primary's version, and another disk may have saved the right one.
    if (diverged.MayContain(plan->upper)) {
      PutOff(layer, Status(ErrorCode::kBusy, "replicas of the upper layer may differ"));
      continue;
    }
    next->second.upper = plan->upper;
    LayerFold fold = FoldOfPlan(*plan);
    if (has_cursors_) fold.fold.set_is_lowest(plan->layer.below() == 0);
    const auto rest = round.Add(fold, work.next_chunk, layer.value);
    if (rest) {
      shares.push_back({plan->step, std::move(fold), *rest});
    } else {
      PutOff(layer, rest.error());
    }
    if (work.failures > 0) break;
  }
  return shares;
}

// A layer that has failed takes one chunk at a time, so that the cursor reaches the bad one.
void LayerFolder::Admit(const FoldRound::Answer& counted, std::vector<Share>& shares,
                        FoldRound& round) {
  std::map<size_t, Status> failures = counted.failures;
  for (Share& share : shares) {
    const Work& work = work_[InodeId(share.step.id())];
    bool has_chunk = false;
    for (const FoldRound::Chunk& chunk : counted.chunks) {
      if (chunk.tag != share.step.id() || failures.contains(chunk.tag)) continue;
      const bool link = chunk.count.can_link() && !work.must_copy;
      const uint64_t bytes = uint64_t{chunk.count.added_blocks()} * kBlockSize;
      const bool is_enough = std::exchange(has_chunk, true) && work.failures > 0;
      if (is_enough || !budget_.TryCharge({work.upper, static_cast<uint32_t>(chunk.index)},
                                          *chunk.group, link ? bytes / link_discount_ : bytes)) {
        // Charges beyond this chunk could never be released before it.
        budget_.Release(work.upper, chunk.index, UINT64_MAX);
        is_over_budget_ |= !is_enough;
        share.next_chunk = chunk.index;
        break;
      }
      const Status added = round.AddChunk(share.fold, chunk.index, chunk.tag, link);
      if (!added.ok()) failures[chunk.tag] = added;
    }
  }
  for (const auto& [layer, cause] : failures) PutOff(InodeId(layer), cause);
  std::erase_if(shares, [&](const Share& share) { return failures.contains(share.step.id()); });
}

void LayerFolder::Fold(FoldRound& round, const std::vector<Share>& shares,
                       v1::LayerCommand& steps) {
  const BootTime began = clock_.Now();
  const FoldRound::Answer answer = round.Send(call_, Deadline::WithoutProgress(kFoldFrameTime));
  has_worked_ = !shares.empty() && (!answer.chunks.empty() || !is_over_budget_);
  if (clock_.Now() - began > kGoodFoldTime) {
    chunks_per_frame_ = std::max(1, chunks_per_frame_ / 2);
  } else if (round.is_full()) {
    chunks_per_frame_ = std::min(kMostFoldsPerFrame, chunks_per_frame_ * 2);
  }
  for (const Share& share : shares) {
    const InodeId layer(share.step.id());
    if (const auto failed = answer.failures.find(layer.value); failed != answer.failures.end()) {
      PutOff(layer, failed->second);
    } else if (share.next_chunk) {
      work_[layer].next_chunk = *share.next_chunk;
      work_[layer].failures = 0;
    } else {
      *steps.add_steps() = share.step;
      work_.erase(layer);
    }
  }
}

// A cursor that advanced again before its chunks were removed would keep postponing that.
void LayerFolder::AdvanceCursors(const ReadView& view, v1::LayerCommand& steps) {
  const bool is_due = is_over_budget_ || clock_.Now() >= next_advance_;
  if (is_due) next_advance_ = clock_.Now() + kAdvanceInterval;
  for (auto& [layer, work] : work_) {
    if (work.next_chunk <= work.cursor || (!is_due && work.failures == 0)) continue;
    const std::optional<v1::LayerRecord> upper = FindLayer(view, work.upper).value_or(std::nullopt);
    if (!upper) continue;
    work.cursor = upper->folded_chunks();
    if (work.next_chunk <= work.cursor || upper->released_chunks() < work.cursor) continue;
    v1::LayerCommand::Step& step = *steps.add_steps();
    step.set_kind(v1::LayerCommand::ADVANCE);
    step.set_id(layer.value);
    step.set_version(work.version);
    step.set_cursor(work.next_chunk);
  }
}

Status LayerFolder::RunRound() {
  const std::unique_ptr<ReadView> view = state_.View();
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*view));
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  has_cursors_ = state.cluster_version() >= kRetainedSpaceClusterVersion;
  link_discount_ = FindLinkDiscount(*map, registry_);
  v1::FoldChunksRequest head;
  head.set_era(state.books().era());
  FoldRound round(*map, head, chunks_per_frame_);
  head.set_only_count(true);
  FoldRound count(*map, head, chunks_per_frame_);
  std::vector<Share> shares = FillRound(*view, *map, has_cursors_ ? count : round);
  if (std::exchange(is_over_budget_, false)) budget_.ReleaseRemoved(*view);
  if (has_cursors_) {
    Admit(count.Send(call_, Deadline::WithoutProgress(kFoldFrameTime)), shares, round);
  }

  v1::Command command;
  Fold(round, shares, *command.mutable_layer());
  if (has_cursors_) AdvanceCursors(*view, *command.mutable_layer());
  if (command.layer().steps().empty()) return OkStatus();
  const Status ended = StatusOfOutcome(state_.ProposeAndWait(std::move(command)));
  return ended.code() == ErrorCode::kBusy ? OkStatus() : ended;
}

void LayerFolder::PutOff(InodeId layer, const Status& why) {
  task_.NoteError(why);
  // The disk knows an era that has begun meanwhile, and the next round names that one.
  if (why.code() == ErrorCode::kTokenRefused) return;
  Work& work = work_[layer];
  budget_.Release(work.upper, work.next_chunk, UINT64_MAX);  // It must not block other folds.
  work.must_copy |= why.code() == ErrorCode::kNotSupported;
  if (IsLastingFoldError(why) && work.failures++ == 1) {
    LOG_WARN("cannot merge layer, its space is not reclaimed layer={} reason=\"{}\"", layer, why);
  }
  LOG_DEBUG("merge postponed layer={} reason=\"{}\"", layer, why);
  const int doublings = std::min(work.failures, kMostFoldRetryDoublings);
  work.not_before = clock_.Now() + kFoldRetry * (1 << doublings);
}

}  // namespace cairn
