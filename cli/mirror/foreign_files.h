// Tells the files that an incomplete pass has left in a Cairn target from those that somebody else
// has written at about the same time. Their contents decide, because their times cannot.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/mirror/mirror_target.h"

namespace cairn::mirroring {

// What has changed in the target since its published snapshot.
struct RecentChanges {
  const v1::SnapshotInfo& published;
  const std::vector<v1::Difference>& differences;
};

// Returns the files that are neither a whole nor a partial copy of a file of the source, and that
// no earlier `before-*` snapshot has kept. Without `recent`, it examines every file.
Result<std::vector<std::string>> FindForeignFiles(const CairnDirectory& source,
                                                  const TargetState& state,
                                                  const MirrorTarget& target,
                                                  const std::optional<RecentChanges>& recent,
                                                  int jobs);

// Takes the same file in two snapshots of the target, and returns whether all blocks that were
// written in between equal the source's. `older` may be null.
Result<bool> HasOnlyWritesFrom(const Node& source, const Node* older, const Node& newer,
                               bool accepts_zeros = false);
Result<Node> OpenFileBelow(const Node& root, const std::string& path);

}  // namespace cairn::mirroring
