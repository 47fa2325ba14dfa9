// Sends the frames of one range change side by side.
#pragma once

#include <functional>
#include <optional>

#include "client/chunks/chunk_client.h"
#include "client/write/file_writer.h"

namespace cairn::client {

struct RangeOutcome {
  // The failure with the lowest offset, if there is one.
  Status status;
  uint64_t failed_at = UINT64_MAX;
  bool needs_reservation = false;  // The file was cut, and a frame lay past its new size (rule L5).
  UncommittedWrites written;
};

// Sends what `next` returns, in the order of offsets, until it returns nullopt or a frame fails.
// Then it waits for all replies.
RangeOutcome SendFrames(ChunkClient& chunks, FileWriter& file,
                        const std::function<Result<std::optional<ChunkWrite>>()>& next,
                        Duration timeout);

}  // namespace cairn::client
