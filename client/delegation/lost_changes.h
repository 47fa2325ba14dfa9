// Says which paths the changes of a lost session were about.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "cairn/v1/metadata.pb.h"
#include "client/delegation/delegated_rows.h"
#include "common/ids.h"

namespace cairn::client {

// Remembers under which name inodes were last seen. Thread-compatible.
class KnownPaths {
 public:
  void Note(InodeId inode, InodeId parent, std::string_view name);
  bool Knows(InodeId inode) const { return newer_.contains(inode) || older_.contains(inode); }
  // Where an ancestor is unknown, the path begins with its number, as in "<inode 7>/a/b".
  std::string PathOf(InodeId inode) const;
  std::string PathOf(InodeId parent, std::string_view name) const;

  // Forgets what was not noted since the call before, once there is much.
  void Trim();

 private:
  using Names = absl::flat_hash_map<InodeId, std::pair<InodeId, std::string>>;

  Names newer_;
  Names older_;
};

struct LostChanges {
  std::vector<InodeId> inodes;                       // An fsync of these must fail.
  std::vector<std::string> paths;                    // They are sorted, and each comes once.
  std::map<InodeId, v1::CommitWriteRequest> writes;  // Each file's last commit, without its data.
};

LostChanges DescribeLoss(const std::vector<v1::QueuedChange>& changes, const DelegatedRows& rows,
                         KnownPaths paths);

}  // namespace cairn::client
