#include "metaserver/leader/sessions/lease_waits.h"

#include <algorithm>
#include <functional>

namespace cairn {
namespace {

constexpr size_t kMaxWaitsPerSession = 128;

}  // namespace

std::shared_ptr<void> LeaseWaits::Begin(SessionId waiter, SessionId holder, InodeId inode) {
  if (waiter == SessionId() || waiter == holder) return nullptr;
  const auto wait = std::make_shared<Wait>();
  wait->holder = holder;
  wait->inode = inode;
  wait->began = clock_.Now();
  auto& waits = waits_[waiter];
  if (waits.size() == kMaxWaitsPerSession) waits.pop_front();
  waits.push_back(wait);
  return {nullptr, [wait, &clock = clock_](void*) { wait->length = clock.Now() - wait->began; }};
}

std::vector<LeaseWaits::Summary> LeaseWaits::Summarize(SessionId waiter, Duration interval) const {
  const auto found = waits_.find(waiter);
  if (found == waits_.end()) return {};
  const auto& waits = found->second;
  const BootTime now = clock_.Now();
  if (waits.size() == kMaxWaitsPerSession)
    interval = std::min(interval, now - waits.front()->began);
  std::map<InodeId, Summary> by_inode;
  std::map<InodeId, Duration> uncounted;  // The part of the interval after the waits so far.
  for (const std::shared_ptr<Wait>& wait : waits) {
    const Duration began_ago = now - wait->began;
    const Duration ended_ago = began_ago - std::min(began_ago, wait->length.load());
    if (ended_ago >= interval) continue;
    Duration& left = uncounted.try_emplace(wait->inode, interval).first->second;
    const Duration added = std::max(std::min(began_ago, left) - ended_ago, Duration::zero());
    left = std::min(left, ended_ago);
    Summary& sum = by_inode[wait->inode];
    sum = {wait->inode, wait->holder, sum.waits + 1,
           sum.time_share + std::chrono::duration<double>(added) / interval};
  }
  std::vector<Summary> summaries;
  summaries.reserve(by_inode.size());
  for (const auto& [inode, summary] : by_inode) summaries.push_back(summary);
  std::ranges::sort(summaries, std::greater(), &Summary::time_share);
  return summaries;
}

}  // namespace cairn
