// Knows which of the kernel's pages of one file are older than a write of another mount.
//
// The kernel writes a mapped page back whole, so such a page would undo that write (rule L4). It
// does not say how old a page is. But it gets a page only from a read or a write of all of it, and
// it sends neither while an earlier copy of that page is still on its way. A page is therefore from
// before a handover of the lease unless it has been filled since.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"

namespace cairn::client {

// The bytes [begin, end) of a file.
struct ByteRange {
  uint64_t begin = 0;
  uint64_t end = 0;
  friend bool operator==(const ByteRange&, const ByteRange&) = default;
};

uint64_t PageBytes();

// It keeps up to three bits for each page that is filled, and nothing before the first handover.
// Thread-safe. Its lock is a leaf.
class StalePages {
 public:
  // The kernel gets these bytes. That renews the pages that they cover whole.
  void OnFilled(ByteRange bytes);
  // A recall begins to drop the pages.
  void OnRecall();
  // It has ended, and another mount may write from now on.
  void OnHandover();
  // Another mount may write although the pages are not gone, so all of them are from before. The
  // caller has them dropped, so that programs store into new ones.
  void OnBlindHandover();
  // Another mount has written. The pages from before the last handover are stale from now on.
  void OnForeignWrite();

  // Returns whether one of the pages is from before a handover, and no write is known since.
  bool IsInDoubt(ByteRange bytes) const;
  bool IsStale(ByteRange bytes) const;

 private:
  using PageSet = absl::flat_hash_map<uint64_t, uint64_t>;  // Each entry has the bits of 64 pages.

  static bool Lacks(const std::optional<PageSet>& pages, ByteRange bytes);

  mutable absl::Mutex mu_;
  // The pages that were filled since the running recall began, since the last handover, and since
  // the last handover after which another mount wrote. A set is absent without such an event.
  std::optional<PageSet> since_recall_ ABSL_GUARDED_BY(mu_);
  std::optional<PageSet> since_handover_ ABSL_GUARDED_BY(mu_);
  std::optional<PageSet> current_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
