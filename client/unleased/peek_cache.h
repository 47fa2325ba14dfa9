// What a mount has read without leases, each piece with the reason to believe it.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/unleased/promises.h"

namespace cairn::client {

struct Stamp {
  PromisePtr promise;    // Only what is frozen has one.
  BootTime until;        // Anything else may be shown until then.
  BootTime as_of;        // It has all that was committed before this time,
  BootTime quiet_since;  // and nothing that was committed after this one.

  // It is not positive once the piece must no longer be shown.
  Duration Left() const {
    return (promise == nullptr ? until : promise->until.load()) - SystemClock().Now();
  }
  bool IsValid() const { return Left() > Duration::zero(); }
};

struct PeekedInode {
  v1::EntryResponse entry;
  Stamp stamp;
  SessionId reader;  // The token is for this session.
  // The kernel has no pages of an earlier version.
  mutable std::atomic<bool> has_current_pages{false};

  InodeId id() const { return InodeId(entry.attributes().inode()); }
  uint64_t version() const { return entry.attributes().version(); }
  // Returns whether it has the bytes of a small file, or the token for those of a large one.
  bool HasContents() const {
    return entry.file().has_layout() && (entry.file().runs().empty() || !entry.token().empty());
  }
};
using PeekedPtr = std::shared_ptr<const PeekedInode>;

struct PeekedName {
  InodeId child;  // It is 0 if the name is absent.
  Stamp stamp;
};

// There are two generations. When the newer is full the older is dropped, and what is found in the
// older moves up. It checks no stamp. Thread-safe.
class PeekCache {
 public:
  explicit PeekCache(size_t max_bytes) : generation_bytes_(max_bytes / 2) {}

  PeekedPtr Find(InodeId inode);
  std::optional<PeekedName> FindName(InodeId parent, std::string_view name);
  void Put(PeekedPtr inode);
  void PutName(InodeId parent, std::string_view name, PeekedName child);
  // Returns whether the inode was there.
  bool Erase(InodeId inode);

 private:
  using NameKey = std::pair<InodeId, std::string>;
  struct Generation {
    absl::flat_hash_map<InodeId, PeekedPtr> inodes;
    absl::flat_hash_map<NameKey, PeekedName> names;
    size_t bytes = 0;
  };

  void AddInode(PeekedPtr inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AddName(NameKey key, PeekedName child) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void MakeRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const size_t generation_bytes_;
  absl::Mutex mu_;
  Generation newer_ ABSL_GUARDED_BY(mu_);
  Generation older_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
