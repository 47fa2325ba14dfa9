// A file is read and written in aligned windows. No frame crosses the end of a window, and so none
// crosses the end of a chunk.
#pragma once

#include <cstdint>

#include "common/ids.h"

namespace cairn::client {

inline constexpr uint64_t kWindowBytes = kMaxTransferBytes;
static_assert(kMinChunkSize % kWindowBytes == 0);

constexpr uint64_t WindowStart(uint64_t offset) {
  return offset / kWindowBytes * kWindowBytes;
}

constexpr uint64_t WindowEnd(uint64_t offset) {
  return WindowStart(offset) + kWindowBytes;
}

}  // namespace cairn::client
