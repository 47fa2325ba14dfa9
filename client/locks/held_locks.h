// Tracks the locks that this mount may hold, so that closing a file without locks sends no request.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "client/file_locks.h"
#include "common/clock.h"
#include "common/ids.h"
#include "rpc/record_store.h"

namespace cairn::client {

struct LockOwner {
  SessionId session;
  InodeId inode;
  uint64_t owner = 0;
  bool flock = false;
  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the generated comparison.
  friend auto operator<=>(const LockOwner&, const LockOwner&) = default;
};

// The record errs towards holding: a range that is locked and unlocked concurrently counts as held.
// Thread-safe.
class HeldLocks {
 public:
  // REQUIRES: this precedes all other calls (decision 0073).
  void RecordIn(RecordStore* records) { records_ = records; }

  // Registers a lock request that is about to be sent through this open file, and returns its
  // number. It first waits for any release of the owner's locks, because the kernel reuses owner
  // ids.
  uint64_t Begin(const LockOwner& owner, const OpenFile* through, const Deadline& deadline,
                 uint32_t pid = 0);
  // Ends a request that was refused.
  void EndRefused(const LockOwner& owner);
  // Ends a request that was or may have been granted. Bytes [first, last] now count as locked.
  void EndGranted(const LockOwner& owner, uint64_t first, uint64_t last);

  // Starts releasing all locks of an owner that has closed the file; EndRelease() must follow.
  // Returns false instead if the owner has none, or has made another request since `last_request`.
  bool BeginRelease(const LockOwner& owner, std::optional<uint64_t> last_request = std::nullopt);
  // Does the same for every owner whose latest request on the inode came through this open file.
  std::vector<LockOwner> BeginReleases(const OpenFile* through, SessionId session, InodeId inode);
  void EndRelease(const LockOwner& owner);
  // Starts releasing the lock that request `number` acquired for a caller that is gone. Returns
  // false instead if the owner has made a later request, or if it already held part of the range
  // (`had_some`) and has not closed the file since.
  bool BeginTakingBack(const LockOwner& owner, uint64_t number, bool had_some);

  // Returns the mark for LetGo(); call it before sending an unlock. The mark is 0 if a lock request
  // is in flight, because the metaserver may run that request after the unlock.
  uint64_t Mark(const LockOwner& owner) const;
  // Records an unlock of the range, unless a lock request has raced with it.
  void LetGo(const LockOwner& owner, uint64_t first, uint64_t last, uint64_t mark);
  void Forget(const LockOwner& owner);

  // Returns the owner of the flock(2) that was asked for through this open file.
  std::optional<LockOwner> FindFlock(const OpenFile* through, SessionId session,
                                     InodeId inode) const;
  bool MayHold(const LockOwner& owner) const;
  // Returns whether the owner may hold any part of the range.
  bool MayHold(const LockOwner& owner, uint64_t first, uint64_t last) const;
  uint64_t LastRequest(const LockOwner& owner) const;
  // Returns one entry for each owner that may hold something under another session.
  std::vector<LostLock> HeldOutside(SessionId session) const;
  // Returns the inode of each owner that may hold a lock under the session, or is asking for one.
  std::vector<InodeId> InodesOf(SessionId session) const;

  // `files` are the saved descriptors, in their order. Returns kBusy during a release.
  Status Save(SessionId session, const std::vector<const OpenFile*>& files,
              v1::SavedLocks& saved) const;
  void Restore(SessionId session, const std::vector<const OpenFile*>& files,
               const v1::SavedLocks& saved);

 private:
  struct Holding {
    const OpenFile* through = nullptr;
    uint64_t handle = 0;  // The number of that file.
    uint32_t pid = 0;
    uint64_t requests = 0;  // This counts all requests so far.
    uint64_t in_flight = 0;
    // The number of the owner's latest request when it last closed the file.
    uint64_t last_request_at_close = 0;
    uint64_t releasing = 0;  // This counts the releases in progress.
    // Maps the first byte of each range to its last. The ranges are disjoint.
    std::map<uint64_t, uint64_t> ranges;
    bool empty() const { return in_flight == 0 && releasing == 0 && ranges.empty(); }
  };
  static void Close(Holding& holding);
  void End(std::map<LockOwner, Holding>::iterator holding) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static void Describe(const LockOwner& owner, const Holding& holding,
                       v1::SavedLocks::Holding& saved);
  // It must follow every change of the ranges.
  void Record(const LockOwner& owner, const Holding& holding) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  RecordStore* records_ = nullptr;
  mutable absl::Mutex mu_;
  std::map<LockOwner, Holding> holdings_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
