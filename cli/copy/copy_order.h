// What a copy is to do. `cairn copy`, a mirror's pass and both verifications differ only in this.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <map>
#include <string>

#include "cli/copy/attributes.h"
#include "cli/copy/source_directories.h"

namespace cairn::copying {

inline constexpr char kCopyStateName[] = ".cairn-copy";
inline constexpr char kMirrorStateName[] = ".cairn-mirror";
// In the state directory of a mirror.
inline constexpr char kStateFileName[] = "state";
inline constexpr char kStagingName[] = "staging";

// An entry that differs between two snapshots, or a directory on the way to one.
struct Change {
  std::map<std::string, Change> children;
  std::string staged_name;    // The file waits in the staging directory under this name.
  bool is_link = false;       // It is linked from there instead of moved.
  bool holds_staged = false;  // It is staged, or something below it is.
  bool is_new = false;
  bool replaces = false;  // Another file stays under this name until the new one is complete.
  bool has_new_contents = false;
  std::string older_path;  // Of the same file in the older snapshot.
};

// Moves or links a staged file to its new name, and returns whether it was moved. If that fails, it
// was done before, or else the entry is copied.
inline bool TakeStaged(const Change& change, const Node& staging, const Node& directory,
                       const std::string& name) {
  const char* staged = change.staged_name.c_str();
  if (!change.is_link) return ::renameat(staging.get(), staged, directory.get(), name.c_str()) == 0;
  (void)::linkat(staging.get(), staged, directory.get(), name.c_str(), 0);
  return false;
}

// Set if the target is known to hold an older snapshot of the source.
struct KnownChanges {
  const Change* root = nullptr;
  const Node* older_snapshot = nullptr;
  const Node* staging = nullptr;
  bool visits_all = false;            // The other entries are checked by size and time too.
  bool distrusts_staged = false;      // The bytes of staged files are compared.
  int64_t patched_since = INT64_MAX;  // An interrupted pass began at this time of the target.
};

// What the user chooses for all kinds of copy.
struct CopyTuning {
  Preserved preserved;
  int jobs = 64;
  uint64_t bytes_per_second = 0;  // Limits reading from the source, unless it is 0.
  bool allows_empty = false;      // An empty source may cause removals.
};

struct CopyOrder {
  CopyTuning tuning;
  bool writes = true;  // Otherwise the differences are reported.
  bool deletes = false;
  bool enters_mounts = true;  // Otherwise it skips file systems that are mounted in the source.
  bool clones = false;  // The source is a snapshot of the target, so large files can share blocks.
  // The source is no snapshot, so a file whose change time is later than its copy's is compared.
  bool source_is_live = true;
  // Returns whether the bytes of a file must be compared whatever its times, or those of all files
  // in a directory. It may be null.
  std::function<bool(const std::string& path, const Stat& source)> distrusts;
  // Hears of each problem. `source` is null if it could not be examined. It may be null.
  std::function<void(const Stat* source)> on_problem;
  // Moves an older copy of a missing entry to its name, if there is one. It may be null.
  std::function<bool(const Stat& source, const Node& directory, const std::string& name)> recovers;
  SourceDirectories* directories = nullptr;  // Only for a live source.
  KnownChanges changes;
};

}  // namespace cairn::copying
