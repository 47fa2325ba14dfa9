// What the state's hash was at the last marks in the log, to be compared between metaservers.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/command.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/ids.h"
#include "namespace/rows/schema.h"
#include "namespace/rows/state_hash.h"
#include "raft/core/log_entry.h"

namespace cairn {

// A command that is nothing but a mark: told by its bytes, it is looked for in every entry.
inline bool IsMark(const LogEntry& entry) {
  constexpr size_t kLongestMark = 32;  // bytes of a time and an empty message
  if (entry.command.size() > kLongestMark) return false;
  v1::Command command;
  return command.ParseFromString(entry.command) && command.has_mark_hash();
}

// Thread-safe.
class StateMarks {
 public:
  // Answers the hash of all rows, and of the one that is not among them.
  uint64_t Note(LogIndex mark, v1::StateRecord state) {
    const uint64_t rows = state.state_hash();
    state.clear_state_hash();
    const uint64_t hash = rows + RowHash(schema::StateKey(), state.SerializeAsString());
    absl::MutexLock lock(&mu_);
    marks_[mark] = hash;
    if (marks_.size() > kMost) marks_.erase(marks_.begin());
    return hash;
  }
  std::optional<uint64_t> At(LogIndex mark) const {
    absl::MutexLock lock(&mu_);
    const auto found = marks_.find(mark);
    return found == marks_.end() ? std::nullopt : std::optional(found->second);
  }
  void Clear() {
    absl::MutexLock lock(&mu_);
    marks_.clear();
  }

 private:
  static constexpr size_t kMost = 64;
  mutable absl::Mutex mu_;
  std::map<LogIndex, uint64_t> marks_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
