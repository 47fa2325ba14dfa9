// Finds unsynced and damaged files in a tree that KnownNames places elsewhere. Transactions and
// other mounts rename files without this mount's knowledge, and a file may have several links.
#pragma once

#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "client/file_system.h"
#include "client/metadata/known_names.h"

namespace cairn::client {

// Serves one search. Thread-compatible.
class MovedFileSearch {
 public:
  MovedFileSearch(MountedFileSystem& files, KnownNames& names, const Identity& who)
      : files_(files), names_(names), who_(who) {}

  // Returns the moved files that are or may be below `top`, sorted, and corrects their places.
  // Lists the tree only if a file has moved.
  std::vector<InodeId> Run(InodeId top, const std::vector<InodeId>& unsynced,
                           const std::vector<InodeId>& damaged);

 private:
  bool HasMoved(InodeId inode);
  void AddMoved(const std::vector<InodeId>& files);
  Status SearchDirectory(InodeId directory);

  MountedFileSystem& files_;
  KnownNames& names_;
  const Identity& who_;
  absl::flat_hash_map<InodeId, bool> has_moved_{{kRootInode, false}};
  absl::flat_hash_set<InodeId> private_;  // This mount may not search these.
  bool is_unanswered_ = false;
  absl::flat_hash_set<InodeId> missing_;
  std::vector<InodeId> found_;
  std::vector<InodeId> directories_;  // These are still to be listed.
  size_t entries_left_ = 0;
};

}  // namespace cairn::client
