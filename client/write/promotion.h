// One attempt to move the inline data of a small file into chunk 0 (rule L6).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "client/write/file_contents.h"

namespace cairn::client {

// The caller sends the writes one at a time, syncs the chunk if NeedsSync(), and then sends the
// commit, which counts as in flight throughout. No I/O. Thread-compatible.
class Promotion {
 public:
  // Copies the bytes. REQUIRES: `commit` is in flight in `contents`, and chunk 0 is reserved.
  Promotion(const FileContents& contents, v1::CommitWriteRequest commit);

  // Returns nullopt when everything is written.
  std::optional<ChunkWrite> NextWrite();
  void OnStored(const WriteAck& ack);
  // Committed inline data is durable, so its copy must be on disk before it is replaced.
  bool NeedsSync() const { return generation_.has_value(); }
  v1::CommitWriteRequest CommitRequest() const;

 private:
  v1::CommitWriteRequest commit_;
  std::vector<WriteBuffer::Slice> unwritten_;
  uint32_t present_blocks_ = 0;
  // Set if the inode has committed bytes. Another mount may promote them too, and they must not
  // overwrite what it writes afterwards.
  std::optional<uint64_t> generation_;
};

}  // namespace cairn::client
