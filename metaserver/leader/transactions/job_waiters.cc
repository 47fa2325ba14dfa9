#include "metaserver/leader/transactions/job_waiters.h"

#include <algorithm>

#include "metaserver/machine/queues/jobs.h"

namespace cairn {
namespace {

constexpr Duration kLookAtWaiters = std::chrono::milliseconds(500);
constexpr size_t kMostWaiters = 65536;
constexpr size_t kMostWaitersOfUser = 16384;  // Root has no limit of its own.
constexpr int kMostDoublings = 16;

}  // namespace

uint64_t JobWaiters::CountReady(InodeId queue) const {
  const std::optional<v1::QueueRecord> record = FindQueue(*state_.View(), queue);
  return record ? CountJobs(*record, v1::JobRecord::READY) : kMostWaiters;  // They are to hear it.
}

Status JobWaiters::Wait(InodeId queue, uint32_t uid, Duration patience, std::function<void()> wake,
                        uint64_t seen_ready) {
  {
    absl::MutexLock lock(&mu_);
    if (is_stopped_) return {ErrorCode::kUnavailable, "the metaserver is stopping"};
    const auto of_user = count_by_user_.find(uid);
    const size_t own = of_user == count_by_user_.end() ? 0 : of_user->second;
    if (count_ >= kMostWaiters || (uid != 0 && own >= kMostWaitersOfUser)) {
      return Status::Error(ErrorCode::kBusy, "too many waiting workers: {} in total, {} of user {}",
                           count_, own, uid);
    }
    ++count_;
    ++count_by_user_[uid];
    lines_[queue].waiters.push_back({uid, clock_.Now() + patience, std::move(wake)});
  }
  tick_within_(kLookAtWaiters);
  if (CountReady(queue) > seen_ready) Wake(queue, 1);  // The job has come since the caller looked.
  return OkStatus();
}

void JobWaiters::Uncount(const Waiter& waiter) {
  --count_;
  if (--count_by_user_[waiter.uid] == 0) count_by_user_.erase(waiter.uid);
}

void JobWaiters::Wake(InodeId queue, size_t count) {
  std::vector<Waiter> woken;
  {
    absl::MutexLock lock(&mu_);
    const auto line = lines_.find(queue);
    if (line == lines_.end()) return;
    std::vector<Waiter>& waiters = line->second.waiters;
    for (; woken.size() < count && !waiters.empty(); waiters.pop_back()) {
      Uncount(woken.emplace_back(std::move(waiters.back())));
    }
    if (waiters.empty()) lines_.erase(line);
  }
  for (const Waiter& waiter : woken) waiter.wake();
}

void JobWaiters::WakeIf(const std::function<bool(const Waiter&)>& is_due) {
  std::vector<Waiter> woken;
  {
    absl::MutexLock lock(&mu_);
    for (auto& [queue, line] : lines_) {
      const auto due = std::ranges::stable_partition(line.waiters, std::not_fn(is_due));
      for (Waiter& waiter : due) Uncount(woken.emplace_back(std::move(waiter)));
      line.waiters.erase(due.begin(), due.end());
    }
    absl::erase_if(lines_, [](const auto& entry) { return entry.second.waiters.empty(); });
  }
  for (const Waiter& waiter : woken) waiter.wake();
}

Duration JobWaiters::RunOnce() {
  const BootTime now = clock_.Now();
  std::vector<InodeId> queues;
  {
    absl::MutexLock lock(&mu_);
    if (lines_.empty()) return std::chrono::hours(1);
    if (now < next_look_) return next_look_ - now;
    next_look_ = now + kLookAtWaiters;
    for (const auto& [queue, line] : lines_) queues.push_back(queue);
  }
  const bool leads = state_.Serves();
  WakeIf([&](const Waiter& waiter) { return !leads || waiter.until <= now; });
  // Those who were woken may have been dead, so twice as many are woken each time.
  for (const InodeId queue : queues) {
    const uint64_t ready = std::min<uint64_t>(CountReady(queue), kMostWaiters);
    absl::ReleasableMutexLock lock(&mu_);
    const auto line = lines_.find(queue);
    if (line == lines_.end()) continue;
    int& misses = line->second.misses;
    const size_t count = ready << misses;
    misses = ready == 0 ? 0 : std::min(misses + 1, kMostDoublings);
    lock.Release();
    Wake(queue, count);
  }
  return kLookAtWaiters;
}

void JobWaiters::Stop() {
  {
    absl::MutexLock lock(&mu_);
    is_stopped_ = true;
  }
  WakeIf([](const Waiter&) { return true; });
}

}  // namespace cairn
