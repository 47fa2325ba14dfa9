#include "chunkserver/replication/disk/disk_queue.h"

#include <algorithm>
#include <utility>

#include "common/await.h"

namespace cairn {
namespace {

// So many quarters of the threads may do each kind of DiskWork.
constexpr std::array<int, 3> kQuartersOfThreads = {2, 1, 3};
constexpr Duration kIdleWait = std::chrono::hours(1);
constexpr Duration kOverloadLatency = std::chrono::seconds(1);
constexpr Duration kOverloadMemory = std::chrono::seconds(10);

}  // namespace

void DiskQueue::Submit(DiskWork kind, Task task) {
  Add(kind, std::move(task), /*wakes_thread=*/true);
}

void DiskQueue::SubmitFromTask(DiskWork kind, Task task) {
  Add(kind, std::move(task), /*wakes_thread=*/false);
}

void DiskQueue::Add(DiskWork kind, Task task, bool wakes_thread) {
  const BootTime now = clock_.Now();
  const BootTime due = now + (kind == DiskWork::kRead ? kReadHandicap : Duration::zero());
  absl::ReleasableMutexLock lock(&mu_);
  if (stopped_) {
    lock.Release();
    return task();
  }
  lanes_[static_cast<size_t>(kind)].waiting.push_back({kind, now, due, std::move(task)});
  if (wakes_thread) StartJobs();
}

std::optional<DiskQueue::Job> DiskQueue::TakeJob() {
  if (running_ >= depth_) return std::nullopt;
  Lane* first = nullptr;
  for (size_t kind = 0; kind < lanes_.size(); ++kind) {
    Lane& lane = lanes_[kind];
    if (lane.waiting.empty() || lane.running >= depth_ * kQuartersOfThreads[kind] / 4) continue;
    if (first == nullptr || lane.waiting.front().due < first->waiting.front().due) first = &lane;
  }
  if (first == nullptr) return std::nullopt;
  Job job = std::move(first->waiting.front());
  first->waiting.pop_front();
  ++first->running;
  ++running_;
  return job;
}

void DiskQueue::StartJobs() {
  while (std::optional<Job> job = TakeJob()) {
    if (idle_.empty()) {
      Worker& worker = workers_.emplace_back();
      worker.thread = Thread("chunk-io", [this, &worker] { Work(worker); });
      idle_.push_back(&worker);
    }
    idle_.back()->running_due = job->due;
    idle_.back()->submitted = job->submitted;
    idle_.back()->job = std::move(job);
    idle_.pop_back();
  }
}

void DiskQueue::Work(Worker& worker) {
  while (std::optional<Job> job = AwaitJob(worker)) {
    job->task();
    job->task = nullptr;  // It may own anything, so it goes before the lock is taken.
    EndJob(worker, job->kind);
  }
}

std::optional<DiskQueue::Job> DiskQueue::AwaitJob(Worker& worker) {
  const auto is_needed = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return worker.job.has_value() || stopped_;
  };
  absl::MutexLock lock(&mu_);
  while (!is_needed()) AwaitUntil(mu_, is_needed, Deadline::After(kIdleWait));
  return std::exchange(worker.job, std::nullopt);
}

void DiskQueue::EndJob(Worker& worker, DiskWork kind) {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  if (now - worker.running_due.value_or(now) >= kOverloadLatency)
    overloaded_until_ = now + kOverloadMemory;
  completed_.Add(now - worker.submitted);
  worker.running_due.reset();
  --lanes_[static_cast<size_t>(kind)].running;
  --running_;
  idle_.push_back(&worker);
  StartJobs();
}

bool DiskQueue::IsOverloaded() const {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  return now < overloaded_until_ ||
         std::ranges::any_of(
             workers_,
             [now](const Worker& worker) {
               return now - worker.running_due.value_or(now) >= kOverloadLatency;
             });
}

DiskQueue::Timings DiskQueue::TakeTimings() {
  const BootTime now = clock_.Now();
  absl::MutexLock lock(&mu_);
  BootTime oldest = now;
  auto unfinished = static_cast<size_t>(running_);
  for (const Worker& worker : workers_) {
    if (worker.running_due) oldest = std::min(oldest, worker.submitted);
  }
  for (const Lane& lane : lanes_) {
    unfinished += lane.waiting.size();
    if (!lane.waiting.empty()) oldest = std::min(oldest, lane.waiting.front().submitted);
  }
  return {std::exchange(completed_, {}), unfinished, now - oldest};
}

bool DiskQueue::AwaitIdle(Deadline deadline) {
  const auto is_idle = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return running_ == 0; };
  absl::MutexLock lock(&mu_);
  return is_idle() || AwaitUntil(mu_, is_idle, deadline);
}

void DiskQueue::YieldToClients() {
  const auto has_room = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return running_ < depth_ / 4; };
  absl::MutexLock lock(&mu_);
  if (!has_room()) AwaitUntil(mu_, has_room, Deadline::After(kBackgroundPatience));
}

void DiskQueue::Stop() {
  const auto is_idle = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return running_ == 0; };
  std::list<Worker> workers;
  {
    absl::MutexLock lock(&mu_);
    while (!is_idle()) AwaitUntil(mu_, is_idle, Deadline::After(kIdleWait));
    stopped_ = true;
    workers.swap(workers_);
    idle_.clear();
  }
  for (Worker& worker : workers) worker.thread.Join();
}

}  // namespace cairn
