// The files that are open without a lease. When a tree thaws, or a program locks one of its files,
// the handle gets an ordinary one to stand behind it.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/cache/kernel_invalidator.h"
#include "client/open_file.h"
#include "client/read/directory_readahead.h"
#include "client/read/immutable_file.h"
#include "client/unleased/peeked_tree.h"

namespace cairn::client {

// While a handle with this flag exists, its file can be opened even after it has been removed. No
// flag of open(2) has this bit.
inline constexpr int kOpenToPin = 1 << 29;

// Thread-safe. The tree's pool must stop before this is destroyed.
class UnleasedOpens {
 public:
  struct Parts {
    PeekedTree& tree;
    ClusterMapCache& map;
    const ReadContext& read;
    DirectoryReadahead& readahead;
    KernelInvalidator& kernel;
    // It opens the file in the ordinary way, and has the kernel drop the file's pages.
    std::function<Result<OpenFilePtr>(const Identity&, InodeId, int flags, Deadline)> open_leased;
  };

  explicit UnleasedOpens(Parts parts) : parts_(std::move(parts)) {}

  // These three may return an error for which NeedsLease() holds. REQUIRES: the flags only read,
  // and the file is one that Open has returned.
  Result<MountedFileSystem::Opened> Open(const Identity& who, InodeId inode, int flags);
  Result<std::vector<Payload>> Read(const OpenFilePtr& file, uint64_t offset, size_t length);
  Result<uint64_t> Seek(const OpenFilePtr& file, uint64_t offset, int whence);

  // See DirectoryReadahead::FindTarget.
  std::optional<PrefetchTarget> FindPrefetchTarget(const Identity& who, InodeId inode,
                                                   Deadline deadline);

  // The rest takes any handle, and stands aside for an ordinary one.

  // Returns the ordinary handle behind this one, which it opens if there is none yet.
  Result<OpenFilePtr> Leased(const OpenFilePtr& file);
  // Returns that handle, or else the file itself. It asks no server.
  static OpenFilePtr LeasedIfAny(const OpenFilePtr& file);
  // Returns the ordinary handle that the caller must release, or null.
  OpenFilePtr Release(const OpenFilePtr& file);

  bool IsOpen(InodeId inode) { return !HandlesOf(inode).empty(); }
  // The kernel asks for attributes before it uses its pages. In a mount that lags, this then drops
  // those of another version.
  void BeforeShowing(InodeId inode);
  // Such a mount still has a small file that was removed while it was open.
  Result<Entry> AttributesAfterRemoval(InodeId inode);
  // In any other mount, this gives an open file whose tree has thawed its lease first.
  Status LeaseIfThawed(InodeId inode, Duration timeout);
  // Does that for all files, because no call may come for one that is only mapped.
  void LeaseAllThawed();

  // The promises of a frozen tree are not passed on, so its restored files count as thawed.
  // REQUIRES: no ordinary handle stands behind the file.
  static void Save(const OpenFilePtr& file, v1::SavedDescriptor& saved);
  OpenFilePtr Restore(const Identity& opener, const v1::SavedDescriptor& saved);

 private:
  class Handle;
  struct OpenInode;
  using HandlePtr = std::shared_ptr<Handle>;

  Result<PeekedPtr> FindContents(const Identity& who, InodeId inode, bool is_cache_suspect,
                                 std::optional<Deadline> deadline = std::nullopt);
  void AddHandle(const HandlePtr& handle);
  Result<std::shared_ptr<ImmutableFile>> FileOf(Handle& handle, bool is_cache_suspect);
  Status RefreshMap(const ImmutableFile& file, Deadline deadline);
  Result<OpenFilePtr> Lease(Handle& handle, Duration timeout);
  void DropPagesIfThawed(Handle& handle);
  void NoteVersion(OpenInode& open, uint64_t version);
  std::vector<HandlePtr> HandlesOf(InodeId inode);
  HandlePtr FindPin(InodeId inode);

  const Parts parts_;
  std::atomic<size_t> count_{0};  // So many handles there are.
  std::atomic<bool> is_leasing_{false};
  std::atomic<bool> is_retry_due_{false};
  absl::Mutex mu_;
  absl::flat_hash_map<InodeId, std::vector<HandlePtr>> handles_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
