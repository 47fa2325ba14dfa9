#include "metaserver/leader/snapshots/schedules.h"

#include <algorithm>
#include <utility>

#include "common/logging.h"
#include "metaserver/leader/access/snapshot_rights.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/retention.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

// Each command that passes the gate is compared with all trees that are paused.
constexpr size_t kMostRunningSchedules = 64;
constexpr Duration kShortestScheduleGap = std::chrono::seconds(1);
constexpr Duration kScheduleRetry = std::chrono::seconds(30);
// A new leader learns the free space from heartbeats.
constexpr Duration kWaitForHeartbeats = std::chrono::seconds(2);
constexpr Duration kLongestWaitForHeartbeats = std::chrono::seconds(10);
constexpr uint64_t kLeastFreePercent = 5;

Duration IntervalOf(const v1::SnapshotSchedule& schedule) {
  return std::chrono::seconds(schedule.every_seconds());
}

// A snapshot that seems to come from the future delays the next one by one interval, and no more.
Duration TimeUntilNext(const std::vector<v1::SnapshotRow>& snapshots,
                       const v1::SnapshotSchedule& schedule, const v1::Time& now) {
  const auto is_own = [&](const v1::SnapshotRow& row) { return IsOfSchedule(row, schedule); };
  const auto newest = std::find_if(snapshots.rbegin(), snapshots.rend(), is_own);
  if (newest == snapshots.rend()) return Duration::zero();
  const int64_t last = std::min(newest->time().seconds(), now.seconds());
  return std::chrono::seconds(
      std::max<int64_t>(NextSnapshotSeconds(schedule, last) - now.seconds(), 0));
}

}  // namespace

void Schedules::Load() {
  numbers_.clear();
  loaded_at_ = parts_.clock.Now();
  {
    absl::MutexLock lock(&mu_);
    troubles_.clear();
  }
  const auto begin = [&](std::string_view key, const v1::SnapshotSchedule& schedule) {
    Begin(schema::KeyInode(key), schedule);
  };
  const Status loaded =
      VisitRows<v1::SnapshotSchedule>(*parts_.state.View(), schema::kSchedulePrefix, begin);
  if (!loaded.ok()) LOG_ERROR("cannot load snapshot schedules error={}", loaded);
}

void Schedules::NoteChange(InodeId directory) {
  parts_.loop.Post([this, directory] {
    const auto row =
        LoadRow<v1::SnapshotSchedule>(*parts_.state.View(), schema::ScheduleKey(directory));
    numbers_.erase(directory);
    SetTrouble(directory, internal::StatusOf(row));
    if (!row) return;
    if (const std::optional<v1::SnapshotSchedule>& schedule = *row) Begin(directory, *schedule);
  });
}

void Schedules::Begin(InodeId directory, const v1::SnapshotSchedule& schedule) {
  if (const Status valid = CheckSchedule(schedule); !valid.ok())
    return SetTrouble(directory, valid);
  const auto snapshots = FindSnapshots(*parts_.state.View(), directory);
  const Duration wait =
      snapshots ? TimeUntilNext(*snapshots, schedule, parts_.state.Now()) : Duration::zero();
  numbers_[directory] = ++last_number_;
  Plan({directory, parts_.LeadingTerm(), last_number_, parts_.clock.Now() + wait, schedule});
}

bool Schedules::IsCurrent(const Round& round) const {
  const auto found = numbers_.find(round.directory);
  return found != numbers_.end() && found->second == round.number &&
         parts_.CheckLeadsIn(round.term).ok();
}

// Those that are due together begin in one task, and so may share an era.
void Schedules::Plan(Round round) {
  if (!IsCurrent(round)) return;
  const Duration wait = std::max(round.due - parts_.clock.Now(), Duration::zero());
  parts_.loop.RunAfter(wait, [this, round = std::move(round)] {
    waiting_.push_back(round);
    parts_.loop.Post([this] { RunWaiting(); });
  });
}

void Schedules::RunWaiting() {
  while (!waiting_.empty() && running_ < kMostRunningSchedules) {
    const Round round = std::move(waiting_.front());
    waiting_.pop_front();
    if (IsCurrent(round)) Run(round);
  }
}

