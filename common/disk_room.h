// How full a disk is, for those who write to it. Figures that chunkservers, metaservers and the
// command line must agree on. `writable_bytes` is what new writes may use: the free bytes without
// what is kept for writes that are admitted already (rule C7). Chunkservers tell no other figure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/file.h"

namespace cairn {

// Kept free by the store, so that what was ordered already can be finished when no new write is
// admitted.
inline constexpr uint64_t kLargestAdmissionReserve = 64u << 20;
constexpr uint64_t AdmissionReserveOf(uint64_t total_bytes) {
  return std::min(kLargestAdmissionReserve, total_bytes / 20);
}

// The same for inodes, of which every chunk takes one.
constexpr uint64_t InodeReserveOf(uint64_t total_inodes) {
  return std::min<uint64_t>(100'000, total_inodes / 20);
}

// Inodes count as room: a disk has no larger share of its bytes left than of its inodes, of which
// `kept_inodes` are not to be used.
constexpr uint64_t BytesLeftByInodes(const DiskSpace& space, uint64_t kept_inodes) {
  if (space.total_inodes == 0) return UINT64_MAX;
  const uint64_t left = std::min(space.available_inodes, space.total_inodes);
  const double share = static_cast<double>(left - std::min(left, kept_inodes)) /
                       static_cast<double>(space.total_inodes);
  return static_cast<uint64_t>(share * static_cast<double>(space.total_bytes));
}

// For those who keep no reserve of inodes beside that of bytes.
constexpr DiskSpace WithInodesAsRoom(DiskSpace space) {
  space.available_bytes = std::min(space.available_bytes, BytesLeftByInodes(space, 0));
  return space;
}

// Kept free by a metaserver: below that it takes no new files, and goes on for those who remove
// some.
inline constexpr uint64_t kLargestMetadataReserve = 256u << 20;
constexpr uint64_t MetadataReserveOf(uint64_t total_bytes) {
  return std::min(kLargestMetadataReserve, total_bytes / 20);
}

// Writers get ENOSPC. Of a disk whose size is not known nothing is said.
constexpr bool IsFull(uint64_t total_bytes, uint64_t writable_bytes) {
  return total_bytes > 0 && writable_bytes == 0;
}

// More than 95 % of it is used: mounts write through.
constexpr bool IsNearFull(uint64_t total_bytes, uint64_t writable_bytes) {
  return writable_bytes < total_bytes / 20;
}

}  // namespace cairn
