#include "metaserver/leader/moves/move_starter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/cluster_version.h"
#include "common/logging.h"
#include "metaserver/leader/disks/cluster_shape.h"
#include "metaserver/leader/moves/move_backlog.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/rows/timers.h"
#include "metaserver/placement/failure_domains.h"
#include "metaserver/runtime/outcome.h"
#include "namespace/pools.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

constexpr size_t kTimersPerVisit = 4000;
constexpr size_t kTimersSampled = 16;
constexpr Duration kLoadIsRemembered = std::chrono::seconds(30);
constexpr Duration kWritePoolIsRemembered = std::chrono::minutes(1);
// While space is short, an open file moves once it has grown by this part of the pool, or by that
// size.
constexpr double kGrowthPartOfOpenFile = 0.01;
constexpr double kMaxGrowthOfOpenFile = 256 << 20;

void AddTimerStep(v1::LayerCommand::Kind kind, const MoveTimer& timer, v1::LayerCommand& command) {
  v1::LayerCommand::Step& step = *command.add_steps();
  step.set_kind(kind);
  step.set_id(timer.id.value);
  step.set_cursor(timer.due_ms);
}

}  // namespace

struct MoveStarter::Round {
  std::unique_ptr<ReadView> view;
  std::shared_ptr<const MapSnapshot> map;
  BootTime now;
  uint64_t now_ms = 0;
  std::map<PoolId, PoolFill> short_pools;
  size_t free_places = 0;
  v1::LayerCommand steps;  // These need no recall.
  bool has_due_layers = false;
  std::vector<FreezeQueue::Candidate> closed_files;
  std::vector<FreezeQueue::Candidate> open_files;
  std::map<InodeId, uint64_t> due_times;
};

MoveStarter::MoveStarter(MoveParts parts, LayerCollectorParts::RecallAndPropose recall_and_propose,
                         LayerMover& mover, LoadLimit& load_limit)
    : parts_(std::move(parts)),
      recall_and_propose_(std::move(recall_and_propose)),
      mover_(mover),
      load_limit_(load_limit),
      last_era_(parts_.tasks.clock().Now() + -kMoveEraPause) {
  parts_.tasks.EverySecond("move-starter", TaskScope::kLeader, [this] { return Tick(); });
}

Status MoveStarter::Tick() {
  Round round;
  ASSIGN_OR_RETURN(round.map, parts_.maps.Get());
  const bool may_move = round.map->pools.size() > 1 || mover_.wanted_era() != 0;
  if (round.map->cluster_version < kMovesClusterVersion || !may_move) return OkStatus();
  round.now = parts_.tasks.clock().Now();
  TakeOutcomes(round.now);
  round.view = parts_.state.View();
  round.now_ms = MillisecondsAfter(parts_.state.Now());
  RETURN_IF_ERROR(WatchSpace(round));
  const bool is_pressed = mover_.is_urgent() || mover_.is_over_budget();
  // The ticks are not exactly a second apart.
  const Duration rested = round.now - last_era_ + std::chrono::milliseconds(500);
  if (rested < (is_pressed ? kUrgentMoveEraPause : kMoveEraPause)) return OkStatus();
  round.free_places = under_way_.empty() ? mover_.CountFreePlaces() : 0;
  if (round.free_places > 0) RETURN_IF_ERROR(VisitTimers(round));
  return AdvanceEra(round);
}

void MoveStarter::TakeOutcomes(BootTime now) {
  freezes_.Prune(now);
  std::erase_if(under_way_, [&](const std::shared_ptr<Freeze>& freeze) {
    if (!freeze->has_ended) return false;
    has_freeze_failed_ = !freeze->has_succeeded;
    if (has_freeze_failed_) freezes_.NoteOutcome(freeze->chosen, /*is_frozen=*/false, now);
    for (const FreezeQueue::Candidate& file : freeze->chosen) {
      if (!has_freeze_failed_) freezes_.Forget(file.layer);
    }
    return true;
  });
}

