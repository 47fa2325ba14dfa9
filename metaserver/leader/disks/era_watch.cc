#include "metaserver/leader/disks/era_watch.h"

#include <memory>
#include <string>

#include "metaserver/runtime/file_groups.h"

namespace cairn {
namespace {

// Heartbeats wake the task. These looks are for deadlines, and for disks that have gone.
constexpr Duration kEraLookForWaiters = std::chrono::milliseconds(50);
constexpr Duration kEraLook = std::chrono::milliseconds(500);
constexpr Duration kPromptAgainAfter = std::chrono::milliseconds(250);
// The disks that are not reached within this time hear the news with their next heartbeat.
constexpr Duration kPromptTime = std::chrono::milliseconds(100);

uint64_t EraAt(const EraProgress& progress, Eras::Stage stage) {
  if (stage == Eras::Stage::kFlushed) return progress.flushed;
  return stage == Eras::Stage::kPassed ? progress.passed : progress.synced;
}

Status CheckGroupsOfFile(const v1::FileMap& file, const MapSnapshot& map,
                         const std::map<PgId, std::string>& unsynced) {
  const std::optional<PgId> group =
      FindGroupOfFile(map, file, [&](PgId id) { return unsynced.contains(id); });
  return group ? Status(ErrorCode::kDeadlineExceeded, unsynced.at(*group)) : OkStatus();
}

}  // namespace

EraWatch::EraWatch(ReplicatedState& state, MapCache& maps, const ServerRegistry& registry,
                   AdmissionCache& admission, Prompt prompt, TaskScheduler& tasks)
    : state_(state),
      maps_(maps),
      registry_(registry),
      admission_(admission),
      prompt_(std::move(prompt)),
      clock_(tasks.clock()),
      task_(tasks.Add("era-watch", {TaskScope::kAlways}, [this] { return Tick(); })) {
  tasks.OnStop([this] { Stop(); });
}

void EraWatch::Stop() {
  {
    absl::MutexLock lock(&mu_);
    is_stopped_ = true;
  }
  TellWaiters(NotLeaderError());
}

void EraWatch::Hear(const v1::HeartbeatRequest& request, v1::HeartbeatResponse& response) {
  if (response.era() == 0) return;
  absl::ReleasableMutexLock lock(&mu_);
  response.set_sync_era(progress_.flush);
  const bool is_new = tally_.Note(request);
  lock.Release();
  if (is_new) task_.Wake();
}

uint64_t EraWatch::Reached(Stage stage) {
  absl::MutexLock lock(&mu_);
  return EraAt(progress_, stage);
}

void EraWatch::Await(Stage stage, uint64_t era, Deadline deadline,
                     std::function<void(const Status&)> done) {
  absl::ReleasableMutexLock lock(&mu_);
  const bool is_reached = EraAt(progress_, stage) >= era;
  if (is_reached || is_stopped_) {
    lock.Release();
    return done(is_reached ? OkStatus() : NotLeaderError());
  }
  waiters_.push_back({stage, era, deadline, std::move(done)});
  lock.Release();
  task_.Wake();
}

Eras::SyncCheck EraWatch::MakeSyncCheck(uint64_t era, uint64_t map_version) {
  const Result<std::shared_ptr<const MapSnapshot>> map = maps_.Get();
  if (!map) return [cause = map.error()](const v1::FileMap&) { return cause; };
  absl::MutexLock lock(&mu_);
  if (tally_.NoteLosses(**map) <= map_version && progress_.synced >= era) return nullptr;
  std::map<PgId, uint64_t> losses = tally_.losses();
  std::erase_if(losses, [&](const auto& loss) { return loss.second <= map_version; });
  return [map = *map, losses = std::move(losses), unsynced = tally_.FindUnsyncedGroups(**map, era),
          synced = progress_.synced](const v1::FileMap& file) {
    if (FindGroupOfFile(*map, file, [&](PgId id) { return losses.contains(id); })) {
      return PowerWasLost();
    }
    return file.write_era() < synced ? OkStatus() : CheckGroupsOfFile(file, *map, unsynced);
  };
}

bool EraWatch::LostPowerSince(uint64_t map_version) {
  const Result<std::shared_ptr<const MapSnapshot>> map = maps_.Get();
  if (!map.has_value()) return true;
  absl::MutexLock lock(&mu_);
  return tally_.NoteLosses(**map) > map_version;
}

Result<bool> EraWatch::Advance() {
  const Term term = state_.ServingTerm();
  if (term == Term()) return Fail(NotLeaderError());
  // The era is read first. A disk that is gone by now gets its next lease with that era.
  ASSIGN_OR_RETURN(const std::shared_ptr<const Admission> books, admission_.Get());
  if (books->era == 0) return false;
  ASSIGN_OR_RETURN(const std::shared_ptr<const MapSnapshot> map, maps_.Get());
  absl::ReleasableMutexLock lock(&mu_);
  tally_.NoteLosses(*map);
  EraProgress progress = tally_.Advance(progress_, books->era, books->sync_era, *map, registry_);
  lock.Release();
  // All disks look gone to a leader that was replaced (rule M6).
  if (!state_.LeaseHolds(term)) return true;
  const bool is_behind = progress.passed < books->era || progress.synced < books->sync_era;
  news_ = {books->era, progress.flush};
  absl::MutexLock again(&mu_);
  progress_ = std::move(progress);
  return is_behind;
}

bool EraWatch::TellWaiters(const Status& failure) {
  std::vector<std::pair<Waiter, Status>> ended;
  absl::ReleasableMutexLock lock(&mu_);
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    if (EraAt(progress_, waiter.stage) >= waiter.era) {
      ended.emplace_back(std::move(waiter), OkStatus());
    } else if (!failure.ok()) {
      ended.emplace_back(std::move(waiter), failure);
    } else if (waiter.deadline.Passed()) {
      const std::string& obstacle = progress_.obstacle;
      ended.emplace_back(std::move(waiter),
                         Status(ErrorCode::kDeadlineExceeded,
                                obstacle.empty() ? "the disks have not responded" : obstacle));
    } else {
      waiters_.push_back(std::move(waiter));
    }
  }
  task_.SetBacklog(waiters_.size());
  const bool any_waits = !waiters_.empty();
  lock.Release();
  for (const auto& [waiter, status] : ended) waiter.done(status);
  return any_waits;
}

void EraWatch::PromptLate() {
  if (news_ == prompted_news_ && clock_.Now() < prompt_again_) return;
  prompted_news_ = news_;
  prompt_again_ = clock_.Now() + kPromptAgainAfter;
  absl::ReleasableMutexLock lock(&mu_);
  const std::vector<ServerId> late = progress_.late;
  lock.Release();
  const Result<std::shared_ptr<const MapSnapshot>> map = maps_.Get();
  const Deadline deadline = Deadline::After(kPromptTime);
  for (const ServerId id : late) {
    if (!map.has_value() || deadline.Passed()) return;
    const v1::ServerRecord* disk = (*map)->FindServer(id);
    if (disk != nullptr && registry_.View(*disk).answers()) prompt_(*disk, deadline);
  }
}

Duration EraWatch::Tick() {
  const Result<bool> is_behind = Advance();
  if (TellWaiters(internal::StatusOf(is_behind))) {
    PromptLate();
    return kEraLookForWaiters;
  }
  return is_behind.value_or(state_.Serves()) ? kEraLook : kUntilWoken;
}

}  // namespace cairn
