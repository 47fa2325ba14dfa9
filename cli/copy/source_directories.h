// Remembers between runs which directory of the source each directory of a target was copied from.
// Times cannot tell that, because a rename changes no file below the directory. The record is a
// cache of the user (docs/formats/copy_state.md): without it, all answers are kUnknown.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/synchronization/mutex.h"
#include "cli/copy/directory_records.h"
#include "cli/copy/node.h"

namespace cairn::copying {

// Paths are relative to the roots. Thread-safe.
class SourceDirectories {
 public:
  // kMountedFileSystem: the copy is that of a mount point, and the directory is none.
  enum class Origin { kUnknown, kSame, kOther, kMountedFileSystem };

  // Unless it `writes`, the record is only read.
  SourceDirectories(const Node& source_root, const Node& target_root, bool writes);

  bool is_snapshot() const { return is_snapshot_; }  // The source lies in a Cairn snapshot.

  // Returns a number that the directory has on every mount.
  static uint64_t NumberOf(const Stat& directory, const Stat& parent);

  Origin Compare(const std::string& path, uint64_t number) const;
  // Call it before copying into the directory. If that `replaces` another directory's files, its
  // origin is kOther until Commit(), and after that too if anything in it has had a problem.
  void Note(const std::string& path, uint64_t number, bool replaces);
  void NoteProblem(std::string path);
  // REQUIRES: the walk is finished and synced.
  void Commit();

 private:
  void Append(const std::string& path, uint64_t number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const bool is_snapshot_;
  const bool is_of_series_;  // All snapshots of a backup command have the same inode numbers.
  mutable absl::Mutex mu_;
  Node file_ ABSL_GUARDED_BY(mu_);  // Open if records are appended.
  DirectoryRecords records_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, uint64_t> replacing_ ABSL_GUARDED_BY(mu_);
  bool has_problem_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace cairn::copying
