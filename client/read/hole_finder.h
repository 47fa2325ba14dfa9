// Finds data and holes for lseek(2) and for copies. It combines the buffered writes, the written
// chunks, and the blocks that a chunkserver has of each.
#pragma once

#include "client/chunks/chunk_client.h"
#include "client/write/readable_file.h"
#include "common/mount_request.h"

namespace cairn::client {

// A block is data or a hole as a whole. Thread-safe.
class HoleFinder {
 public:
  // Allocated blocks of zeros are holes for lseek(2), but data for a quota.
  HoleFinder(ChunkClient* chunks, Duration timeout, bool zeros_are_data = false)
      : chunks_(chunks), timeout_(timeout), zeros_are_data_(zeros_are_data) {}

  // Returns the first byte of data from `offset` on, or kBeyondEnd if there is none.
  Result<uint64_t> NextData(ReadableFile& file, uint64_t offset) const;
  // Returns the first byte of a hole from `offset` on. The end of the file counts as a hole. The
  // search may stop anywhere from `limit` on. Returns kBeyondEnd if `offset` is outside the file.
  Result<uint64_t> NextHole(ReadableFile& file, uint64_t offset, uint64_t limit = UINT64_MAX) const;
  // Answers kOriginsRequest. REQUIRES: the file has no buffered or inline data.
  Status FindOrigins(ReadableFile& file, FileOrigins& origins) const;

 private:
  // Returns the first byte from `offset` on whose block is present, or absent, or else the chunk's
  // end.
  Result<uint64_t> FindBlock(ReadableFile& file, const KnownExtents& known, uint64_t offset,
                             bool present) const;

  ChunkClient* const chunks_;
  const Duration timeout_;
  const bool zeros_are_data_;
};

}  // namespace cairn::client
