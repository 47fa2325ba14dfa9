// What the leader tells a recovering group of a chunk that a file lists, but that a lower layer may
// be the only one to have (decision 0049). Both sides use it.
#pragma once

#include <cstdint>

#include "cairn/v1/cluster.pb.h"

namespace cairn {

// The generation judges only chunks that are not listed, so a listed one is marked by this value.
inline constexpr uint64_t kGenerationIfBelow = UINT64_MAX;

inline void NoteMayLieBelow(v1::ChunkUse& use) {
  if (use.listed()) use.set_generation(kGenerationIfBelow);
}

// Returns whether the chunk is lost if no active member has it.
inline bool MustExist(const v1::ChunkUse& use) {
  return use.listed() && use.generation() != kGenerationIfBelow;
}

}  // namespace cairn
