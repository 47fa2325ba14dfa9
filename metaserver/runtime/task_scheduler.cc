#include "metaserver/runtime/task_scheduler.h"

#include <algorithm>
#include <utility>

#include "common/await.h"
#include "common/logging.h"
#include "common/retry.h"
#include "metaserver/runtime/replicated_state.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr Duration kSharedTick = std::chrono::seconds(1);
constexpr Duration kSlowRun = std::chrono::milliseconds(100);
constexpr Duration kServingCheckInterval = std::chrono::milliseconds(5);

bool IsOutageOrRestore(const Status& error) {
  return RetryClassOf(error.code()) != RetryClass::kFinal || error.code() == ErrorCode::kReadOnly;
}

}  // namespace

ScheduledTask::ScheduledTask(const Clock& clock, std::string name, TaskOptions options, Body body)
    : clock_(clock),
      options_(options),
      body_(std::move(body)),
      due_(clock.Now() + (options.scope == TaskScope::kOnDemand ? kUntilWoken : Duration::zero())),
      status_{std::move(name)} {}

void ScheduledTask::RunWithin(Duration delay) {
  const BootTime latest = clock_.Now() + delay;
  absl::MutexLock lock(&mu_);
  due_ = std::min(due_, latest);
}

void ScheduledTask::NoteProgress() {
  absl::MutexLock lock(&mu_);
  if (status_.last_progress) status_.last_progress = clock_.Now();
}

void ScheduledTask::NoteError(const Status& error) {
  if (error.code() == ErrorCode::kNotLeader) return;
  absl::MutexLock lock(&mu_);
  ++status_.errors;
  noted_error_ = error;
  noted_until_ = clock_.Now() + std::chrono::minutes(1);
}

TaskStatus ScheduledTask::status() const {
  absl::MutexLock lock(&mu_);
  TaskStatus copy = status_;
  copy.backlog = backlog_;
  if (copy.last_error.ok() && clock_.Now() < noted_until_) copy.last_error = noted_error_;
  return copy;
}

bool ScheduledTask::BeginIfDue() {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  if (is_stopped_ || status_.last_progress || now < due_) return false;
  status_.last_progress = now;
  due_ = now + kUntilWoken;
  has_batch_ = false;
  return true;
}

void ScheduledTask::RecordRun(BootTime began, const Status& result) {
  status_.last_end = clock_.Now();
  status_.last_duration = *status_.last_end - began;
  // A follower does not repeat the run, and would show this error forever.
  status_.last_error = result.code() == ErrorCode::kNotLeader ? OkStatus() : result;
  if (!result.ok()) ++status_.errors;
  // These causes have health codes of their own.
  if (result.ok() || IsOutageOrRestore(result) || result.code() == ErrorCode::kNoSpace) {
    status_.failing_since.reset();
  } else if (!status_.failing_since) {
    status_.failing_since = status_.last_end;
  }
}

void ScheduledTask::ClearStatus() {
  backlog_ = 0;
  status_.last_error = noted_error_ = OkStatus();
  status_.failing_since.reset();
}

bool ScheduledTask::WaitUntilDue() {
  absl::MutexLock lock(&mu_);
  while (!is_stopped_ && clock_.Now() < due_) {
    const auto changed = [this, planned = due_]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      return is_stopped_ || due_ != planned;
    };
    AwaitUntil(mu_, changed, Deadline::After(due_ - clock_.Now()));
  }
  return !is_stopped_;
}

ScheduledTask& TaskScheduler::Add(std::string name, TaskOptions options, ScheduledTask::Body body) {
  return tasks_.emplace_back(clock_, std::move(name), options, std::move(body));
}

ScheduledTask& TaskScheduler::EverySecond(std::string name, TaskScope scope,
                                          std::function<Status()> body) {
  ScheduledTask& task =
      Add(std::move(name), {scope}, [run = std::move(body)]() -> Result<Duration> {
        RETURN_IF_ERROR(run());
        return kSharedTick;
      });
  task.shares_tick_ = true;
  absl::MutexLock lock(&tick_mu_);
  if (tick_owner_ == nullptr) tick_owner_ = &task;
  return task;
}

