// Divides the memory that a mount may spend on what it knows of files.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::client {

struct CacheLimits {
  size_t metadata_bytes = 0;  // This bounds MetadataCache.
  size_t page_versions = 0;   // This and the next two bound FileTable.
  size_t idle_files = 0;
  size_t closed_files = 0;
  size_t unsynced_files = 0;  // This bounds UnsyncedFiles.
  size_t listing_bytes = 0;   // This bounds ReadOrder.
};

// Returns limits under which those parts together take about `bytes` at most.
CacheLimits DivideCacheMemory(uint64_t bytes);

// Returns how much a mount takes unless it is told: a sixteenth of the host, and at least 512 MiB.
uint64_t DefaultCacheMemory(uint64_t host_bytes);

}  // namespace cairn::client
