// Counts the bytes that catch-ups have sent, until the repair's record takes them. It is soft state
// of the leader.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/ids.h"

namespace cairn {

// An amount is unknown if a primary of an older release took part.
using CopiedBytes = std::optional<uint64_t>;

inline CopiedBytes AddCopied(CopiedBytes a, CopiedBytes b) {
  return a && b ? CopiedBytes(*a + *b) : std::nullopt;
}

// Thread-safe.
class CopyTally {
 public:
  // A catch-up ends the group's epoch, so a second report of one epoch is a repetition.
  void Note(PgId group, Epoch epoch, CopiedBytes bytes) {
    absl::MutexLock lock(&mu_);
    if (std::exchange(last_epochs_[group], epoch) == epoch) return;
    CopiedBytes& sum = copied_.try_emplace(group, uint64_t{0}).first->second;
    sum = AddCopied(sum, bytes);
  }

  // Returns what was noted since the last call.
  std::map<PgId, CopiedBytes> Take() {
    absl::MutexLock lock(&mu_);
    return std::exchange(copied_, {});
  }

 private:
  absl::Mutex mu_;
  std::map<PgId, Epoch> last_epochs_ ABSL_GUARDED_BY(mu_);
  std::map<PgId, CopiedBytes> copied_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn
