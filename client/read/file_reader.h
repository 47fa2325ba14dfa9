// Assembles the reads of one file. Uncommitted writes lie on top. Below them are zeros for a hole,
// a window that was read ahead, or the reply of a chunkserver.
#pragma once

#include <functional>
#include <vector>

#include "client/read/readahead.h"
#include "client/write/readable_file.h"

namespace cairn::client {

// What all readers of a mount share.
struct ReadContext {
  ReadContext(ChunkClient* client, std::optional<uint64_t> readahead_limit, Duration read_timeout);

  ChunkClient* const chunks;
  const std::optional<uint64_t> fixed_readahead_bytes;  // If unset, it follows the measured rate.
  const uint64_t max_file_bytes;  // The windows of one file hold at most this much.
  const uint64_t max_mount_bytes;
  const Duration timeout;
  const ByteCounter readahead_bytes;
  Payload zeros;  // All reads of holes share this window.
};

// Thread-safe.
class FileReader {
 public:
  FileReader(const ReadContext& context, ReadableFile& file)
      : context_(context), file_(file), cache_(context.max_file_bytes) {}

  // Reads up to the end of the file as this mount knows it. The slices share their bytes with the
  // caches. Bytes are copied only where buffered writes cover a part of a slice.
  Result<std::vector<Payload>> Read(ReadaheadPolicy& policy, uint64_t offset, uint64_t length);
  // Requests the start of the file for another reader to adopt. Returns null if there is nothing
  // to request, or if the mount's readahead is at its limit.
  ReadaheadWindowPtr PrefetchFirstWindow(Deadline deadline);
  // Takes such a window if `is_current` holds. An invalidation during that check voids it.
  void Adopt(const ReadaheadWindowPtr& window, const std::function<bool()>& is_current);
  // Drops what was read ahead for a handle.
  void Release(ReadaheadPolicy& policy);
  // Drops what was read ahead of bytes that have changed. It takes only a leaf lock.
  void Invalidate(uint64_t begin = 0, uint64_t end = UINT64_MAX) { cache_.Invalidate(begin, end); }

 private:
  void ReadAhead(uint64_t from, uint64_t bytes, Deadline deadline);
  Result<Payload> Assemble(const ReadPiece& piece, Deadline deadline);
  Result<Payload> ReadStored(const ReadPiece& piece, Deadline deadline);

  const ReadContext& context_;
  ReadableFile& file_;
  ReadaheadCache cache_;
};

}  // namespace cairn::client
