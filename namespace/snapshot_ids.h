// The numbers of inodes in snapshots. They differ from those of the live inodes and of other
// snapshots, for the kernel and for st_ino (decision 0050).
#pragma once

#include <cstdint>
#include <string_view>

#include "common/ids.h"

namespace cairn {

inline constexpr std::string_view kSnapshotsName = ".snapshots";

inline constexpr int kLiveInodeBits = 44;
// Slot 0 is the live tree. The last one holds the directories named `.snapshots`.
inline constexpr uint32_t kListingSlot = (1U << 19) - 1;

constexpr uint32_t SlotOf(InodeId inode) {
  return static_cast<uint32_t>(inode.value >> kLiveInodeBits);
}
// Nothing can change such an inode.
constexpr bool IsInSnapshot(InodeId inode) {
  return SlotOf(inode) != 0;
}
constexpr InodeId LiveInodeOf(InodeId inode) {
  return InodeId(inode.value & ((uint64_t{1} << kLiveInodeBits) - 1));
}
constexpr InodeId InodeInSlot(uint32_t slot, InodeId live) {
  return InodeId((uint64_t{slot} << kLiveInodeBits) | live.value);
}

}  // namespace cairn
