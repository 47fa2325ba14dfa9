#include "metaserver/leader/moves/layer_mover.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/logging.h"
#include "metaserver/leader/disks/fence_watch.h"
#include "metaserver/leader/moves/move_backlog.h"
#include "metaserver/leader/reclaim/chunk_need.h"
#include "metaserver/machine/layers/move_steps.h"
#include "metaserver/runtime/countdown.h"
#include "metaserver/runtime/outcome.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr size_t kMaxKnownMoves = 2000;
// So many take turns, so that a large file neither blocks the others nor waits for all of them.
constexpr size_t kMovesAtOnce = 64;
constexpr int kOrdersPerDisk = 2;
constexpr int kMoveStepsPerCommand = 500;
// Between two eras, moves take at most this part of the free space.
constexpr uint64_t kFreePartPerEra = 8;
constexpr int kMaxMoveRetryDoublings = 6;
constexpr size_t kMaxUnreadableFilesReported = 20;
constexpr Duration kMoveOrderTimeout = std::chrono::seconds(60);
constexpr Duration kMoveRetry = std::chrono::milliseconds(500);
constexpr Duration kMoveLook = std::chrono::milliseconds(200);
constexpr Duration kAdvanceMovesEvery = std::chrono::seconds(1);
constexpr Duration kMoveRateWindow = std::chrono::seconds(10);
// A disk may only have lacked the newest map.
constexpr Duration kObstacleIsShownAfter = std::chrono::seconds(3);
constexpr Duration kMoveIsStuckAfter = std::chrono::seconds(30);

}  // namespace

// Replies may come after the mover has gone.
struct LayerMover::Inbox {
  absl::Mutex mu;
  ScheduledTask* task ABSL_GUARDED_BY(mu) = nullptr;
  std::vector<Reply> replies ABSL_GUARDED_BY(mu);
  std::set<InodeId> added ABSL_GUARDED_BY(mu);
  size_t known ABSL_GUARDED_BY(mu) = 0;  // Moves that are not failing.
};

struct LayerMover::Round {
  std::unique_ptr<ReadView> view;
  BootTime now;
  uint64_t era = 0;
  uint64_t flushed_era = 0;
  uint64_t passed_fences = 0;
};

LayerMover::LayerMover(MoveParts parts)
    : parts_(std::move(parts)),
      inbox_(std::make_shared<Inbox>()),
      task_(parts_.tasks.Add("layer-mover", {.scope = TaskScope::kOnDemand, .retry = kMoveRetry},
                             [this] { return RunOnce(); })) {
  absl::MutexLock lock(&inbox_->mu);
  inbox_->task = &task_;
}

LayerMover::~LayerMover() {
  absl::MutexLock lock(&inbox_->mu);
  inbox_->task = nullptr;
}

size_t LayerMover::CountFreePlaces() {
  if (!FindHold().empty()) return 0;
  absl::MutexLock lock(&inbox_->mu);
  return kMaxKnownMoves - std::min(kMaxKnownMoves, inbox_->known);
}

void LayerMover::Add(InodeId layer) {
  absl::MutexLock lock(&inbox_->mu);
  if (inbox_->added.size() < 10 * kMaxKnownMoves) inbox_->added.insert(layer);
  task_.RunWithin(kMoveLook / 10);
}

void LayerMover::WantEra(uint64_t era) {
  for (uint64_t known = wanted_era_;
       known < era && !wanted_era_.compare_exchange_weak(known, era);) {
  }
}

std::string LayerMover::FindHold() const {
  const auto map = parts_.maps.Get();
  if (map && (*map)->settings.moves_paused()) return "moves are paused: run 'cairn layout resume'";
  if (!parts_.has_older_mounts()) return "";
  return "a mount of release 0.3 or older is connected, or has not reported to a new leader: see "
         "'cairn session ls'";
}

MoveReport LayerMover::report() const {
  absl::MutexLock lock(&mu_);
  return report_;
}

