// Where the mount last saw each inode. It gives paths to lost files, and finds the unsynced files
// below a directory without asking a server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "cairn/v1/handover.pb.h"
#include "common/ids.h"

namespace cairn::client {

// It keeps the recent names, and those of marked files and their ancestors. What another mount has
// moved stays at its old place until this one looks it up. Thread-safe. Its lock is a leaf.
class KnownNames {
 public:
  enum class Kind { kFile, kFileWithLinks, kDirectory };

  // At least `capacity` recent names are kept, and about twice as many at most.
  explicit KnownNames(size_t capacity = 1U << 15) : capacity_(capacity), sweep_at_(capacity) {}

  void Note(InodeId inode, InodeId parent, std::string_view name, Kind kind);
  // Returns the inode that had the old name, or 0.
  InodeId NoteRename(InodeId parent, std::string_view name, InodeId new_parent,
                     std::string_view new_name, bool exchange);

  void NoteQueue(InodeId directory);
  // Returns whether the file was last seen in a queue, under a name that makes it a job.
  bool IsJob(InodeId file) const;
  bool IsQueue(InodeId directory) const;
  bool MakesJob(InodeId directory, std::string_view name) const;

  void Mark(InodeId file);
  void Unmark(InodeId file);
  // Returns the marked files below the directory. It includes all whose place is uncertain, because
  // an ancestor is unknown or they have several names. Other marked files cost it nothing.
  std::vector<InodeId> MarkedBelow(InodeId directory) const;

  // Returns the inode and its known ancestors. The last is kRootInode if all are known.
  std::vector<InodeId> Ancestry(InodeId inode) const;
  // Returns the parent and the name, or 0 if they are unknown or there are several.
  std::pair<InodeId, std::string> OnlyPlaceOf(InodeId inode) const;
  // Where an ancestor is unknown, the path begins with its number, as in "<inode 7>/a/b".
  std::string PathOf(InodeId inode) const;
  size_t size() const;

  // No file is marked at a handover.
  void Save(v1::SavedNames& saved) const;
  void SaveAncestry(InodeId inode, v1::SavedNames& saved) const;
  void Restore(const v1::SavedNames& saved);

 private:
  struct Place {
    InodeId parent;
    std::string name;
    Kind kind = Kind::kFile;
    uint64_t noted = 0;  // It was last noted before the sweep with this number.
  };

  void Move(InodeId inode, InodeId parent, std::string_view name, Kind kind)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Forget(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  InodeId Find(InodeId parent, std::string_view name) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  // These two return 0 if the parent is unknown. The second does so for several names too.
  InodeId ParentOf(InodeId inode) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  InodeId OnlyParentOf(InodeId inode) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool IsMarked(InodeId inode) const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  void AddMark(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool RemoveMark(InodeId inode) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Sweep() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const size_t capacity_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<InodeId, Place> places_ ABSL_GUARDED_BY(mu_);    // They form no loop.
  absl::flat_hash_map<size_t, InodeId> by_name_ ABSL_GUARDED_BY(mu_);  // The key is a hash.
  // The children of each directory that are marked or have a marked file below them. Those of 0
  // have no certain parent. No set is empty.
  absl::flat_hash_map<InodeId, absl::flat_hash_set<InodeId>> marked_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_set<InodeId> queues_ ABSL_GUARDED_BY(mu_);
  uint64_t next_sweep_ ABSL_GUARDED_BY(mu_) = 1;
  size_t sweep_at_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