std::vector<TaskStatus> TaskScheduler::Describe() const {
  std::vector<TaskStatus> all;
  all.reserve(tasks_.size());
  for (const ScheduledTask& task : tasks_) all.push_back(task.status());
  return all;
}

// ---- Terms, batches and restores ----

void TaskScheduler::Follow(ReplicatedState& state) {
  state_ = &state;
  CheckBecameReady();
  state.OnLeadership([this](Term term) { NoteLeadership(term); });
  state.OnBatchApplied([this] { NoteBatch(); });
}

void TaskScheduler::NoteLeadership(Term term) {
  for (const auto& hook : term_hooks_) hook(term);
  CheckBecameReady();  // A Raft snapshot replaces the rows without a batch.
  for (ScheduledTask& task : tasks_) {
    absl::MutexLock lock(&task.mu_);
    task.ClearStatus();
  }
  announced_term_ = term.value;
  WakeAll();
}

void TaskScheduler::NoteBatch() {
  for (const auto& hook : batch_hooks_) hook();
  if (CheckBecameReady()) WakeAll();
  if (!state_->Serves()) return;
  for (ScheduledTask& task : tasks_) {
    const std::optional<Duration>& delay = task.options_.after_batch;
    if (delay && !task.has_batch_.exchange(true)) task.RunWithin(*delay);
  }
}

// A restore begins only in an uninitialized cluster, so none can begin under a running leader task.
bool TaskScheduler::CheckBecameReady() {
  if (is_ready_) return false;
  const Result<v1::StateRecord> state = LoadState(*state_->View());
  is_ready_ = state && !state->cluster_id().empty() && !state->has_restore();
  return is_ready_;
}

void TaskScheduler::WakeAll() {
  for (ScheduledTask& task : tasks_) {
    if (task.shares_tick_ || task.options_.scope == TaskScope::kOnDemand) continue;
    task.RunWithin(task.options_.after_batch.value_or(Duration::zero()));
  }
}

// A new leader serves a moment after its term was announced, and no callback marks that moment.
bool TaskScheduler::IsAboutToServe() {
  uint64_t term = announced_term_;
  if (term == 0) return false;
  if (state_->ServingTerm().value != term) return true;
  announced_term_.compare_exchange_strong(term, 0);
  return false;
}

bool TaskScheduler::Allows(TaskScope scope) const {
  if (scope == TaskScope::kLeader) return is_ready_ && state_->Serves();
  return scope != TaskScope::kAnyLeader || state_->Serves();
}

// ---- Running ----

void TaskScheduler::RunIfDue(ScheduledTask& task) {
  if (!task.BeginIfDue()) return;
  const TaskOptions& options = task.options_;
  if (options.scope != TaskScope::kOnDemand && IsAboutToServe())
    task.RunWithin(kServingCheckInterval);
  const bool runs = Allows(options.scope);
  const BootTime began = clock_.Now();
  const Result<Duration> pause = runs ? task.body_() : Result<Duration>(kUntilWoken);
  if (!pause && IsOutageOrRestore(pause.error())) {
    LOG_DEBUG("task postponed task={} reason=\"{}\"", task.status().name, pause.error());
  } else if (!pause && pause.error().code() != task.status().last_error.code()) {
    LOG_WARN("task failed task={} reason=\"{}\"", task.status().name, pause.error());
  }
  absl::MutexLock lock(&task.mu_);
  if (runs) {
    task.RecordRun(began, internal::StatusOf(pause));
  } else {
    task.ClearStatus();
  }
  task.status_.last_progress.reset();
  // A rejected command is a batch too, which must not shorten the pause before its retry.
  if (!pause && options.after_batch) {
    task.has_batch_ = true;
    task.due_ = clock_.Now() + options.retry;
  }
  // Some tasks count ticks, so a late run is not followed by another at once.
  task.due_ = task.shares_tick_ ? TickAfter(clock_.Now() + kSharedTick / 2)
                                : std::min(task.due_, clock_.Now() + pause.value_or(options.retry));
}

