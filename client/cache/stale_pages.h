// Knows which of the kernel's pages of one file are from before a lapse of this mount's leases,
// during which the leader lets other mounts write without an answer to its recall.
//
// The kernel writes a mapped page back whole, so such a page would undo their writes (rule L4). It
// does not say how old a page is. But it gets a page only from a read or a write of all of it, and
// it sends neither while an earlier copy of that page is still on its way. A page is therefore from
// before the lapse unless it has been filled since.
#pragma once

#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"

namespace cairn::client {

// The bytes [begin, end) of a file.
struct ByteRange {
  uint64_t begin = 0;
  uint64_t end = 0;
  friend bool operator==(const ByteRange&, const ByteRange&) = default;
};

uint64_t PageBytes();

// Numbers the times in which no leader answered this mount for as long as a lease lasts. Such a
// time counts as a lapse until another leader answers. Thread-safe. Its lock is a leaf.
class Lapses {
 public:
  explicit Lapses(const Clock& clock) : clock_(clock) {}

  // The leader of `term` has replied to the Listen request that was sent at `sent`.
  void OnReply(BootTime sent, uint64_t term);
  // Returns the number of the running lapse or else of the last one, or 0 if that does not count.
  uint64_t Latest() const;
  // Returns whether the lapse has ended. Only then is it known whether the leader is the same.
  bool AwaitEnd(uint64_t lapse, Deadline deadline) const;

  // When the last answered request was sent, and the term of its leader. A successor goes on from
  // there, so that a short handover is no lapse.
  struct Renewal {
    BootTime sent;
    uint64_t term = 0;
  };
  Renewal LastRenewal() const;
  void Inherit(Renewal renewal);

 private:
  const Clock& clock_;
  mutable absl::Mutex mu_;
  BootTime heard_ ABSL_GUARDED_BY(mu_){};
  uint64_t term_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t ended_ ABSL_GUARDED_BY(mu_) = 0;
  bool last_counts_ ABSL_GUARDED_BY(mu_) = false;
};

// It keeps one bit for each page that is filled after a lapse, and only if the file may have been
// mapped before that. `lapse` is always Lapses::Latest. Thread-safe. Its lock is a leaf.
class StalePages {
 public:
  void OnOpenForMapping(uint64_t lapse);
  // The kernel gets these bytes. That renews the pages that they cover whole.
  void OnFilled(uint64_t lapse, ByteRange bytes);
  // Another mount has written. The pages that are in doubt are stale from now on.
  void OnForeignWrite(uint64_t lapse);
  // Any write that is not known yet is not due to this lapse, so no page is in doubt any more.
  void Settle(uint64_t lapse);

  // Returns whether one of the pages is from before the lapse, and no write is known since.
  bool IsInDoubt(uint64_t lapse, ByteRange bytes) const;
  bool IsStale(uint64_t lapse, ByteRange bytes) const;

 private:
  static constexpr uint64_t kNotMapped = UINT64_MAX;

  bool HasOldPage(uint64_t lapse, ByteRange bytes) const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  mutable absl::Mutex mu_;
  uint64_t settled_ ABSL_GUARDED_BY(mu_) = kNotMapped;  // Lapses up to this one do not matter.
  uint64_t written_ ABSL_GUARDED_BY(mu_) = 0;           // Another mount wrote after this lapse.
  // The pages that were filled since this lapse began. Each entry has the bits of 64 pages.
  uint64_t filled_since_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_map<uint64_t, uint64_t> filled_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