MoveStarter::PoolFill MoveStarter::MeasureFill(const ClusterShape& disks, const v1::Pool& pool) {
  std::vector<DiskRoom> whole;
  std::vector<DiskRoom> available;
  for (const PlacementTarget* disk : ListDisksInService(disks, pool.disk_class())) {
    const uint64_t space = disk->available_bytes + disk->stored_bytes.value_or(0);
    whole.push_back({disk, static_cast<double>(std::min(space, disk->total_bytes))});
    available.push_back({disk, static_cast<double>(disk->available_bytes)});
  }
  const double space = FailureDomains(whole).RoomForFiles(pool.copies());
  if (space <= 0) return {};
  return {space, 1 - (FailureDomains(available).RoomForFiles(pool.copies()) / space)};
}

// A load may begin at any time, and has no timer before its first commit.
Status MoveStarter::WatchSpace(Round& round) {
  const auto is_coded = [](const auto& entry) { return entry.second.has_code(); };
  if (std::ranges::any_of(round.map->pools, is_coded)) write_pools_[kDefaultPool] = round.now;
  ASSIGN_OR_RETURN(const auto timers, ListMoveTimers(*round.view, "", kTimersSampled));
  for (const MoveTimer& timer : timers) {
    if (timer.is_layer || timer.due_ms == kMoveAtOnce) continue;
    ASSIGN_OR_RETURN(const auto file, FindInodeRow(*round.view, timer.id));
    if (file) write_pools_[PoolId(file->file().layout().pool())] = round.now;
  }
  std::erase_if(write_pools_, [&](const auto& entry) {
    return round.now - entry.second > kWritePoolIsRemembered;
  });
  const MoveReport report = mover_.report();
  const ClusterShape disks =
      write_pools_.empty() ? ClusterShape() : LookAtDisks(*round.map, parts_.registry);
  uint64_t rate = 0;
  for (const auto& [id, seen] : write_pools_) {
    const v1::Pool* pool = round.map->FindPool(id);
    const PoolFill fill = pool == nullptr ? PoolFill() : MeasureFill(disks, *pool);
    if (fill.space_bytes == 0) continue;
    if (fill.share > kUrgentFill) round.short_pools[id] = fill;
    const uint64_t own = ChooseLoadRate(fill.space_bytes, fill.share, report.has_pool_changes);
    rate = rate == 0 ? own : std::min(rate, own);
  }
  // Waiting is of no use while nothing can move.
  const bool has_progress =
      report.last_progress && round.now - *report.last_progress < kMoveEraPause;
  const bool is_held = !mover_.FindHold().empty() || (report.is_stuck && !has_progress);
  parts_.registry.SetMovesFreeSpace(!round.short_pools.empty() && !is_held &&
                                    (report.count > 0 || has_progress));
  // The sources lose their chunks an era after the last one has moved.
  const bool has_moved =
      report.last_progress && round.now - *report.last_progress < 2 * kMoveEraPause;
  const bool is_due = !timers.empty() && timers.front().due_ms <= round.now_ms;
  parts_.registry.SetFilesAreMoving(round.short_pools.empty() && !is_held && (is_due || has_moved));
  load_limit_.SetRate(is_held ? 0 : rate);
  mover_.SetUrgent(!round.short_pools.empty());
  mover_.SetLoading(round.now < loads_until_);
  return OkStatus();
}

Status MoveStarter::VisitTimers(Round& round) {
  ASSIGN_OR_RETURN(const std::vector<MoveTimer> timers,
                   ListMoveTimers(*round.view, std::exchange(next_timer_, {}), kTimersPerVisit));
  for (const MoveTimer& timer : timers) {
    if (round.free_places == 0 || (timer.due_ms > round.now_ms && round.short_pools.empty())) {
      return OkStatus();
    }
    RETURN_IF_ERROR(timer.is_layer ? VisitLayer(timer, round) : VisitFile(timer, round));
  }
  if (timers.size() == kTimersPerVisit) {
    next_timer_ =
        schema::MoveTimerKey(timers.back().due_ms, timers.back().is_layer, timers.back().id);
  }
  return OkStatus();
}