Result<Duration> LayerMover::RunOnce() {
  Round round;
  round.now = parts_.tasks.clock().Now();
  ASSIGN_OR_RETURN(std::shared_ptr<const MapSnapshot> map, parts_.maps.Get());
  if (!router_ || router_->map().version != map->version || round.now >= routed_at_ + kMoveLook) {
    router_.emplace(std::move(map), parts_.registry);
    routed_at_ = round.now;
  }
  TakeNews(parts_.state.ServingTerm());
  const std::string hold = moves_.empty() ? "" : FindHold();
  if (!moves_.empty()) {
    round.view = parts_.state.View();
    ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*round.view));
    round.era = state.books().era();
    round.flushed_era = parts_.eras.Reached(Eras::Stage::kFlushed);
    round.passed_fences = PassedFences(router_->map(), parts_.registry);
    if (hold.empty()) SendOrders(round);
    RETURN_IF_ERROR(Commit(round));
  }
  Publish(hold);
  return moves_.empty() ? kUntilWoken : kMoveLook;
}

void LayerMover::TakeNews(Term term) {
  absl::ReleasableMutexLock lock(&inbox_->mu);
  const std::vector<Reply> replies = std::exchange(inbox_->replies, {});
  const std::set<InodeId> added = std::exchange(inbox_->added, {});
  lock.Release();
  if (std::exchange(term_, term) != term) {
    moves_.clear();
    orders_by_disk_.clear();
    ordered_bytes_ = 0;
  }
  if (term == Term()) return;
  for (const Reply& reply : replies) {
    if (reply.term == term) TakeReply(reply);
  }
  for (const InodeId layer : added) moves_.try_emplace(layer);
}

// The map must be newer than the reply, and the router's may be older by a moment.
void LayerMover::TakeReply(const Reply& reply) {
  --orders_by_disk_[reply.disk];
  ordered_bytes_ -= reply.charged_bytes;
  const auto found = moves_.find(InodeId(reply.order.layer()));
  if (found == moves_.end()) return;
  Move& move = found->second;
  const uint32_t index = reply.order.index();
  const auto map = parts_.maps.Get();
  if (map && (*map)->version != router_->map().version) router_.emplace(*map, parts_.registry);
  Status status = internal::StatusOf(reply.response);
  if (status.ok() && (!map || !router_->HasEpochsOf(reply.order))) {
    status = {ErrorCode::kStaleEpoch, "a placement group has changed during the move"};
  } else if (status.ok() && !reply.response->has_moved_blocks() &&
             RunsHold(move.must_exist, index)) {
    status = Status::Error(ErrorCode::kIoError, "chunk {} is missing", index);
  }
  if (!status.ok()) {
    move.progress.NoteFailed(index);
    return PutOff(move, status);
  }
  const uint64_t size_bytes = uint64_t{reply.response->moved_blocks()} * kBlockSize;
  move.progress.NoteDone(
      index, reply.response->has_moved_blocks() ? std::optional(size_bytes) : std::nullopt);
  move.bytes_left -= std::min(move.bytes_left, size_bytes);
  const v1::Pool* pool = router_->map().FindPool(PoolId(reply.order.layout().pool()));
  if (pool != nullptr) unreleased_bytes_ += DiskBytesIn(*pool, size_bytes);
  const BootTime now = parts_.tasks.clock().Now();
  recent_bytes_[now] += size_bytes;
  last_progress_ = now;
  if (now < move.not_before) return;  // Another chunk has just failed.
  move.failures = 0;
  move.obstacle = OkStatus();
}

Result<bool> LayerMover::Refresh(InodeId layer, Move& move, const Round& round) {
  if (move.era == round.era) return true;
  ASSIGN_OR_RETURN(const LayerPlan plan, PlanLayerStep(*round.view, layer));
  if (plan.step.kind() != v1::LayerCommand::END_MOVE) return false;
  if (move.order.layer() == 0 || move.progress.cursor() != plan.layer.end_chunk()) {
    ASSIGN_OR_RETURN(move.order, DescribeMove(*round.view, layer, plan.layer));
    move.progress = MoveProgress(plan.layer.runs(), plan.layer.end_chunk());
    if (plan.layer.below() == 0) move.must_exist = plan.layer.required();
    move.file = InodeId(plan.layer.inode());
    const uint64_t size_bytes = EstimateLayerBytes(*round.view, plan.layer);
    move.bytes_left = size_bytes - std::min(size_bytes, plan.layer.stored_bytes());
  }
  if (plan.after_era > round.flushed_era || plan.after_fence > round.passed_fences) {
    WantEra(plan.after_era);
    move.not_before = round.now + kMoveLook;
  } else {
    move.era = round.era;
  }
  return true;
}

