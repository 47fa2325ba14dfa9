// Tracks which chunks of a file the next fsync must cover, and since which epoch.
#pragma once

#include <cstdint>
#include <limits>
#include <map>

#include "cairn/v1/common.pb.h"
#include "common/ids.h"
#include "namespace/run_set.h"

namespace cairn::client {

// Marks a chunk in which this mount has no unsynced write.
inline constexpr Epoch kNoOwnWrite{std::numeric_limits<uint64_t>::max()};

// The groups that took a write, which its sync has to ask even if the file has moved on. The
// default stands for those of the file's layout.
struct WritePlace {
  uint32_t pool = 0;
  uint32_t generation = 0;

  static WritePlace Of(const v1::Layout& layout) { return {layout.pool(), layout.generation()}; }
  v1::Layout ApplyTo(v1::Layout layout) const;
  auto operator<=>(const WritePlace&) const = default;
};

// Maps each chunk index to the epoch of its placement group in which this mount's oldest unsynced
// write was acknowledged (decision 0006). Adjacent chunks with the same epoch form one run. It is a
// value type. Thread-compatible.
class UnsyncedChunks {
 public:
  struct Run {
    uint64_t end = 0;
    Epoch oldest;
  };

  // The runs are disjoint and keyed by their first index.
  using Runs = std::map<uint64_t, Run>;

  // An index that is there already keeps the older epoch.
  void Add(uint32_t index, Epoch written, WritePlace place = {}) {
    AddRange(index, uint64_t{index} + 1, written, place);
  }
  void AddRange(uint64_t first, uint64_t end, Epoch written, WritePlace place = {});
  void AddAll(const UnsyncedChunks& other);
  // Adds chunks that other mounts may have written, or that this mount wrote long ago.
  void AddUnknown(const RunSet& chunks);

  bool empty() const { return places_.empty(); }
  uint64_t count() const;
  bool HasOwnWrites() const;
  // Returns the same chunks, all marked kNoOwnWrite.
  UnsyncedChunks WithoutOwnWrites() const;
  // It has one entry, unless the file has changed its pool since the last sync.
  const std::map<WritePlace, Runs>& places() const { return places_; }

 private:
  std::map<WritePlace, Runs> places_;
};

}  // namespace cairn::client
