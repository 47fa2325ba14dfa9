#include "client/cache_limits.h"

#include <algorithm>

#include "client/page_versions.h"

namespace cairn::client {

namespace {

// KnownNames, the pending access times and the other tables of a fixed size take this.
constexpr uint64_t kFixedTablesBytes = 16U << 20;

// More of these would gain little, so they have these numbers if half of the memory holds them.
constexpr uint64_t kFullIdleFiles = 1U << 13;
constexpr uint64_t kFullClosedFiles = 1U << 16;
constexpr uint64_t kFullUnsyncedFiles = 1U << 16;
constexpr uint64_t kFullFilesBytes =
    kFullIdleFiles * 4096 + kFullClosedFiles * 640 + kFullUnsyncedFiles * 2560;
constexpr uint64_t kMillionPageVersionsBytes = (1U << 20) * PageVersions::kBytesPerFile;

}  // namespace

CacheLimits DivideCacheMemory(uint64_t bytes) {
  bytes -= std::min(kFixedTablesBytes, bytes / 2);
  const uint64_t for_files = std::min(kFullFilesBytes, bytes / 2);
  const auto share_of = [&](uint64_t full) {
    return std::max<uint64_t>(1, full * for_files / kFullFilesBytes);
  };
  // Pages that are not kept cost more than attributes that are not, so small hosts favour them.
  const uint64_t rest = bytes - for_files;
  const uint64_t for_pages = std::clamp(kMillionPageVersionsBytes, rest / 6, rest / 3);
  const uint64_t for_listings = (rest - for_pages) / 16;
  return {.metadata_bytes = rest - for_pages - for_listings,
          .page_versions = for_pages / PageVersions::kBytesPerFile,
          .idle_files = share_of(kFullIdleFiles),
          .closed_files = share_of(kFullClosedFiles),
          .unsynced_files = share_of(kFullUnsyncedFiles),
          .listing_bytes = for_listings};
}

uint64_t DefaultCacheMemory(uint64_t host_bytes) {
  return std::max<uint64_t>(host_bytes / 16, 512U << 20);
}

}  // namespace cairn::client