// A file that is only overwritten would free no space, so it always waits until it is idle.
Status MoveStarter::VisitFile(const MoveTimer& timer, Round& round) {
  ASSIGN_OR_RETURN(const auto file, FindInodeRow(*round.view, timer.id));
  bool is_due = false;
  FreezeQueue::Candidate candidate{timer.id, timer.id, Duration::max()};
  if (file && file->move_due_ms() == timer.due_ms) {
    ASSIGN_OR_RETURN(candidate.has_writer, HasWriter(*round.view, timer.id));
    is_due = timer.due_ms == kMoveAtOnce || IdleTimeOf(*file) <= round.now_ms;
    const auto pool = round.short_pools.find(PoolId(file->file().layout().pool()));
    if (!is_due && pool != round.short_pools.end()) {
      const double growth =
          candidate.has_writer
              ? std::min(pool->second.space_bytes * kGrowthPartOfOpenFile, kMaxGrowthOfOpenFile)
              : double{kMinLaterFileBytes};
      is_due = static_cast<double>(EstimateTopBytes(*round.view, *file)) >= growth;
      if (is_due) loads_until_ = round.now + kLoadIsRemembered;
    }
  }
  if (is_due && freezes_.IsDue(candidate, round.now)) {
    (candidate.has_writer ? round.open_files : round.closed_files).push_back(candidate);
    round.due_times[timer.id] = timer.due_ms;
    --round.free_places;
  } else if (!is_due && timer.due_ms <= round.now_ms) {
    AddTimerStep(v1::LayerCommand::POSTPONE_FILE, timer, round.steps);
  }
  return OkStatus();
}

Status MoveStarter::VisitLayer(const MoveTimer& timer, Round& round) {
  if (timer.due_ms > round.now_ms) {
    ASSIGN_OR_RETURN(const auto layer, FindLayer(*round.view, timer.id));
    if (!layer || !round.short_pools.contains(PoolId(layer->layout().pool()))) return OkStatus();
  }
  AddTimerStep(v1::LayerCommand::LAYER_DUE, timer, round.steps);
  round.has_due_layers = true;
  --round.free_places;
  return OkStatus();
}

void MoveStarter::BeginFreeze(std::vector<FreezeQueue::Candidate> due, const Round& round) {
  if (due.empty()) return;
  const std::shared_ptr<Freeze> freeze = under_way_.emplace_back(std::make_shared<Freeze>());
  freeze->chosen = freezes_.Choose(std::move(due));
  v1::Command command;
  command.mutable_layer()->set_with_sync(true);
  std::vector<InodeId> files;
  for (const FreezeQueue::Candidate& candidate : freeze->chosen) {
    files.push_back(candidate.file);
    AddTimerStep(v1::LayerCommand::FILE_DUE,
                 {round.due_times.at(candidate.file), false, candidate.file},
                 *command.mutable_layer());
  }
  recall_and_propose_(std::move(files), std::move(command), [freeze](const Status& status) {
    if (!status.ok()) LOG_DEBUG("move postponed reason=\"{}\"", status);
    freeze->has_succeeded = status.ok();
    freeze->has_ended = true;
  });
}

// A freeze brings an era along. One silent mount fails it, so files with writers have their own.
Status MoveStarter::AdvanceEra(Round& round) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(*round.view));
  const bool freezes = !round.closed_files.empty() || !round.open_files.empty();
  const bool is_wanted = round.has_due_layers || mover_.wanted_era() > state.books().sync_era();
  if (is_wanted && (!freezes || has_freeze_failed_)) {
    round.steps.add_steps()->set_kind(v1::LayerCommand::RAISE_ERA);
    round.steps.set_with_sync(true);
  }
  if (freezes || is_wanted) last_era_ = round.now;
  if (!round.steps.steps().empty()) {
    v1::Command command;
    *command.mutable_layer() = round.steps;
    const Result<v1::Outcome> outcome = parts_.state.ProposeAndWait(std::move(command));
    RETURN_IF_ERROR(StatusOfOutcome(outcome));
    if (round.steps.with_sync()) {  // This prompts the disks.
      parts_.eras.Await(Eras::Stage::kFlushed, outcome->era(), Deadline::After(kUrgentMoveEraPause),
                        [](const Status&) {});
    }
  }
  BeginFreeze(std::move(round.closed_files), round);
  BeginFreeze(std::move(round.open_files), round);
  return OkStatus();
}

}  // namespace cairn
