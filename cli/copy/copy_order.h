// What a copy is to do. `cairn copy`, a mirror's pass and both verifications differ only in this.
#pragma once

#include <cstdint>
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
  std::string staged_name;  // The file waits in the staging directory under this name.
  bool is_link = false;     // It is linked from there instead of moved.
  bool has_new_contents = false;
  std::string older_path;  // Of the same file in the older snapshot.
};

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
  // The source is no snapshot, so a file whose change time is later than its copy's is compared.
  bool source_is_live = true;
  // Returns whether the bytes of a file must be compared whatever its times, or those of all files
  // in a directory. It may be null.
  std::function<bool(const std::string& path, const Stat& source)> distrusts;
  // Hears of each problem. `source` is null if it could not be examined. It may be null.
  std::function<void(const Stat* source)> on_problem;
  SourceDirectories* directories = nullptr;  // Only for a live source.
  KnownChanges changes;
};

}  // namespace cairn::copying
