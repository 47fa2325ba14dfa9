// The namespace as a mount reads it without leases: all of it if the mount may lag, and otherwise
// what is frozen (decision 0048).
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "client/file_system.h"
#include "client/unleased/peek_cache.h"
#include "client/unleased/peek_channel.h"

namespace cairn::client {

// A call gets this error if it is about something that is not frozen after all. The mount then
// makes it under a lease.
inline bool NeedsLease(const Status& status) {
  return status.code() == ErrorCode::kWouldBlock;
}

// Thread-safe. The pool must stop before this is destroyed.
class PeekedTree {
 public:
  struct Parts {
    const MountOptions& options;
    ChannelPool& channels;
    LeaderChannel& leader;
    Session& session;
    MetadataCache& leases;
    ThreadPool& pool;
    std::function<bool(InodeId)> is_open_under_lease;
  };
  struct Answer {
    PeekedPtr inode;
    PeekedPtr child;  // It is null unless a name was asked for and exists.
    Stamp stamp;
    v1::PeekResponse response;
  };

  // `on_thaw` runs in the pool after promises have ended.
  PeekedTree(const Parts& parts, size_t cache_bytes, std::function<void()> on_thaw)
      : parts_(parts),
        cache_(cache_bytes),
        promises_(parts.leader, parts.pool, std::move(on_thaw)) {}

  const Parts& parts() const { return parts_; }
  bool may_lag() const { return parts_.options.buffers.consistency.level != Consistency::kStrong; }
  // Returns how long a mount that may lag needs to show a change, while the cluster has a leader.
  Duration MaxLag() const;
  PeekCache& cache() { return cache_; }

  // Fails if the mount may lag, and the cluster's version does not allow that.
  Status CheckClusterServes();
  // Returns whether calls about the inode are to be tried without a lease. It asks no server.
  bool Covers(InodeId inode);
  // Works like Covers(), but does not guess.
  bool SurelyCovers(InodeId inode);
  // The leader has shown the directory as frozen. Returns whether this call has made it covered.
  bool Enter(InodeId directory);
  // Returns true once for an inode that the kernel may have found by a name whose promise has
  // ended.
  bool ForgetIfThawed(InodeId inode);

  // Returns the inode from the cache, or else from a metaserver.
  Result<PeekedPtr> Find(InodeId inode);
  // Asks a metaserver, and caches its answer. Returns kStaleHandle if the inode is gone.
  Result<Answer> Fetch(v1::PeekRequest request, Deadline deadline);
  Result<Answer> Fetch(v1::PeekRequest request) {
    return Fetch(std::move(request), Deadline::After(parts_.options.timeout));
  }
  // Has the leader keep the file's bytes until the session closes it, if there is a leader. Returns
  // kStaleHandle if it is too late. A file that `is_held` already needs no name.
  Status Hold(InodeId inode, const v1::Caller& opener, bool is_held);
  // Returns whether the leader has just failed to answer. Calls that can do without it skip it.
  bool IsLeaderAway() const { return SystemClock().Now() < leader_away_until_.load(); }
  void NoteLeaderAway();

 private:
  Result<Peeked> AskOnce(v1::PeekRequest& request, Deadline deadline);
  Stamp StampOf(const Peeked& peeked);
  Answer Learn(const v1::PeekRequest& request, Peeked peeked, const Stamp& stamp);
  PeekedPtr LearnInode(v1::EntryResponse entry, const Stamp& stamp, SessionId reader);
  void RaiseIndex(uint64_t index);

  const Parts parts_;
  PeekChannel channel_{parts_.channels, parts_.leader, parts_.session};
  PeekCache cache_;
  Promises promises_;
  std::atomic<bool> has_entered_{false};
  std::atomic<uint64_t> newest_index_{0};  // Answers do not go back behind it.
  std::atomic<BootTime> takes_old_answers_until_{};
  std::atomic<BootTime> leader_away_until_{};
  // A tree that thaws is shown as frozen, but gets no promise.
  std::atomic<BootTime> enters_from_{};
};

}  // namespace cairn::client
