// Waits until the bytes of one snapshot or one file are on disk (rule S4). Groups that do not serve
// matter only if that tree has recent data in them.
#pragma once

#include <functional>

#include "metaserver/leader/snapshots/snapshot_parts.h"

namespace cairn {

struct SyncedTree {
  InodeId top;  // A live file, or the top of a snapshot that may not be ready yet.
  uint64_t era = 0;
  uint64_t map_version = 0;  // From before the era began.
};

// The tree is read only
// while some group is not synced. `done` runs once, on the task loop.
void AwaitTreeSynced(const SnapshotParts& parts, const SyncedTree& tree, Deadline deadline,
                     std::function<void(const Status&)> done);

// Runs `next` when the files that a power loss has damaged are marked, so that copies inherit the
// marks. That is at once on this thread, or later on the task loop.
void AfterLossMarks(const SnapshotParts& parts, const std::function<void()>& next);

}  // namespace cairn
