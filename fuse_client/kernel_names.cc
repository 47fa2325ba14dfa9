#include "fuse_client/kernel_names.h"

#include <algorithm>
#include <ctime>
#include <utility>

namespace cairn::fuse {

namespace {

constexpr size_t kMaxGrants = 4096;
constexpr size_t kMaxPauses = 1u << 16;
constexpr Duration kSweepInterval = std::chrono::milliseconds(100);
// Taking a reply costs microseconds. A thread that has run this much longer is past it.
constexpr Duration kRunTimePastReply = std::chrono::milliseconds(2);

Duration DurationOf(const timespec& time) {
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

}  // namespace

BootTime TickClock::Now() const {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
  return {DurationOf(now)};
}

Duration TickClock::Tick() {
  timespec tick{};
  clock_getres(CLOCK_MONOTONIC_COARSE, &tick);
  return DurationOf(tick);
}

bool KernelNames::Grant::IsIn(InodeId directory) const {
  return directory == InodeId() || std::ranges::count(names, directory, &Name::directory) > 0;
}

bool KernelNames::IsPaused(InodeId directory, BootTime now) const {
  const auto pause = pauses_.find(directory);
  return pause != pauses_.end() && now < pause->second;
}

std::optional<uint64_t> KernelNames::BeginGrant(uint32_t thread, Name name, InodeId child) {
  absl::MutexLock lock(&mu_);
  if (!enabled_ || thread == 0) return std::nullopt;  // 0 is outside our PID namespace.
  const BootTime now = clock_.Now();
  Expire(now);
  if (IsPaused(InodeId(), now) || IsPaused(name.directory, now)) return std::nullopt;
  if (untaken_.size() + taken_.size() >= kMaxGrants) return std::nullopt;
  const auto [place, is_new] = untaken_.try_emplace(thread);
  if (!is_new) return std::nullopt;
  Grant& grant = place->second;
  grant.number = ++last_number_;
  grant.names.push_back(std::move(name));
  grant.child = child;
  return grant.number;
}

void KernelNames::EndGrant(uint32_t thread, uint64_t number, bool granted) {
  absl::MutexLock lock(&mu_);
  const auto found = untaken_.find(thread);
  if (found == untaken_.end() || found->second.number != number) return;  // It is taken already.
  if (!granted) return untaken_.erase(found);
  found->second.written = true;
  found->second.ends = clock_.Now() + kMaxTakeTime;
}

void KernelNames::OnRequest(uint32_t thread) {
  absl::MutexLock lock(&mu_);
  const auto found = untaken_.find(thread);
  if (found != untaken_.end()) MarkTaken(found, clock_.Now());
}

// The kernel rounds the timeout up to whole ticks, and keeps the name during the last one.
void KernelNames::MarkTaken(ByThread::iterator untaken, BootTime now) {
  untaken->second.ends = now + kTimeout + 2 * tick_;
  taken_.push_back(std::move(untaken->second));
  untaken_.erase(untaken);
}

void KernelNames::Expire(BootTime now) {
  while (!taken_.empty() && taken_.front().ends <= now) taken_.pop_front();
  if (now - swept_ < kSweepInterval) return;
  swept_ = now;
  absl::erase_if(untaken_,
                 [&](const auto& one) { return one.second.written && one.second.ends <= now; });
  absl::erase_if(pauses_, [&](const auto& pause) { return pause.second <= now; });
}

std::optional<InodeId> KernelNames::OnRename(const Name& from, const Name& to) {
  std::optional<InodeId> child;
  const auto follow = [&](Grant& grant) {
    if (std::ranges::count(grant.names, from) == 0) return;
    if (std::ranges::count(grant.names, to) == 0) grant.names.push_back(to);
    child = grant.child;
  };
  absl::MutexLock lock(&mu_);
  Expire(clock_.Now());
  for (Grant& grant : taken_) follow(grant);
  for (auto& [thread, grant] : untaken_) follow(grant);
  return child;
}

// A written reply makes its thread runnable, and the thread takes it before it rests again.
void KernelNames::ObserveThreads(InodeId directory) {
  std::vector<std::pair<uint32_t, uint64_t>> waiting;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [thread, grant] : untaken_) {
      if (grant.written && grant.IsIn(directory)) waiting.emplace_back(thread, grant.number);
    }
  }
  for (const auto& [thread, number] : waiting) {
    const ThreadActivity activity = observe_(thread);
    absl::MutexLock lock(&mu_);
    const auto found = untaken_.find(thread);
    if (found == untaken_.end() || found->second.number != number) continue;
    std::optional<Duration>& first = found->second.run_time;
    if (!first) first = activity.run_time;
    const bool has_run =
        first && activity.run_time && *activity.run_time - *first >= kRunTimePastReply;
    if (activity.rests || has_run) MarkTaken(found, clock_.Now());
  }
}

bool KernelNames::Poll(InodeId directory) {
  ObserveThreads(directory);
  return Recall(directory);
}

bool KernelNames::Recall(InodeId directory) {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  Expire(now);
  const auto is_taken_there = [&](const Grant& grant) { return grant.IsIn(directory); };
  const auto is_untaken_there = [&](const auto& one) { return one.second.IsIn(directory); };
  if (std::ranges::none_of(taken_, is_taken_there) &&
      std::ranges::none_of(untaken_, is_untaken_there)) {
    return true;
  }
  pauses_[pauses_.size() < kMaxPauses ? directory : InodeId()] = now + kPause;
  return false;
}

}  // namespace cairn::fuse