// The directory may have got another owner or a quota since the schedule was set.
Status Schedules::CheckMayRun(const Round& round) const {
  RETURN_IF_ERROR(CheckScheduleMayRun(*parts_.state.View(), round.directory, round.schedule));
  const Result<ClusterSpace::Space> space = parts_.space.CurrentSpace();
  if (!space || space->available_bytes >= space->total_bytes / 100 * kLeastFreePercent) {
    return OkStatus();
  }
  return Status::Error(ErrorCode::kNoSpace, "the cluster is more than {} % full",
                       100 - kLeastFreePercent);
}

void Schedules::Run(const Round& round) {
  if (parts_.clock.Now() < loaded_at_ + kLongestWaitForHeartbeats &&
      parts_.space.CurrentSpace().value_or(ClusterSpace::Space()).total_bytes == 0) {
    return parts_.loop.RunAfter(kWaitForHeartbeats, [this, round] { Plan(round); });
  }
  const Status may = CheckMayRun(round);
  if (may.code() == ErrorCode::kNotFound) return Drop(round.directory);
  ++running_;
  if (!may.ok()) return Prune(round, may);
  v1::SnapshotOrigin origin;
  origin.set_maker(v1::SnapshotOrigin::SCHEDULE);
  origin.set_uid(round.schedule.uid());
  origin.set_is_restricted(round.schedule.is_restricted());
  taker_.Take(round.directory, origin, [this, round](const Result<v1::SnapshotRow>& taken) {
    Prune(round, internal::StatusOf(taken));
  });
}

// A round that has taken nothing prunes too, because that may be what makes room for the next.
void Schedules::Prune(const Round& round, const Status& taken) {
  const auto snapshots = FindSnapshots(*parts_.state.View(), round.directory);
  if (!snapshots || !IsCurrent(round)) return End(round, internal::StatusOf(snapshots));
  std::vector<v1::SnapshotRow> pruned = ChooseToPrune(*snapshots, round.schedule);
  const v1::Time now = parts_.state.Now();
  std::erase_if(pruned, [&](const auto& each) { return IsSpared(each, round.schedule, now); });
  if (pruned.empty()) return End(round, taken);
  taker_.Remove(pruned.front(), [this, round, taken](const Status& removed) {
    removed.ok() ? Prune(round, taken) : End(round, removed);
  });
}

// Rounds that were missed are not made up for.
void Schedules::End(Round round, const Status& status) {
  --running_;
  if (!waiting_.empty()) parts_.loop.Post([this] { RunWaiting(); });
  if (!IsCurrent(round)) return;
  SetTrouble(round.directory, status);
  if (!status.ok()) parts_.loop.NoteError(status);
  const BootTime now = parts_.clock.Now();
  const Duration interval = IntervalOf(round.schedule);
  round.due = status.ok() ? round.due + interval : now + std::min(interval, kScheduleRetry);
  round.due = round.due <= now ? now + interval : std::max(round.due, now + kShortestScheduleGap);
  if (status.ok() && round.schedule.has_at_seconds()) {
    const int64_t seconds = parts_.state.Now().seconds();
    round.due = now + std::chrono::seconds(NextSnapshotSeconds(round.schedule, seconds) - seconds);
  }
  Plan(std::move(round));
}

// The directory has gone. If this fails, the next leader meets the row again.
void Schedules::Drop(InodeId directory) {
  numbers_.erase(directory);
  SetTrouble(directory, OkStatus());
  v1::Command command;
  v1::SnapshotCommand::Step& step = *command.mutable_snapshot()->add_steps();
  step.set_kind(v1::SnapshotCommand::SCHEDULE);
  step.set_directory(directory.value);
  parts_.proposer.Propose(std::move(command), [](const Result<v1::Outcome>&) {});
}

void Schedules::SetTrouble(InodeId directory, const Status& status) {
  if (!status.ok())
    LOG_WARN("scheduled snapshot failed directory={} cause=\"{}\"", directory, status);
  absl::MutexLock lock(&mu_);
  status.ok() ? void(troubles_.erase(directory)) : void(troubles_[directory] = status.message());
}

std::map<InodeId, std::string> Schedules::Troubles() const {
  absl::MutexLock lock(&mu_);
  return troubles_;
}

}  // namespace cairn
