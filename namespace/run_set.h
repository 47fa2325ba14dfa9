// A set of chunk indexes as a value. It is built on the runs that an inode stores (runs.h).
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "namespace/runs.h"

namespace cairn {

// Indexes from kMaxChunks on are never in the set. Thread-compatible.
class RunSet {
 public:
  RunSet() = default;
  // The runs may overlap and come in any order.
  explicit RunSet(const ChunkRuns& runs);

  void Add(uint32_t index) { AddRange(index, uint64_t{index} + 1); }
  void AddRange(uint64_t first, uint64_t end);
  void AddAll(const RunSet& other) { AddRuns(runs_, other.runs_); }
  // Removes every index from `end` on.
  void CutAt(uint64_t end) { CutRuns(runs_, end); }
  void Clear() { runs_.Clear(); }

  bool empty() const { return runs_.empty(); }
  uint64_t count() const { return CountChunks(runs_); }
  bool Contains(uint64_t index) const { return FirstFrom(index) == index; }
  // Returns the lowest index of the set that is at least `index`.
  std::optional<uint64_t> FirstFrom(uint64_t index) const;
  // Returns the runs as ranges [first, end), in order.
  std::vector<std::pair<uint64_t, uint64_t>> runs() const;
  void CopyTo(ChunkRuns* out) const { out->MergeFrom(runs_); }

 private:
  ChunkRuns runs_;
};

}  // namespace cairn
