// Chooses how long the kernel may cache a name (decision 0020).
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "common/clock.h"
#include "common/ids.h"

namespace cairn::fuse {

// Inodes share a fixed number of slots, so a collision can only shorten a timeout. Inode 0 stands
// for all inodes. Thread-compatible.
class NameTimeouts {
 public:
  static constexpr Duration kLong = std::chrono::seconds(1);
  static constexpr Duration kShort = std::chrono::milliseconds(10);
  static constexpr Duration kQuietTime = std::chrono::milliseconds(100);
  static constexpr Duration kShortPause = std::chrono::seconds(10);
  static constexpr Duration kStallPause = std::chrono::minutes(10);

  struct Found {
    InodeId inode;
    bool is_directory = false;
    Duration lease_left{};  // Of the inode itself.
    BootTime lookup_began;
  };

  void AllowLong() { allows_long_ = true; }
  bool allows_long() const { return allows_long_; }

  // Exceeds kShort only if neither inode has changed since kQuietTime before the lookup began.
  Duration Choose(InodeId directory, const Found& found) const;

  // The inode's lease has ended, or this mount is changing the directory.
  void OnChange(InodeId inode, BootTime now, Duration quiet_time = kQuietTime);
  void PauseShort(InodeId directory, BootTime now);
  // A request had to wait for a long timeout. Pauses those in the directory, and after a second
  // stall within a minute, everywhere.
  void OnStall(InodeId directory, BootTime now);

 private:
  static constexpr size_t kSlots = 1U << 14;
  struct Slot {
    BootTime long_from;
    BootTime short_from;
  };

  static size_t IndexOf(InodeId inode);

  bool allows_long_ = false;
  std::vector<Slot> slots_ = std::vector<Slot>(kSlots + 1);
  std::optional<BootTime> last_stall_;
};

}  // namespace cairn::fuse
