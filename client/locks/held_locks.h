// What this mount may have locked, so that closing a file on which it has nothing asks nobody.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn {
class OpenFile;
}

namespace cairn::client {

struct LockOwner {
  SessionId session;
  InodeId inode;
  uint64_t owner = 0;
  bool flock = false;
  friend auto operator<=>(const LockOwner&, const LockOwner&) = default;
};

// Rather too much than too little: a range that is taken and let go at the same time counts as
// held. Thread-safe.
class HeldLocks {
 public:
  // A request for a lock is about to go out, through this open file. Answers its number. Waits
  // while what the owner had is being let go: the kernel uses names of owners again.
  uint64_t Begin(const LockOwner& owner, const OpenFile* through, const Deadline& deadline);
  // It was refused; or it was granted, or may have been: then bytes [first, last] count as locked.
  void EndRefused(const LockOwner& owner);
  void EndGranted(const LockOwner& owner, uint64_t first, uint64_t last);

  // The owner has closed the file, and all it has there is about to be let go, until EndRelease.
  // False: it has nothing there, or `last_request` is given and it has locked again since.
  bool BeginRelease(const LockOwner& owner, std::optional<uint64_t> last_request = std::nullopt);
  // The same for those who have something in the inode through this open file, and through no other
  // since.
  std::vector<LockOwner> BeginReleases(const OpenFile* through, SessionId session, InodeId inode);
  void EndRelease(const LockOwner& owner);
  // The same for what its request of this number got, if nobody wants it. `had_some`: it had some
  // of the range before.
  bool BeginTakingBack(const LockOwner& owner, uint64_t number, bool had_some);

  // About to let go; the answer is for LetGo. 0: a request is under way, and may be run after it.
  uint64_t Mark(const LockOwner& owner) const;
  void LetGo(const LockOwner& owner, uint64_t first, uint64_t last, uint64_t mark);
  void Forget(const LockOwner& owner);

  bool MayHold(const LockOwner& owner) const;
  bool MayHold(const LockOwner& owner, uint64_t first, uint64_t last) const;  // some of the range
  uint64_t LastRequest(const LockOwner& owner) const;

 private:
  struct Holding {
    const OpenFile* through = nullptr;
    uint64_t requests = 0;  // ever
    uint64_t under_way = 0;
    uint64_t closed = 0;                  // its newest request when it closed the file last
    uint64_t releasing = 0;               // BeginRelease without EndRelease
    std::map<uint64_t, uint64_t> ranges;  // first -> last, disjoint
    bool nothing() const { return under_way == 0 && releasing == 0 && ranges.empty(); }
  };
  static void Close(Holding& holding);
  void End(std::map<LockOwner, Holding>::iterator holding) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  std::map<LockOwner, Holding> holdings_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
