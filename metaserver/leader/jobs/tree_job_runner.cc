#include "metaserver/leader/jobs/tree_job_runner.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/logging.h"
#include "common/printable.h"
#include "common/retry.h"
#include "metaserver/leader/snapshots/cold_files.h"
#include "metaserver/leader/snapshots/snapshot_taker.h"
#include "metaserver/machine/jobs/job_target.h"
#include "metaserver/machine/jobs/tree_job_steps.h"
#include "metaserver/machine/rows/seeded_bug.h"
#include "metaserver/machine/rows/tree_job_rows.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

constexpr Duration kPauseAfterJobStep = std::chrono::milliseconds(250);
constexpr Duration kLongestJobPause = std::chrono::seconds(5);
constexpr int kMostJobStepFailures = 30;

// The changes of others wait while a step is applied, so it is short while there are any.
constexpr uint32_t kInodesPerQuietStep = 1000;
constexpr uint32_t kInodesPerBusyStep = 100;
constexpr Duration kBusyAfterOtherChange = std::chrono::seconds(1);

v1::Command TreeJobStep(v1::TreeJobCommand::Kind kind, uint64_t id) {
  v1::Command command;
  command.mutable_tree_job()->set_kind(kind);
  command.mutable_tree_job()->set_id(id);
  return command;
}

v1::Command TreeJobFailure(uint64_t id, const Status& cause) {
  v1::Command command = TreeJobStep(v1::TreeJobCommand::FAIL, id);
  command.mutable_tree_job()->set_code(static_cast<uint32_t>(cause.code()));
  command.mutable_tree_job()->set_message(Printable(cause.message()));
  return command;
}

}  // namespace

Status AsFinalFailure(const Status& status) {
  if (status.code() != ErrorCode::kDeadlineExceeded) return status;
  return {ErrorCode::kIoError, status.message()};
}

TreeJobRunner::TreeJobRunner(const Parts& parts, TaskScheduler& tasks)
    : parts_(parts),
      task_(tasks.Add("tree-jobs", {.retry = kLongestJobPause}, [this] { return RunOnce(); })) {}

// ---- Requests ----

Proposer::Done TreeJobRunner::AnswerWithJob(Done done) {
  return [this, done = std::move(done)](const Result<v1::Outcome>& outcome) {
    if (!outcome) return done(Fail(outcome.error()));
    const Result<v1::TreeJobRecord> job = LoadTreeJob(*parts_.state.View(), outcome->tree_job());
    if (!job || !job->is_instant()) task_.Wake();
    done(job);
  };
}

void TreeJobRunner::StartJob(v1::TreeJobOrder order, Done done) {
  order.DiscardUnknownFields();  // A later release would apply them otherwise (rule M7).
  v1::Command start = TreeJobStep(v1::TreeJobCommand::START, 0);
  *start.mutable_tree_job()->mutable_order() = order;
  start.mutable_tree_job()->set_is_in_place(order.is_in_place());
  const InodeId source(order.inode());
  const Proposer::Done answer = AnswerWithJob(std::move(done));
  if (IsInSnapshot(source) || !LoadRegularFile(*parts_.state.View(), source)) {
    return recalling_proposer_.Propose(std::move(start), order, answer);
  }
  // Making a file cold makes every disk flush, so a request that must fail does not get so far.
  const Status tried = internal::StatusOf(TryTreeJobStep(start, parts_.state));
  if (!tried.ok() && tried.code() != ErrorCode::kBusy) return answer(Fail(tried));
  StartWithLiveFile(std::move(start), answer);
}

void TreeJobRunner::StartWithLiveFile(v1::Command start, const Proposer::Done& done) {
  const v1::TreeJobOrder& order = start.tree_job().order();
  if (order.replaces()) {
    return done(Fail(ErrorCode::kInvalidArgument,
                     "a clone of a live file cannot replace an existing target"));
  }
  const Term term = parts_.state.ServingTerm();
  if (term == Term()) return done(Fail(NotLeaderError()));
  start.set_only_in_term(term.value);
  const auto propose = [this, start, done](Result<ColdHold> hold) mutable {
    if (!hold) return done(Fail(AsFinalFailure(hold.error())));
    start.mutable_tree_job()->set_synced_era(hold->synced_era);
    parts_.proposer.Propose(std::move(start), done, std::move(hold->change));
  };
  parts_.cold_files.Hold(InodeId(order.inode()), {InodeId(order.directory())}, propose);
}

void TreeJobRunner::Cancel(uint64_t id, Done done) {
  parts_.proposer.Propose(TreeJobFailure(id, {ErrorCode::kCancelled, "the job was cancelled"}),
                          AnswerWithJob(std::move(done)));
}

// ---- Steps ----

Result<Duration> TreeJobRunner::RunOnce() {
  // A view that is older than the end of a step would have that step made again.
  std::map<uint64_t, Drive> drives;
  {
    absl::MutexLock lock(&mu_);
    drives = drives_;
  }
  const std::unique_ptr<ReadView> view = parts_.state.View();
  const Result<v1::StateRecord> state = LoadState(*view);
  RETURN_IF_ERROR(state);
  task_.SetBacklog(state->books().tree_job_count());
  if (state->books().tree_job_count() == 0 && drives.empty()) return kUntilWoken;
  Result<std::vector<v1::TreeJobRecord>> jobs = FindTreeJobs(*view);
  RETURN_IF_ERROR(jobs);
  std::erase_if(*jobs, [](const auto& job) { return job.state() == v1::TreeJobRecord::ENDED; });
  ForgetEnded(*jobs);
  std::ranges::stable_sort(*jobs, {}, [&](const auto& job) { return drives[job.id()].due; });
  Duration pause = kUntilWoken;
  for (const v1::TreeJobRecord& job : *jobs) {
    const Drive& drive = drives[job.id()];
    if (drive.is_under_way) continue;
    const Duration wait = drive.due - parts_.clock.Now();
    pause = std::min(pause, wait > Duration::zero()
                                ? wait
                                : BeginStep(*view, job, drive.fatal, state->applied_index()));
  }
  return pause;
}

void TreeJobRunner::ForgetEnded(const std::vector<v1::TreeJobRecord>& running) {
  absl::MutexLock lock(&mu_);
  std::erase_if(drives_, [&](const auto& drive) {
    return !drive.second.is_under_way &&
           std::ranges::find(running, drive.first, &v1::TreeJobRecord::id) == running.end();
  });
}

Duration TreeJobRunner::BeginStep(const ReadView& view, const v1::TreeJobRecord& job,
                                  const Status& fatal, uint64_t applied_index) {
  using Job = v1::TreeJobRecord;
  const auto found = FindSnapshotOfJob(view, job);
  if (!found) return kLongestJobPause;
  const std::optional<v1::SnapshotRow>& snapshot = *found;
  const bool fails = !fatal.ok() && !IsDecided(job);
  const bool takes =
      job.state() == Job::WAITING && (!snapshot || snapshot->state() != v1::SnapshotRow::READY);
  const bool removes = IsDecided(job) && snapshot.has_value() &&
                       !(MetaBugIs(MetaBug::kJobKeepsSnapshot) && job.code() != 0);
  const bool has_turn = !fails && !takes && !removes && job.state() != Job::BUILT;
  v1::Command step =
      TreeJobStep(IsDecided(job) ? v1::TreeJobCommand::CLEAN : v1::TreeJobCommand::BUILD, job.id());
  step.mutable_tree_job()->set_is_in_place(job.order().is_in_place());
  {
    absl::MutexLock lock(&mu_);
    if (has_turn) {
      if (turn_began_) return kUntilWoken;  // Its end wakes the task.
      if (const BootTime now = parts_.clock.Now(); now < next_turn_) return next_turn_ - now;
      step.mutable_tree_job()->set_most_inodes(BeginTurn(applied_index));
    }
    drives_[job.id()].is_under_way = true;
  }
  const auto end = [this, id = job.id(), has_turn](const auto& result) {
    EndStep(id, internal::StatusOf(result), has_turn);
  };
  if (fails) {
    LOG_WARN("job failed job={} error={}", job.id(), fatal);
    parts_.proposer.Propose(TreeJobFailure(job.id(), fatal), end);
  } else if (takes) {
    parts_.taker.Take(InodeId(job.order().inode()), SnapshotOriginOf(job), end);
  } else if (snapshot && removes) {
    parts_.taker.Remove(*snapshot, end);
  } else if (has_turn && !job.has_live_links()) {
    parts_.proposer.Propose(std::move(step), end);
  } else {
    if (!has_turn) step.mutable_tree_job()->set_kind(v1::TreeJobCommand::PUBLISH);
    recalling_proposer_.Propose(std::move(step), job.order(), end);
  }
  return kUntilWoken;
}

uint32_t TreeJobRunner::BeginTurn(uint64_t applied_index) {
  const BootTime now = parts_.clock.Now();
  if (applied_index > quiet_index_) others_write_until_ = now + kBusyAfterOtherChange;
  quiet_index_ = applied_index + 1;
  turn_began_ = now;
  return now < others_write_until_ ? kInodesPerBusyStep : kInodesPerQuietStep;
}

void TreeJobRunner::EndStep(uint64_t id, const Status& status, bool had_turn) {
  if (!status.ok() && status.code() != ErrorCode::kBusy) task_.NoteError(status);
  {
    absl::MutexLock lock(&mu_);
    const BootTime now = parts_.clock.Now();
    if (had_turn && turn_began_) {
      // Others get at least half of the time of the applying thread.
      const Duration took = now - *std::exchange(turn_began_, std::nullopt);
      next_turn_ = now < others_write_until_ ? now + std::min(took, kLongestJobPause) : now;
    }
    Drive& drive = drives_[id];
    drive.is_under_way = false;
    drive.failures = status.ok() ? 0 : drive.failures + 1;
    drive.due = now + std::min<Duration>(kPauseAfterJobStep * drive.failures, kLongestJobPause);
    const bool gives_up =
        !MayRetryPeerCall(status.code()) || drive.failures == kMostJobStepFailures;
    if (!status.ok() && gives_up && drive.fatal.ok()) {
      drive.fatal = status;
      drive.due = now;
    }
  }
  task_.Wake();
}

}  // namespace cairn
