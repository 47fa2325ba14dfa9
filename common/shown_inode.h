// Converts between inode ids and the st_ino that programs see. JavaScript keeps 53 bits of a
// number, and ids in snapshots have a slot of 19 bits above the 44th (decision 0050). The mapping
// is one-to-one, leaves live inodes as they are, and stays below 2^53 for the first 2^33 inodes.
#pragma once

#include <cstdint>

namespace cairn {

namespace shown_inode {
inline constexpr uint64_t kPacked = uint64_t{1} << 52;
inline constexpr uint64_t kWide = uint64_t{1} << 63;
inline constexpr uint64_t kIdsPerSlot = uint64_t{1} << 44;
inline constexpr uint64_t kPackedIdsPerSlot = uint64_t{1} << 33;
}  // namespace shown_inode

constexpr uint64_t ToShownInode(uint64_t id) {
  if (id < shown_inode::kPacked) return id;
  const uint64_t live = id % shown_inode::kIdsPerSlot;
  if (live >= shown_inode::kPackedIdsPerSlot) return id | shown_inode::kWide;
  return shown_inode::kPacked + id / shown_inode::kIdsPerSlot * shown_inode::kPackedIdsPerSlot +
         live;
}

constexpr uint64_t FromShownInode(uint64_t shown) {
  if (shown / shown_inode::kPacked != 1) return shown & ~shown_inode::kWide;
  const uint64_t slot = (shown - shown_inode::kPacked) / shown_inode::kPackedIdsPerSlot;
  return slot * shown_inode::kIdsPerSlot + shown % shown_inode::kPackedIdsPerSlot;
}

}  // namespace cairn
