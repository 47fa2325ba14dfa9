// Converts between inode ids and the st_ino that programs see. JavaScript keeps 53 bits of a
// number, and ids in snapshots have a slot of 19 bits above the 44th (decision 0050). The mapping
// is one-to-one, leaves live inodes as they are, and stays below 2^53 for the first 2^33 inodes.
// A snapshot of an inode series shows the series in place of its slot (decision 0069).
#pragma once

#include <cstdint>

namespace cairn {

namespace shown_inode {
inline constexpr uint64_t kPacked = uint64_t{1} << 52;
inline constexpr uint64_t kWide = uint64_t{1} << 63;
inline constexpr uint64_t kIdsPerSlot = uint64_t{1} << 44;
inline constexpr uint64_t kPackedIdsPerSlot = uint64_t{1} << 33;
}  // namespace shown_inode

// Series are numbered from 1. They use the packed numbers of the slots that need no packing.
inline constexpr uint32_t kMaxInodeSeries = shown_inode::kPacked / shown_inode::kIdsPerSlot - 1;

constexpr uint64_t ToShownInode(uint64_t id, uint64_t series = 0) {
  const uint64_t live = id % shown_inode::kIdsPerSlot;
  if (series != 0 && series <= kMaxInodeSeries && live < shown_inode::kPackedIdsPerSlot)
    return shown_inode::kPacked + series * shown_inode::kPackedIdsPerSlot + live;
  if (id < shown_inode::kPacked) return id;
  if (live >= shown_inode::kPackedIdsPerSlot) return id | shown_inode::kWide;
  return shown_inode::kPacked + id / shown_inode::kIdsPerSlot * shown_inode::kPackedIdsPerSlot +
         live;
}

// The slot of an inode of a series is unknown, so it gets the last one, which holds no files.
constexpr uint64_t FromShownInode(uint64_t shown) {
  if (shown / shown_inode::kPacked != 1) return shown & ~shown_inode::kWide;
  uint64_t slot = (shown - shown_inode::kPacked) / shown_inode::kPackedIdsPerSlot;
  if (slot <= kMaxInodeSeries) slot = shown_inode::kPacked / shown_inode::kPackedIdsPerSlot - 1;
  return slot * shown_inode::kIdsPerSlot + shown % shown_inode::kPackedIdsPerSlot;
}

}  // namespace cairn