void LayerMover::SendOrders(const Round& round) {
  std::vector<Move*> ready;
  for (auto entry = moves_.begin(); entry != moves_.end();) {
    Move& move = entry->second;
    const bool is_new = move.order.layer() == 0;
    if (move.not_before > round.now || (ready.size() == kMovesAtOnce && !is_new)) {
      ++entry;
      continue;
    }
    const Result<bool> goes_on = Refresh(entry->first, move, round);
    if (!goes_on) PutOff(move, goes_on.error());
    const bool has_work = goes_on && move.era == round.era && move.progress.FindNext();
    if (goes_on.value_or(false) && has_work && ready.size() < kMovesAtOnce) ready.push_back(&move);
    entry = goes_on.value_or(true) ? std::next(entry) : moves_.erase(entry);
  }
  while (!ready.empty()) std::erase_if(ready, [&](Move* move) { return !SendNext(*move, round); });
}

bool LayerMover::FitsBudget(const v1::Pool& pool, const Round& round) {
  if (budget_era_ != round.flushed_era || round.now >= budget_since_ + kMoveRateWindow) {
    budget_era_ = round.flushed_era;
    budget_since_ = round.now;
    unreleased_bytes_ = 0;
  }
  const uint64_t budget = router_->CountAvailableBytes(pool) / kFreePartPerEra;
  is_over_budget_ = unreleased_bytes_ > budget;
  return unreleased_bytes_ + ordered_bytes_ <= budget;
}

// After a failure, one chunk is tried at a time.
bool LayerMover::SendNext(Move& move, const Round& round) {
  const std::optional<uint64_t> index = move.progress.FindNext();
  if (!index || (move.failures > 0 && move.progress.has_orders())) return false;
  v1::FoldChunksRequest request;
  request.set_era(round.era);
  v1::MoveOrder& order = *request.mutable_move() = move.order;
  order.set_index(static_cast<uint32_t>(*index));
  order.set_is_urgent(is_urgent_);
  const PoolId pool(order.layout().pool());
  const Result<ServerId> disk = router_->Route(order);
  if (!disk && disk.error().code() == ErrorCode::kNotFound) {
    const auto made =
        AwaitCallback<Status>([&](const auto& done) { parts_.groups.Ensure(pool, done); });
    if (!made.ok()) PutOff(move, made);
    return false;
  }
  if (!disk) PutOff(move, disk.error());
  if (!disk || orders_by_disk_[*disk] >= kOrdersPerDisk) return false;
  if (!FitsBudget(*router_->map().FindPool(pool), round)) return false;
  const uint64_t charge = DiskBytesIn(*router_->map().FindPool(pool), order.layout().chunk_size());
  ordered_bytes_ += charge;
  ++orders_by_disk_[*disk];
  move.progress.NoteSent(*index);
  parts_.merge(*router_->map().FindServer(*disk), request, Deadline::After(kMoveOrderTimeout),
               [inbox = inbox_, reply = Reply{term_, *disk, charge, order, {}}](
                   Result<v1::FoldChunksResponse> response) mutable {
                 reply.response = std::move(response);
                 absl::MutexLock lock(&inbox->mu);
                 inbox->replies.push_back(std::move(reply));
                 if (inbox->task != nullptr) inbox->task->Wake();
               });
  return true;
}

