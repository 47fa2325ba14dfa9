// Finds the snapshots in which a path can be looked up through its mount.
#pragma once

#include <filesystem>
#include <vector>

#include "cairn/v1/snapshots.pb.h"
#include "common/status.h"

namespace cairn {

struct CoveringSnapshot {
  v1::SnapshotInfo info;
  std::filesystem::path directory;  // Its `.snapshots` has the snapshot.
  bool is_inherited = false;
};

// Returns each snapshot once, with the highest directory that shows it, so that the path means what
// it meant then. The nearest come first. REQUIRES: `path` is absolute. It need not exist.
Result<std::vector<CoveringSnapshot>> FindCoveringSnapshots(const std::filesystem::path& path);

}  // namespace cairn
