#include "metaserver/machine/locks/lock_cycle.h"

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "metaserver/machine/locks/locked_file.h"

namespace cairn {

namespace {

using Owner = std::pair<uint64_t, uint64_t>;  // session, owner

Owner OwnerOf(const v1::LockEntry& lock) {
  return {lock.session(), lock.owner()};
}

class Search {
 public:
  explicit Search(const MetadataTransaction& txn) : txn_(txn) {}

  // Whoever holds what `wanted` waits for is asked next.
  void AddHolders(const v1::LockEntry& wanted, const LockEntries& held) {
    for (const v1::LockEntry& lock : held) {
      ++looked_at_;
      if (Conflict(lock, wanted) && seen_.insert(OwnerOf(lock)).second) {
        to_ask_.push_back(OwnerOf(lock));
      }
    }
  }

  std::optional<Owner> Next() {
    if (to_ask_.empty() || looked_at_ > kMostLocksSearched) return std::nullopt;
    const Owner owner = to_ask_.back();
    to_ask_.pop_back();
    return owner;
  }

  Status FollowWaits(const Owner& owner) {
    ASSIGN_OR_RETURN(const std::vector<InodeId> inodes,
                     AwaitedFiles(SessionId(owner.first), owner.second, txn_));
    for (const InodeId inode : inodes) {
      ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, txn_));
      for (const v1::LockEntry& waiting : locks.record().waiting()) {
        ++looked_at_;
        if (OwnerOf(waiting) == owner && !waiting.flock()) {
          AddHolders(waiting, locks.record().held());
        }
      }
    }
    return OkStatus();
  }

 private:
  const MetadataTransaction& txn_;
  std::set<Owner> seen_;
  std::vector<Owner> to_ask_;
  int looked_at_ = 0;
};

}  // namespace

Result<bool> WouldDeadlock(const v1::LockEntry& wanted, const v1::LockRecord& locks,
                           const MetadataTransaction& txn) {
  Search search(txn);
  search.AddHolders(wanted, locks.held());
  while (const std::optional<Owner> owner = search.Next()) {
    if (*owner == OwnerOf(wanted)) return true;
    RETURN_IF_ERROR(search.FollowWaits(*owner));
  }
  return false;
}

}  // namespace cairn
