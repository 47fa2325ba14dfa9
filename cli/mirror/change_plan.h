// Turns the diff of two snapshots into the steps that update a copy of the older one. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cairn/v1/snapshots.pb.h"
#include "cli/copy/copy_order.h"

namespace cairn::mirroring {

using copying::kStagingName;

struct ChangePlan {
  // Paths are those of the older snapshot. Without a staged name, the entry is removed.
  struct Step {
    std::string path;
    std::string staged_name;
  };
  std::vector<Step> kept;      // Files that gain a name are linked into the staging directory.
  std::vector<Step> detached;  // The deepest come first.
  copying::Change root;        // Paths are those of the newer snapshot.
};

// `pass` keeps the staged names apart from those of an earlier plan. If it `keeps_replaced`, a file
// is not removed while the new one of the same name is still to be copied.
ChangePlan PlanChanges(const std::vector<v1::Difference>& differences, uint64_t pass,
                       bool keeps_replaced = false);

struct ModifiedFile {
  std::string older_path;
  int64_t older_names = 0;  // Without those outside the directory.
};
// Returns the files whose contents have changed, by inode.
std::map<uint64_t, ModifiedFile> FindModifiedFiles(const std::vector<v1::Difference>& differences);

// Returns how many paths of the older snapshot are removed, and not taken by another entry.
size_t CountLostPaths(const std::vector<v1::Difference>& differences);

// Returns the paths on either side of the differences, without those of the state.
copying::Change TouchedPaths(const std::vector<v1::Difference>& differences);

// Returns the diff from the newer side to the older one. Of a changed file with several links, it
// has only one path.
std::vector<v1::Difference> Reversed(std::vector<v1::Difference> differences);

// Returns whether the path is a directory of the root that holds a copy's state, or lies in one.
bool IsStatePath(const std::string& path);
size_t DepthOf(const std::string& path);

}  // namespace cairn::mirroring
