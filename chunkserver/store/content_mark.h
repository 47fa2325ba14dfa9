// A content mark replaces the last request in a chunk's row when the version no longer determines
// the bytes: after a crash, or in the middle of a copy. Every release compares the last request, so
// replicas with different marks are never taken for equal (rule C15). The next write removes it.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/hash.h"
#include "common/ids.h"

namespace cairn {

inline constexpr uint64_t kContentMarkBit = uint64_t{1} << 63;

// `Row` is ChunkRow or ChunkInfo.
template <typename Row>
bool HasContentMark(const Row& row) {
  return row.last_session == SessionId() && (row.last_sequence & kContentMarkBit) != 0;
}

// `hash` identifies the contents.
template <typename Row>
void SetContentMark(Row& row, std::string_view hash) {
  row.last_session = SessionId();
  row.last_sequence = NameHash(hash) | kContentMarkBit;
}

// For a chunk whose bytes change without a new version.
template <typename Row>
void AdvanceContentMark(Row& row) {
  row.last_session = SessionId();
  row.last_sequence = MixBits(row.last_sequence) | kContentMarkBit;
}

}  // namespace cairn