// A cursor that advanced again before its chunks were removed would keep postponing that.
Status LayerMover::Commit(const Round& round) {
  if (round.now < next_commit_) return OkStatus();
  const bool advances = round.now >= next_advance_;
  if (advances) next_advance_ = round.now + kAdvanceMovesEvery;
  const auto is_released = [&](const Move& move) {
    const auto source = FindLayer(*round.view, InodeId(move.order.sources(0).id()));
    return source && *source && (*source)->released_chunks() >= (*source)->folded_chunks();
  };
  v1::Command command;
  command.set_only_in_term(term_.value);
  auto& steps = *command.mutable_layer()->mutable_steps();
  for (auto entry = moves_.begin(); entry != moves_.end() && steps.size() < kMoveStepsPerCommand;) {
    Move& move = entry->second;
    const bool ends = move.era && move.progress.is_complete();
    if (ends || (advances && move.progress.has_stored_chunks() && is_released(move))) {
      (*steps.Add() = move.progress.TakeStep()).set_id(entry->first.value);
      move.era.reset();  // The rows will say whether the step has counted.
    }
    entry = ends ? moves_.erase(entry) : std::next(entry);
  }
  if (steps.empty()) return OkStatus();
  next_commit_ = round.now + kMoveLook;
  const Status status = StatusOfOutcome(parts_.state.ProposeAndWait(std::move(command)));
  return status.code() == ErrorCode::kBusy ? OkStatus() : status;
}

void LayerMover::PutOff(Move& move, const Status& why) {
  const BootTime now = parts_.tasks.clock().Now();
  // An era or an epoch has begun meanwhile, and the next order names that one.
  const bool is_late =
      why.code() == ErrorCode::kTokenRefused || why.code() == ErrorCode::kStaleEpoch;
  if (move.obstacle.ok()) move.obstacle_since = now;
  move.obstacle = why;
  const bool is_lasting = why.code() == ErrorCode::kIoError || why.code() == ErrorCode::kCorruption;
  if (!is_late && move.failures++ == 1 && is_lasting) {
    LOG_WARN("cannot move layer layer={} inode={} reason=\"{}\"", move.order.layer(), move.file,
             why);
  }
  LOG_DEBUG("move postponed layer={} reason=\"{}\"", move.order.layer(), why);
  const int doublings = std::clamp(move.failures - 1, 0, is_lasting ? kMaxMoveRetryDoublings : 2);
  move.not_before = now + (is_late ? kMoveLook : kMoveRetry * (1 << doublings));
}

void LayerMover::Publish(const std::string& hold) {
  const BootTime now = parts_.tasks.clock().Now();
  if (now < next_report_ && !moves_.empty()) return;
  next_report_ = now + kMoveLook;
  std::erase_if(recent_bytes_,
                [&](const auto& entry) { return now - entry.first > kMoveRateWindow; });
  MoveReport report;
  size_t unreadable = 0;
  for (const auto& [layer, move] : moves_) {
    ++report.count;
    report.bytes_left += move.bytes_left;
    report.has_pool_changes |= !move.order.sources().empty() &&
                               move.order.sources(0).place().pool() != move.order.layout().pool();
    if (move.failures == 0 || now - move.obstacle_since < kObstacleIsShownAfter) continue;
    report.is_stuck |= now - move.obstacle_since >= kMoveIsStuckAfter;
    if (move.obstacle.code() != ErrorCode::kIoError) {
      if (report.obstacles.size() < 5) report.obstacles.insert(move.obstacle.message());
    } else if (++unreadable <= kMaxUnreadableFilesReported) {
      report.unreadable_files.insert(move.file);
      report.obstacles.insert("some chunks are lost, or their replicas differ: see 'cairn health'");
    }
  }
  if (!hold.empty()) report.obstacles.insert(hold);
  report.last_progress = last_progress_;
  if (!recent_bytes_.empty() && !moves_.empty()) {
    const std::chrono::duration<double> time = now - recent_bytes_.begin()->first;
    uint64_t bytes = 0;
    for (const auto& [when, size_bytes] : recent_bytes_) bytes += size_bytes;
    report.bytes_per_second =
        static_cast<uint64_t>(static_cast<double>(bytes) / std::max(time.count(), 1.0));
  }
  report.is_full = moves_.size() - unreadable >= kMaxKnownMoves;
  if (moves_.empty()) is_over_budget_ = false;
  task_.SetBacklog(moves_.size());
  {
    absl::MutexLock lock(&inbox_->mu);
    inbox_->known = moves_.size() - unreadable;
  }
  absl::MutexLock lock(&mu_);
  report_ = std::move(report);
}

}  // namespace cairn
