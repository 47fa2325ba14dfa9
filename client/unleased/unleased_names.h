// The calls that read names and attributes without leases. Each may return an error for which
// NeedsLease() holds.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/unleased/peeked_tree.h"

namespace cairn::client {

// The kernel may keep the name and the attributes for most of the time that the stamp has left.
Entry EntryOfPeeked(const PeekedInode& inode, const Stamp& name);

// The methods work like those of MountedFileSystem. Thread-safe.
class UnleasedNames {
 public:
  explicit UnleasedNames(PeekedTree& tree) : tree_(tree) {}

  Result<Entry> Lookup(const Identity& who, InodeId parent, std::string_view name);
  // Like Lookup, but always asks a metaserver.
  Result<Entry> FetchEntry(const Identity& who, InodeId parent, std::string_view name);
  Result<Entry> GetAttributes(InodeId inode);
  Status CheckAccess(const Identity& who, InodeId inode, uint32_t mask);
  Result<std::string> ReadSymlink(InodeId inode);
  Result<std::vector<DirectoryItem>> ReadDirectory(const Identity& who, InodeId inode,
                                                   uint64_t cookie, uint32_t limit);
  Result<std::string> GetXattr(const Identity& who, InodeId inode, std::string_view name);
  Result<std::vector<std::string>> ListXattrs(const Identity& who, InodeId inode);
  Result<Duration> AgeOf(InodeId inode);
  // `find` and `cp` call statfs(2), so without a leader this repeats the last answer, if there
  // is one.
  std::optional<FileSystemSpace> Space(InodeId inode);

 private:
  PeekedTree& tree_;
  absl::Mutex mu_;
  std::optional<FileSystemSpace> last_space_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
