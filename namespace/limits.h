// The limits of a file that mounts and metaservers must agree on.
#pragma once

#include <cstdint>

#include "common/ids.h"

namespace cairn {

// The count of a run over all chunks of a file must fit its field.
inline constexpr uint64_t kMaxChunks = (uint64_t{1} << 32) - 1;

// Bytes can be written up to here. A truncate may set any size up to 8 EiB - 1.
constexpr uint64_t MaxFileSize(uint32_t chunk_size) {
  return kMaxChunks * chunk_size;
}

// A file of at most this size keeps its contents in its inode (rule L6).
inline constexpr uint64_t kMaxInlineBytes = kBlockSize;
// The same for a short-lived database journal (decision 0068).
inline constexpr uint64_t kMaxInlineJournalBytes = 32u << 10;
// The most files in one CommitWrites request.
inline constexpr int kMaxBatchedCommits = 32;

// A mount reserves chunks before it writes past the committed size (rule L5). Creating a file
// reserves the first kChunksOfNewFile, and one Extend request at most kMaxExtendChunks.
inline constexpr uint32_t kChunksOfNewFile = 16;
inline constexpr uint32_t kMaxExtendChunks = 65536;

// A mount queues at most so many bytes of changes under a delegation, and the leader keeps room
// for them.
inline constexpr uint64_t kMaxQueuedBytes = 8u << 20;

}  // namespace cairn
