// Which chunks of one move are stored, under way or still to be sent. Orders end in any order, and
// the cursor follows the first gap. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "cairn/v1/command.pb.h"
#include "namespace/runs.h"

namespace cairn {

class MoveProgress {
 public:
  MoveProgress() = default;
  // `cursor` is the committed one.
  MoveProgress(ChunkRuns runs, uint64_t cursor)
      : runs_(std::move(runs)), cursor_(cursor), frontier_(cursor), next_(cursor) {}

  uint64_t cursor() const { return cursor_; }
  bool has_orders() const { return !sent_.empty(); }
  bool is_complete() const { return !FindFrom(frontier_); }
  // Returns whether a further cursor would let the sources free anything.
  bool has_stored_chunks() const { return !held_.empty(); }
  uint64_t size_bytes() const { return size_bytes_; }

  std::optional<uint64_t> FindNext();
  void NoteSent(uint64_t index) { sent_.insert(index); }
  void NoteFailed(uint64_t index);
  // Without a size, no source has the chunk.
  void NoteDone(uint64_t index, std::optional<uint64_t> size_bytes);

  // Returns END_MOVE or ADVANCE_MOVE without an id, and takes that as committed.
  v1::LayerCommand::Step TakeStep();

 private:
  std::optional<uint64_t> FindFrom(uint64_t index) const;

  ChunkRuns runs_;
  uint64_t cursor_ = 0;
  uint64_t frontier_ = 0;  // All chunks before it are done.
  uint64_t next_ = 0;      // All chunks before it are done or sent.
  std::set<uint64_t> sent_;
  std::map<uint64_t, std::optional<uint64_t>> done_;  // Beyond the frontier.
  ChunkRuns held_;                                    // From the cursor to the frontier.
  uint64_t size_bytes_ = 0;
};

}  // namespace cairn
