#include "metaserver/leader/reclaim/freeze_queue.h"

#include <algorithm>
#include <utility>

namespace cairn {
namespace {

constexpr Duration kFreezeRetry = std::chrono::seconds(10);
constexpr int kMostQuietDoublings = 9;
constexpr int kMostFreezeFailures = 4;

}  // namespace

bool FreezeQueue::IsDue(const Candidate& candidate, BootTime now) {
  const auto [entry, is_new] = waits_.try_emplace(candidate.layer);
  Wait& wait = entry->second;
  if (is_new) wait.busy_freeze_at = now + kFirstBusyFreeze;
  wait.asked = now;
  if (now < wait.not_before) return false;
  const int doublings = std::min(wait.freezes, kMostQuietDoublings);
  return candidate.quiet >= kQuietBeforeFreeze * (1 << doublings) || now >= wait.busy_freeze_at;
}

std::vector<FreezeQueue::Candidate> FreezeQueue::Choose(std::vector<Candidate> due) {
  if (due.empty()) return due;
  const auto rank = [this](const Candidate& candidate) {
    return std::pair(waits_[candidate.layer].failures, candidate.has_writer);
  };
  const auto best = rank(*std::ranges::min_element(due, {}, rank));
  std::erase_if(due, [&](const Candidate& candidate) { return rank(candidate) != best; });
  due.resize(std::min(due.size(), kMostFilesFrozenAtOnce >> (3 * best.first)));
  return due;
}

void FreezeQueue::NoteOutcome(const std::vector<Candidate>& chosen, bool is_frozen, BootTime now) {
  for (const Candidate& candidate : chosen) {
    Wait& wait = waits_[candidate.layer];
    wait.asked = now;
    wait.failures = is_frozen ? 0 : std::min(wait.failures + 1, kMostFreezeFailures);
    if (is_frozen) {
      ++wait.freezes;
      wait.busy_freeze_at = now + kBusyFreezeEvery;
    } else {
      wait.not_before = now + kFreezeRetry;
    }
  }
}

void FreezeQueue::Prune(BootTime now) {
  if (now - pruned_ < kFirstBusyFreeze) return;
  pruned_ = now;
  std::erase_if(waits_,
                [now](const auto& entry) { return now - entry.second.asked > kBusyFreezeEvery; });
}

}  // namespace cairn
