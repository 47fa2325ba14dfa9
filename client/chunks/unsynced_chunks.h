// Tracks which chunks of a file the next fsync must cover, and since which epoch.
#pragma once

#include <cstdint>
#include <limits>
#include <map>

#include "common/ids.h"
#include "namespace/run_set.h"

namespace cairn::client {

// Marks a chunk in which this mount has no unsynced write.
inline constexpr Epoch kNoOwnWrite{std::numeric_limits<uint64_t>::max()};

// Maps each chunk index to the epoch of its placement group in which this mount's oldest unsynced
// write was acknowledged (decision 0006). Adjacent chunks with the same epoch form one run. It is a
// value type. Thread-compatible.
class UnsyncedChunks {
 public:
  struct Run {
    uint64_t end = 0;
    Epoch oldest;
  };

  // An index that is there already keeps the older epoch.
  void Add(uint32_t index, Epoch written) { AddRange(index, uint64_t{index} + 1, written); }
  void AddRange(uint64_t first, uint64_t end, Epoch written);
  void AddAll(const UnsyncedChunks& other);
  // Adds chunks that other mounts may have written, or that this mount wrote long ago.
  void AddUnknown(const RunSet& chunks);

  bool empty() const { return runs_.empty(); }
  uint64_t count() const;
  bool HasOwnWrites() const;
  // Returns the same chunks, all marked kNoOwnWrite.
  UnsyncedChunks WithoutOwnWrites() const;
  // The runs are disjoint and keyed by their first index.
  const std::map<uint64_t, Run>& runs() const { return runs_; }

 private:
  // Splits the run that contains `index`, so that a new run begins there.
  void SplitAt(uint64_t index);
  // Merges adjacent runs in [first, end] that have the same epoch.
  void Merge(uint64_t first, uint64_t end);

  std::map<uint64_t, Run> runs_;
};

}  // namespace cairn::client
