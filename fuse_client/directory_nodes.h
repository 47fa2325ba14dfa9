// Chooses the node ids under which the kernel knows directories (decision 0055).
#pragma once

#include <sys/stat.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "common/clock.h"
#include "common/ids.h"
#include "rpc/record_store.h"

namespace cairn::fuse {

using NodeId = uint64_t;

// The kernel keeps a directory node in one place. If a lookup returns the node under another
// parent, the kernel moves it, or fails with ESTALE if it would have to wait for a lock. It reports
// neither outcome, and retries the system call once.
//
// The first such lookup is therefore an *offer* of the existing node. The retry gets an *alias*: a
// new node for the same inode, which needs no move. All other node ids equal their inode numbers.
// Thread-safe.
class DirectoryNodes {
 public:
  using Nodes = absl::InlinedVector<NodeId, 1>;
  using Place = std::pair<NodeId, std::string>;  // Parent and name.

  // What a request shows about the path resolution of its thread.
  enum class Step { kLookup, kCheck, kFollowLink, kResolved };

  struct Lookup {
    uint32_t thread = 0;
    Place place;
    uint64_t version = 0;   // Of the table, when the lookup began.
    bool is_retry = false;  // The kernel may not retry the system call again.
    NodeId in_place = 0;    // An offered node that has turned out to be at `place`.
  };
  struct Choice {
    NodeId node = 0;
    // Set for an offer. The caller must invalidate their attributes before it replies.
    Nodes old_parents{};
  };

  // The nodes are recorded for a crash, unless `records` is null.
  explicit DirectoryNodes(const Clock& clock, RecordStore* records = nullptr)
      : clock_(clock), records_(records) {}

  InodeId InodeOf(NodeId node) const;
  Nodes AliasesOf(InodeId inode) const;
  bool HasSeveralNodes(InodeId inode) const;
  // Returns whether an offer needs to see the kernel's permission checks of the node. The kernel
  // must not cache its attributes meanwhile.
  bool IsWatched(NodeId node) const;
  // Returns whether the thread has an open offer, which may have cost its system call the retry.
  bool HasOffer(uint32_t thread) const;

  void OnRequest(uint32_t thread, NodeId node, Step step);
  // May wait briefly for a FORGET that another thread is processing.
  Lookup BeginLookup(uint32_t thread, Place place);
  // Counts one reference to the returned node, which Forget() releases.
  Choice Choose(const Lookup& lookup, InodeId directory);
  // A lookup has found something other than a directory.
  void Vacate(const Place& place);
  void Forget(NodeId node, uint64_t references);

  // The attributes that the kernel last got for a node outlive the directory.
  void SetAttributes(NodeId node, const struct stat& attributes);
  std::optional<struct stat> LastAttributes(NodeId node) const;

  // Returns 0 if no directory is there. The next two methods ignore that value.
  NodeId Find(const Place& place) const;
  // The kernel is about to move the node, for a rename on this mount.
  void OnRename(NodeId node, const Place& to);
  // The kernel has refused the reply to that rename.
  void OnRenameRefused(NodeId node, const Place& from);

  // For a handover. The offers are not passed on, so any lookup just after it counts as a retry.
  void Save(v1::SavedDirectoryNodes& saved) const;
  void Restore(const v1::SavedDirectoryNodes& saved);

 private:
  struct Node {
    InodeId inode;
    uint64_t references = 0;
    struct stat attributes{};
    Place place;  // From the latest reply.
    // It is still under one of these if offers have failed. Empty if `place` is certain.
    Nodes old_parents;
    uint64_t version = 0;  // Of the table, when the parent last changed.
    NodeId renamed_from = 0;
  };
  struct Offer {
    enum class State {
      kSent,
      kUsed,      // The thread's next request was for the node.
      kUnused,    // It was for another node.
      kDoubtful,  // The request for the node could have been part of a retry.
    };
    NodeId node = 0;
    uint64_t version = 0;
    Place place;
    Nodes old_parents;
    BootTime sent;
    State state = State::kSent;
  };
  // An alias that has followed an unconfirmed offer. If the offer had succeeded, the kernel was
  // only revalidating the name. It then forgets the alias and repeats the lookup at once.
  struct Substitute {
    NodeId alias = 0;
    NodeId offered = 0;
    Place place;
    BootTime sent;
  };
  struct Caller {
    std::vector<Offer> offers;  // Oldest first.
    std::optional<Substitute> substitute;
  };

  NodeId FindInPlace(const Lookup& lookup, const Nodes& nodes) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool MayOffer(const Lookup& lookup, NodeId node) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Choice MakeOffer(const Lookup& lookup, NodeId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  NodeId AddNode(NodeId id, InodeId inode, const Place& place) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SetPlace(NodeId id, const Place& place) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RemovePlace(NodeId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns whether the offer has succeeded, and if so records the node's place as certain.
  bool Conclude(const Offer& offer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  v1::SavedDirectoryNodes::Node Describe(NodeId id) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void Record(NodeId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ExpireOffers() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  RecordStore* const records_;
  // These let requests skip the lock while no directory has been moved.
  std::atomic<size_t> alias_count_{0};
  std::atomic<bool> has_callers_{false};
  std::atomic<uint64_t> version_{0};

  mutable absl::Mutex mu_;
  absl::flat_hash_map<NodeId, Node> nodes_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<InodeId, Nodes> by_inode_ ABSL_GUARDED_BY(mu_);  // Oldest first.
  absl::flat_hash_map<Place, NodeId> by_place_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint32_t, Caller> callers_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<NodeId, BootTime> watched_until_ ABSL_GUARDED_BY(mu_);
  uint64_t last_alias_ ABSL_GUARDED_BY(mu_) = 0;
  BootTime offers_from_ ABSL_GUARDED_BY(mu_);
  BootTime swept_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::fuse
