// Caches the metadata that this mount may use without asking a metaserver (decision 0011): inodes
// with their attributes, and directory entries, including negative ones. Each is held under a lease
// that the metaserver can recall.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "client/cache/directory_scan.h"
#include "client/cache/kernel_invalidator.h"
#include "client/cache/stale_pages.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn::client {

// Thread-safe. It never holds its lock while it notifies the kernel.
class MetadataCache {
 public:
  // The cache notifies `kernel` when a lease no longer covers what the kernel has cached. `kernel`
  // may be null. Beyond `max_bytes` it evicts the inodes that were used least recently.
  explicit MetadataCache(const Clock& clock, KernelInvalidator* kernel = nullptr,
                         size_t max_bytes = 128U << 20)
      : clock_(clock), kernel_(kernel), max_bytes_(max_bytes), lapses_(clock) {}

  enum class ReplyTo { kQuery, kOwnChange };

  // The caller takes a ticket before it sends a request, and passes it to Learn with the reply.
  // This lets the cache ignore a lease that was recalled while the request was in flight. A token
  // in the reply to a query is kept with the entry, and so are the contents of a small file then.
  uint64_t Ticket() const;
  void Learn(uint64_t ticket, const v1::EntryResponse& entry, ReplyTo source = ReplyTo::kQuery);
  void Learn(uint64_t ticket, const v1::RemovedResponse& removed, ReplyTo source = ReplyTo::kQuery);
  // Learns the reply to a change by this mount, and reports that the kernel's attributes are stale.
  template <typename Response>
  void LearnOwnChange(uint64_t ticket, v1::Method method, const Response& response) {
    Learn(ticket, response, ReplyTo::kOwnChange);
    if (kernel_ != nullptr) kernel_->OnOwnChange(method, response);
  }
  // Records that `name` referred to `child` at `version` of the directory, or did not exist if
  // `child` is 0. Any reply can supply this, including the reply to a change by this mount.
  void LearnName(InodeId directory, uint64_t version, std::string_view name, InodeId child);
  // Caches all entries of one listing atomically.
  void Learn(uint64_t ticket, const v1::ReadDirectoryResponse& listing, InodeId directory);

  // The leader has taken this access time. Another version of the inode may have a chosen one.
  void LearnAccessTime(InodeId inode, uint64_t version, const v1::Time& time);

  // Notes that the name is cached and its inode is not. If a listing has brought the name without
  // attributes, and this has happened often on its page, it returns that page, once.
  std::optional<ListingPage> NoteMissingInode(InodeId directory, std::string_view name);
  // Notes that the leader had to be asked for a name that exists, and returns a page that is worth
  // fetching. Its reply goes to ContinueScan. A directory that was recalled lately gets none.
  std::optional<ListingPage> NoteMissingName(InodeId directory);
  void ContinueScan(InodeId directory, const v1::ReadDirectoryResponse& page);

  // The reply to a rename does not say which inodes it moved. What was cached before the request
  // tells that, but only if the rename changed the directory and nothing else did meanwhile.
  struct NameBeforeChange {
    InodeId directory;
    uint64_t ticket = 0;
    std::optional<uint64_t> version;
    std::optional<InodeId> child;
  };
  NameBeforeChange BeforeChange(InodeId directory, std::string_view name) const;
  bool IsOnlyChange(const NameBeforeChange& before, const v1::RemovedResponse& reply) const;

  // These return what the metaserver would reply now, or nullopt if the caller must ask it. An
  // entry has a token only if that is young enough to open the file.
  std::optional<v1::EntryResponse> Find(InodeId inode) const;
  std::optional<v1::Attributes> FindAttributes(InodeId inode) const;
  std::optional<InodeId> FindName(InodeId directory, std::string_view name) const;
  uint64_t VersionOf(InodeId inode) const;  // Returns 0 if the inode is not cached.
  // Returns whether a lease covers `version`, the version of the inode that the caller knows. The
  // lease may have come with a newer version, in a reply that the caller has not applied yet.
  bool MayRead(InodeId inode, uint64_t version = UINT64_MAX) const;
  // Returns how long the kernel may cache this version of the attributes, which it is about to
  // receive. Zero means that it must not cache them.
  Duration KernelTimeout(InodeId inode, uint64_t version) const;
  // Returns whether a metaserver has renewed the leases within timing::kMountLease.
  bool IsRenewed() const;
  bool IsRenewedFor(Duration time) const;  // The leases last at least so much longer.
  // Returns whether this mount holds the write lease. The lease stays valid while no metaserver
  // replies, because no other mount reads the file until this one is fenced. `version` is the
  // version that the caller knows. The caller must have applied the reply that granted the lease,
  // because other mounts may have extended the file before the grant.
  bool MayWrite(InodeId inode, uint64_t version = UINT64_MAX) const;
  // Returns whether all that a reply has granted to a request with this ticket still counts.
  bool IsUnrecalled(uint64_t ticket, InodeId inode) const;

