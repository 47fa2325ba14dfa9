// What this mount may use without asking a metaserver (decision 0011): inodes with their
// attributes, names of directories, absent ones too, each under a lease that can be recalled.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/metadata.pb.h"
#include "client/cache/kernel_invalidator.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn::client {

// Thread-safe. The kernel is told without a lock of the book.
class MetadataCache {
 public:
  // `kernel` hears when what it was told is under no lease any more; null: it is told nothing.
  explicit MetadataCache(const Clock& clock, KernelInvalidator* kernel = nullptr)
      : clock_(clock), kernel_(kernel) {}

  // To be asked before a request is sent, and given back with its answer: a lease that was recalled
  // in between is not taken for one.
  uint64_t Ticket() const;
  void Learn(uint64_t asked, const v1::EntryResponse& entry);
  void Learn(uint64_t asked, const v1::RemovedResponse& removed);
  // The same for the answer to a change of this mount: the kernel's attributes are from before.
  template <typename Response>
  void LearnOwnChange(uint64_t asked, v1::Method method, const Response& response) {
    Learn(asked, response);
    if (kernel_ != nullptr) kernel_->OnOwnChange(method, response);
  }
  // At `version` of the directory the name stood for `child`; 0: for nothing. From any answer, own
  // changes too.
  void LearnName(InodeId directory, uint64_t version, std::string_view name, InodeId child);
  // The answers to one request, all taken in under one lock.
  void Learn(uint64_t asked, const v1::ReadDirectoryResponse& listing, InodeId directory);

  // As the metaserver would answer now; nullopt: it has to be asked.
  std::optional<v1::EntryResponse> Find(InodeId inode) const;
  std::optional<v1::Attributes> FindAttributes(InodeId inode) const;
  std::optional<InodeId> FindName(InodeId directory, std::string_view name) const;
  // `version`: of the inode as the caller knows it. The lease may have come with an answer to
  // another call, which this one has yet to learn from.
  bool MayRead(InodeId inode, uint64_t version = UINT64_MAX) const;
  // How long the kernel may use the attributes of this version that it is about to be told. 0: not
  // at all.
  Duration KernelTimeout(InodeId inode, uint64_t version) const;
  // A metaserver answered lately.
  bool IsRenewed() const;
  // Also while no metaserver answers: nobody else reads the file before this mount is shut out.
  // `version`: of the file as whoever asks knows it. He must have taken in the answer that brought
  // the lease: others may have made the file longer before.
  bool MayWrite(InodeId inode, uint64_t version = UINT64_MAX) const;

  // A recall, or the end of writing: no more than `keep` is left.
  void Downgrade(InodeId inode, v1::LeaseMode keep);
  // It has no name any more, and was closed: nobody will ask about it, not even the kernel.
  void Removed(InodeId inode);
  // The metaserver that leads in `term` answered a Listen sent at `sent`: it knows of all leases
  // since. False: it is another term, and what was read in earlier ones is forgotten.
  bool Renew(BootTime sent, uint64_t term);
  // It may know of none any more. Leases to write last as long as the session.
  void DropReadLeases();
  void DropAllLeases();  // the session is gone
  // A change of this mount may have been made: nobody recalls what it changed.
  void DropEntries();

 private:
  struct Node {
    v1::EntryResponse entry;
    v1::LeaseMode mode = v1::LEASE_NONE;
    uint64_t writes_since = 0;  // the version with which the lease to write came
    BootTime learned{};
    absl::flat_hash_map<std::string, InodeId> names;
    std::list<InodeId>::iterator age;
  };
  struct Lowering {  // when it was last lowered to each
    uint64_t to_none = 0;
    uint64_t to_read = 0;
  };

  // Null: it is not known, or not any more.
  const Node* FindFresh(InodeId inode) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  Duration TimeLeft(InodeId inode, uint64_t version) const;
  void Put(uint64_t asked, const v1::Attributes& attributes, const v1::FileMap* file,
           v1::LeaseMode mode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  v1::LeaseMode LeftOf(uint64_t asked, InodeId inode, v1::LeaseMode mode) const
      ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void AddName(Node& node, std::string_view name, InodeId child) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Erase(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Forget(v1::LeaseMode most);
  // An answer to what was asked before brings no more than `keep`.
  void NoteLowered(InodeId inode, v1::LeaseMode keep) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void DropNames(Node& node) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsFresh() const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  KernelInvalidator* const kernel_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<InodeId, Node> nodes_ ABSL_GUARDED_BY(mu_);
  std::list<InodeId> ages_ ABSL_GUARDED_BY(mu_);  // oldest first
  size_t names_ ABSL_GUARDED_BY(mu_) = 0;         // in all nodes
  BootTime renewed_ ABSL_GUARDED_BY(mu_){};
  uint64_t term_ ABSL_GUARDED_BY(mu_) = 0;
  // What was lowered lately. Whatever was asked before the oldest of them brings no lease.
  uint64_t now_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t unknown_before_ ABSL_GUARDED_BY(mu_) = 0;
  absl::flat_hash_map<InodeId, Lowering> lowered_ ABSL_GUARDED_BY(mu_);
  std::deque<std::pair<uint64_t, InodeId>> lowerings_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
