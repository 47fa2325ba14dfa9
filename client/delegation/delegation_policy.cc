#include "client/delegation/delegation_policy.h"

#include <algorithm>

namespace cairn::client {

namespace {

constexpr Duration kBusyTime = std::chrono::seconds(1);
constexpr Duration kPauseMemory = std::chrono::seconds(5);
constexpr uint32_t kLongestPause = 256;
constexpr size_t kMaxPauses = 4096;
// Scanning so many names costs about as much as one change that waits for the log.
constexpr uint32_t kNamesPerChange = 1024;
constexpr uint32_t kHashesPerChange = 4096;
constexpr uint32_t kLongestPauseForSize = DelegationPolicy::kMaxHashes / kHashesPerChange / 2;
// A delegation takes two entries of the log, and its recall delays another mount.
constexpr uint64_t kChangesThatPay = 16;

}  // namespace

bool DelegationPolicy::IsPauseOver(InodeId directory, BootTime now) {
  const auto found = pauses_.find(directory);
  if (found == pauses_.end()) return true;
  Pause& pause = found->second;
  if (now - pause.began >= kPauseMemory) {
    pauses_.erase(found);
    return true;
  }
  if (pause.left == 0) return true;
  --pause.left;
  return false;
}

uint32_t DelegationPolicy::NamesToAskFor(InodeId directory, BootTime now) {
  if (now - last_change_ >= kBusyTime) return 0;
  if (!IsPauseOver(InodeId(), now) || !IsPauseOver(directory, now)) return 0;
  return std::min(ChangesMadeDirectly(directory) * kNamesPerChange, kMaxNames);
}

uint32_t DelegationPolicy::HashesToAskFor(InodeId directory) const {
  return ChangesMadeDirectly(directory) * kHashesPerChange;
}

// The pauses have doubled, so together they were about twice as long as the last.
uint32_t DelegationPolicy::ChangesMadeDirectly(InodeId directory) const {
  const auto pause = pauses_.find(directory);
  return pause == pauses_.end() ? 1 : 2 * pause->second.length;
}

void DelegationPolicy::BeginPause(InodeId directory, uint32_t longest, BootTime now) {
  if (pauses_.size() >= kMaxPauses) pauses_.clear();
  Pause& pause = pauses_[directory];
  pause.length = std::clamp(2 * pause.length, 1u, longest);
  pause.left = pause.length;
  pause.began = now;
}

void DelegationPolicy::OnRefused(InodeId directory, BootTime now, bool has_too_many_names) {
  BeginPause(directory, has_too_many_names ? kLongestPauseForSize : kLongestPause, now);
}

void DelegationPolicy::OnRecalled(InodeId directory, uint64_t changes, BootTime now) {
  if (changes >= kChangesThatPay) {
    pauses_.erase(InodeId());
    pauses_.erase(directory);
    return;
  }
  // Mounts that take turns may do so in a new directory each time.
  BeginPause(InodeId(), kLongestPause, now);
  if (directory != InodeId()) BeginPause(directory, kLongestPause, now);
}

}  // namespace cairn::client