Duration TaskScheduler::RunDue() {
  for (ScheduledTask& task : tasks_) RunIfDue(task);
  Duration pause = kUntilWoken;
  for (const ScheduledTask& task : tasks_) {
    absl::MutexLock lock(&task.mu_);
    if (!task.is_stopped_ && !task.status_.last_progress)
      pause = std::min(pause, task.due_ - clock_.Now());
  }
  return std::max(pause, Duration::zero());
}

void TaskScheduler::RunNow(std::string_view name) {
  const auto task =
      std::ranges::find_if(tasks_, [&](const auto& each) { return each.status().name == name; });
  CAIRN_CHECK(task != tasks_.end());
  task->Wake();
  RunIfDue(*task);
}

BootTime TaskScheduler::TickAfter(BootTime time) const {
  return created_ + ((time - created_) / kSharedTick + 1) * kSharedTick;
}

bool TaskScheduler::WaitForTick(const ScheduledTask* thread_of) {
  absl::MutexLock lock(&tick_mu_);
  if (tick_owner_ == thread_of) {
    tick_late_at_ = BootTime{Duration::max()};
    const BootTime now = clock_.Now();
    AwaitUntil(tick_mu_, absl::Condition(&ticks_stopped_), Deadline::After(TickAfter(now) - now));
  } else {
    const auto is_needed = [this]() ABSL_SHARED_LOCKS_REQUIRED(tick_mu_) {
      return tick_owner_ == nullptr || ticks_stopped_;
    };
    while (!AwaitUntil(tick_mu_, is_needed, Deadline::After(kUntilWoken))) continue;
    tick_owner_ = thread_of;
  }
  tick_late_at_ = clock_.Now() + kSlowRun;
  return !ticks_stopped_;
}

// Threads that are awake anyway call this, because a watchdog would cost a wake-up per second.
void TaskScheduler::ReplaceBlockedTickThread() {
  if (clock_.Now() < tick_late_at_.load()) return;
  absl::MutexLock lock(&tick_mu_);
  if (clock_.Now() >= tick_late_at_.load()) tick_owner_ = nullptr;
}

void TaskScheduler::RunTick() {
  for (const bool slow : {false, true}) {
    for (ScheduledTask& task : tasks_) {
      if (task.shares_tick_ && (task.status().last_duration > kSlowRun) == slow) RunIfDue(task);
    }
  }
}

void TaskScheduler::Start() {
  for (ScheduledTask& task : tasks_) {
    if (task.thread_) continue;
    if (task.shares_tick_) {
      task.thread_.emplace("task-tick", [this, &task] {
        while (WaitForTick(&task)) RunTick();
      });
    } else {
      task.thread_.emplace(task.status().name, [this, &task] {
        while (task.WaitUntilDue()) {
          ReplaceBlockedTickThread();
          RunIfDue(task);
        }
      });
    }
  }
}

void TaskScheduler::BeginStop() {
  if (is_stopping_.exchange(true)) return;
  for (const auto& hook : stop_hooks_) hook();
}

void TaskScheduler::Stop() {
  BeginStop();
  JoinThreads();
}

void TaskScheduler::JoinThreads() {
  {
    absl::MutexLock lock(&tick_mu_);
    ticks_stopped_ = true;
  }
  for (ScheduledTask& task : tasks_) {
    absl::MutexLock lock(&task.mu_);
    task.is_stopped_ = true;
  }
  for (ScheduledTask& task : tasks_) {
    if (task.thread_) task.thread_->Join();
  }
}

}  // namespace cairn
