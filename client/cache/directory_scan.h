// Decides when to fetch the entries of a directory that no program has listed (decision 0066).
#pragma once

#include <cstdint>
#include <optional>

#include "cairn/v1/metadata.pb.h"

namespace cairn::client {

// A part of a directory, as ReadDirectoryRequest names it.
struct ListingPage {
  uint64_t cookie = 0;
  uint32_t entries = 0;
};

// A short first page gives an estimate of the directory's size. The rest is fetched once the
// lookups have cost as much as that will. No page is fetched twice. Thread-compatible.
class DirectoryScan {
 public:
  static constexpr uint32_t kMissesBeforeScan = 16;
  static constexpr uint32_t kFirstPageEntries = 128;
  static constexpr uint32_t kPageEntries = 1000;
  // A lookup takes about as much CPU time as this many entries of a listing.
  static constexpr uint32_t kEntriesPerMiss = 32;

  // Counts a lookup that the leader had to answer, and returns the page to fetch, if any. At most
  // the first page is fetched of a directory with more than `max_entries`.
  std::optional<ListingPage> OnMiss(uint64_t max_entries);
  // Takes the reply for that page. Without this call, the scan ends.
  void OnFetched(const v1::ReadDirectoryResponse& page);

 private:
  uint64_t misses_ = 0;
  uint64_t fetched_entries_ = 0;
  std::optional<uint64_t> cookie_ = 0;  // Unset during a fetch and after the last page.
};

}  // namespace cairn::client