  // Reduces the lease to at most `keep`, after a recall or when writing ends.
  void Downgrade(InodeId inode, v1::LeaseMode keep);
  // Drops an inode that is unlinked and closed. Not even the kernel will ask about it again.
  void Removed(InodeId inode);
  // Renews all leases as of `sent`, the send time of a Listen request that the leader of `term` has
  // replied to. If the term has changed, it drops the read leases and returns false.
  bool Renew(BootTime sent, uint64_t term);
  // This is called when the metaserver may have forgotten the read leases. Write leases last as
  // long as the session.
  void DropReadLeases();
  void DropAllLeases();  // This is called when the session is lost.
  // Drops the cached attributes and names when a change by this mount has an unknown outcome. A
  // mount receives no recall for its own changes.
  void DropEntries();

  // Returns evicted inodes whose leases can be given back. Returns none while fewer than `least`
  // are waiting.
  std::vector<InodeId> TakeEvicted(size_t least, size_t most);

  // Returns null if no kernel caches anything for this mount.
  KernelInvalidator* kernel() const { return kernel_; }
  Lapses& lapses() { return lapses_; }
  const Lapses& lapses() const { return lapses_; }

 private:
  // A page of a listing that came without attributes.
  struct BarePage {
    uint64_t first_cookie = 0;
    uint32_t entries = 0;
    uint32_t misses = 0;
  };
  struct Names {
    absl::flat_hash_map<std::string, InodeId> children;
    std::map<uint64_t, BarePage> bare_pages;  // The key is the last cookie.
    DirectoryScan scan;
    size_t bytes = 0;
  };
  struct Node {
    InodeId inode;
    // This is a serialized EntryResponse, which takes a quarter of the room of a parsed one.
    // DropEntries leaves it empty.
    std::string entry{};
    uint64_t version = 0;
    v1::LeaseMode mode = v1::LEASE_NONE;
    uint64_t writes_since = 0;  // The write lease was granted at this version.
    BootTime learned{};
    BootTime token_learned{};
    std::unique_ptr<Names> names{};  // It is null until a name is cached.
  };
  // What has happened to an inode lately, as far as replies in flight must respect it.
  struct History {
    // The lease was last downgraded to each mode at these tickets.
    uint64_t to_none = 0;
    uint64_t to_read = 0;
    uint64_t version = 0;  // This version was seen, although no node holds it.
    uint64_t last_ticket = 0;
    BootTime no_scan_until{};
  };

  Node* FindNode(InodeId inode) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // Returns null if the inode is not cached or its lease has expired. It counts as a use.
  const Node* FindFresh(InodeId inode) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static std::optional<InodeId> ChildOf(const Node& node, std::string_view name);
  Duration TimeLeft(InodeId inode, uint64_t version) const;
  void Put(uint64_t ticket, const v1::EntryResponse& entry, ReplyTo source)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Put(uint64_t ticket, const v1::Witness& witness, ReplyTo source)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Records the lease, and returns the node if it is to take the attributes.
  Node* PutLease(uint64_t ticket, const v1::Attributes& attributes, v1::LeaseMode mode,
                 ReplyTo source) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Store(Node& node, const v1::EntryResponse& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void EvictExcess() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void PutWithoutLease(const v1::Attributes& attributes, ReplyTo source)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsOutdated(const v1::Attributes& attributes) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  v1::LeaseMode LeftOf(uint64_t ticket, InodeId inode, v1::LeaseMode mode) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void AddName(Node& node, std::string_view name, InodeId child) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AddBarePage(Node& node, const v1::ReadDirectoryResponse& listing)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Erase(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Forget(v1::LeaseMode most);
  // Records a downgrade, so that replies to earlier requests grant at most `keep`.
  void NoteDowngrade(InodeId inode, v1::LeaseMode keep) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Takes the next ticket for an event of the inode.
  History& NoteEvent(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void DropNames(Node& node) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsFresh() const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  KernelInvalidator* const kernel_;
  const size_t max_bytes_;
  Lapses lapses_;
  mutable absl::Mutex mu_;
  mutable std::list<Node> by_use_ ABSL_GUARDED_BY(mu_);  // The least recently used comes first.
  absl::flat_hash_map<InodeId, std::list<Node>::iterator> nodes_ ABSL_GUARDED_BY(mu_);
  size_t entry_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  size_t name_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<InodeId> evicted_ ABSL_GUARDED_BY(mu_);
  BootTime renewed_ ABSL_GUARDED_BY(mu_){};
  uint64_t term_ ABSL_GUARDED_BY(mu_) = 0;
  // These track recent events. A reply grants no lease if its ticket predates that history.
  uint64_t ticket_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t unknown_before_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t lost_before_ ABSL_GUARDED_BY(mu_) = 0;  // Older tickets are of a lost session.
  absl::flat_hash_map<InodeId, History> history_ ABSL_GUARDED_BY(mu_);
  std::deque<std::pair<uint64_t, InodeId>> events_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
