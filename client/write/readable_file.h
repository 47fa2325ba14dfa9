// What a reader needs to know of a file, whether or not this mount may write to it.
#pragma once

#include <vector>

#include "client/chunks/chunk_client.h"
#include "client/write/file_contents.h"

namespace cairn::client {

// Thread-safe.
class ReadableFile : public ChunkFile {
 public:
  using ChunkFile::ChunkFile;

  virtual uint64_t Size() const = 0;
  // The pieces end with the file.
  virtual std::vector<ReadPiece> PlanRead(uint64_t offset, uint64_t length) = 0;
  // Returns whether bytes [begin, end) of one chunk are on its servers, with nothing on top.
  virtual bool IsStored(uint64_t begin, uint64_t end) const = 0;
  virtual KnownExtents ExtentsFrom(uint64_t offset) const = 0;
};

}  // namespace cairn::client
