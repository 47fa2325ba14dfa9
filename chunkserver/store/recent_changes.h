// Which chunks were created, sealed, unsealed or removed lately. A member that returns has missed
// little else (decision 0042).
#pragma once

#include <deque>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// What it forgets costs a longer comparison, and nothing else. Thread-safe.
class RecentChanges {
 public:
  static constexpr size_t kMostChanges = size_t{1} << 17;
  static constexpr Duration kRememberedFor = std::chrono::minutes(15);

  explicit RecentChanges(const Clock& clock) : clock_(clock) {}

  // This comes before the index has the change.
  void Note(PgId group, ChunkId id);
  // A chunk may be named several times.
  std::vector<ChunkId> OfGroup(PgId group);

 private:
  struct Change {
    PgId group;
    ChunkId id;
    BootTime time;
  };

  void ForgetOld(BootTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  absl::Mutex mu_;
  std::deque<Change> changes_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
