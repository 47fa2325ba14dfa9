// Which features of the chunk store each cluster version allows.
#pragma once

#include <cstdint>

#include "chunkserver/store/chunk_store.h"
#include "common/cluster_version.h"

namespace cairn {

// To be called after each Open and when the version rises. Idempotent.
// REQUIRES: programs older than `cluster_version` can no longer open the directory.
inline Status EnableStoreFeatures(ChunkStore& store, uint32_t cluster_version) {
  if (cluster_version >= kJournalClusterVersion) RETURN_IF_ERROR(store.EnableJournal());
  if (cluster_version < kFaultRecordsClusterVersion) return OkStatus();
  RETURN_IF_ERROR(store.EnableFaultRecords());
  return store.EnableSums();
}

}  // namespace cairn
