// Changes a range of a file without sending its bytes: it allocates, zeroes, punches holes, and has
// the chunkservers copy among themselves.
#pragma once

#include "client/ranges/range_frames.h"
#include "client/read/hole_finder.h"

namespace cairn::client {

// Each call is one direct write of the FileWriter, so other mounts see it when it returns. A call
// that fails half-way leaves what it has done. Without the write lease a call does nothing and
// returns kWouldBlock. Thread-safe.
class RangeWriter {
 public:
  RangeWriter(ChunkClient* chunks, Duration timeout)
      : chunks_(chunks), timeout_(timeout), holes_(chunks, timeout) {}

  struct Filling {
    uint64_t offset = 0;
    uint64_t length = 0;
    v1::WriteChunkRequest::Fill fill = v1::WriteChunkRequest::FILL_ALLOCATE;
    bool keep_size = false;
    bool clear_set_id = false;
  };
  // Returns kFileTooBig beyond the last chunk, and kNoSpace if a disk is full.
  Status Fill(FileWriter& file, const Filling& filling);

  struct Copying {
    FileWriter* source = nullptr;
    uint64_t source_offset = 0;
    uint64_t offset = 0;
    uint64_t length = 0;
    bool clear_set_id = false;
  };
  // Returns how many bytes were copied from the start on. Holes stay holes. Returns kNotSupported
  // if the chunkservers cannot do it. REQUIRES: the offsets and the length are whole blocks, and
  // the source is long enough.
  Result<uint64_t> Copy(FileWriter& file, const Copying& copying);

 private:
  Result<RangeOutcome> SendFilling(FileWriter& file, const Filling& filling);

  ChunkClient* const chunks_;
  const Duration timeout_;
  const HoleFinder holes_;
};

}  // namespace cairn::client
