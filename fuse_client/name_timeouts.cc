#include "fuse_client/name_timeouts.h"

#include <algorithm>

#include "common/hash.h"

namespace cairn::fuse {

size_t NameTimeouts::IndexOf(InodeId inode) {
  return inode == InodeId() ? kSlots : MixBits(inode.value) % kSlots;
}

Duration NameTimeouts::Choose(InodeId directory, const Found& found) const {
  const Slot& all = slots_[kSlots];
  const Slot& parent = slots_[IndexOf(directory)];
  const Slot& child = slots_[IndexOf(found.inode)];
  const bool is_quiet =
      std::max({all.long_from, parent.long_from, child.long_from}) <= found.lookup_began;
  if (allows_long_ && is_quiet && found.lease_left > kShort)
    return std::min(kLong, found.lease_left);
  const bool is_paused = found.lookup_began < std::max(all.short_from, parent.short_from);
  return found.is_directory && !is_paused ? kShort : Duration::zero();
}

void NameTimeouts::OnChange(InodeId inode, BootTime now, Duration quiet_time) {
  BootTime& from = slots_[IndexOf(inode)].long_from;
  from = std::max(from, now + quiet_time);
}

void NameTimeouts::PauseShort(InodeId directory, BootTime now) {
  slots_[IndexOf(directory)].short_from = now + kShortPause;
}

void NameTimeouts::OnStall(InodeId directory, BootTime now) {
  slots_[IndexOf(directory)].long_from = now + kStallPause;
  if (last_stall_ && now - *last_stall_ < kLong) return;  // Both have waited for the same event.
  if (last_stall_ && now - *last_stall_ < std::chrono::minutes(1))
    slots_[kSlots].long_from = now + kStallPause;
  last_stall_ = now;
}

}  // namespace cairn::fuse
