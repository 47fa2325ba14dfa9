// The writes that wait for placement groups whose servers are away (decision 0028).
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <map>
#include <memory>

#include "absl/synchronization/mutex.h"
#include "common/ids.h"
#include "common/status.h"
#include "common/thread_pool.h"

namespace cairn::client {

// However many writes wait, each group gets one of them every half second as a probe. When a write
// of a group ends, all its other writes are sent again. Thread-safe. It calls no write under its
// lock, except IsAbandoned().
class KeptWrites {
 public:
  class Write {
   public:
    virtual ~Write() = default;
    // Fetches a map that is newer than `now`, unless `deadline` has passed, and tries again.
    virtual void Probe(BootTime now, Deadline deadline) = 0;
    virtual void Resend() = 0;
    // Returns whether nobody wants the bytes any more. Cancel() then ends the write.
    virtual bool IsAbandoned() const = 0;
    virtual void Cancel() = 0;
  };

  explicit KeptWrites(ThreadPool* pool) : pool_(pool) {}

  // A write counts as kept from Begin() to End(), also while it is being tried. `answered` says
  // that it has ended for another reason than Cancel().
  void Begin(PgId group, const Status& cause);
  void End(PgId group, bool answered);
  // Holds the write until its next try. REQUIRES: Begin() was called for it.
  void Park(PgId group, std::shared_ptr<Write> write, const Status& cause);
  // Drops all parked writes without ending them. REQUIRES: the pool has stopped.
  void Clear();

  // This costs one atomic load.
  bool Any() const { return any_.load(std::memory_order_relaxed); }
  bool IsAway(PgId group) const;
  // Returns the latest failure of a kept write, or OK if none is kept.
  Status cause() const;

 private:
  using Writes = std::deque<std::shared_ptr<Write>>;
  struct Group {
    size_t kept = 0;
    Writes parked;
  };

  void ArmTimer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnTimer();

  ThreadPool* const pool_;
  std::atomic<bool> any_{false};
  mutable absl::Mutex mu_;
  std::map<PgId, Group> groups_ ABSL_GUARDED_BY(mu_);
  Status cause_ ABSL_GUARDED_BY(mu_);
  bool timer_armed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::client
