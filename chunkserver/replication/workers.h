// The threads of one disk's replication. Reads, writes and syncs run in the DiskQueue, and all
// other work that waits runs here. The pools are separate so that no kind of work can keep another
// from ending.
#pragma once

#include "common/thread_pool.h"

namespace cairn {

struct ReplicationWorkers {
  // Waits for the running tasks, and drops the others.
  void Stop() {
    for (ThreadPool* pool : {&peering, &background, &foreign, &urgent, &installs, &disk})
      pool->Stop();
  }

  ThreadPool disk{"chunk-disk", 4};         // Listings, removals and seals.
  ThreadPool installs{"chunk-install", 2};  // Stores what other servers copy here.
  ThreadPool urgent{"chunk-urgent", 4};     // Waits for peers on behalf of a single call.
  ThreadPool peering{"chunk-peering", 4};   // All clients of a group wait for this.
  ThreadPool background{"chunk-copy", 12};  // Backfills, rebuilds, moves and deletions.
  ThreadPool foreign{"chunk-foreign", 8};   // Waits for layers in other groups, and decodes.
};

}  // namespace cairn
