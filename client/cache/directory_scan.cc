#include "client/cache/directory_scan.h"

#include <algorithm>
#include <utility>

namespace cairn::client {

std::optional<ListingPage> DirectoryScan::OnMiss(uint64_t max_entries) {
  if (++misses_ < kMissesBeforeScan || !cookie_) return std::nullopt;
  if (max_entries < kFirstPageEntries) return std::nullopt;
  const bool is_first = *cookie_ == 0;
  if (!is_first) {
    // Cookies are uniformly distributed 63-bit hashes, and a listing is sorted by them.
    const double fetched_share = static_cast<double>(*cookie_) / 0x1p63;
    const double entries = static_cast<double>(fetched_entries_) / fetched_share;
    const uint64_t affordable = std::min(max_entries, misses_ * kEntriesPerMiss);
    if (entries > static_cast<double>(affordable)) return std::nullopt;
  }
  return ListingPage{*std::exchange(cookie_, std::nullopt),
                     is_first ? kFirstPageEntries : kPageEntries};
}

void DirectoryScan::OnFetched(const v1::ReadDirectoryResponse& page) {
  if (cookie_ || page.end() || page.entries().empty()) return;
  fetched_entries_ += static_cast<uint64_t>(page.entries_size());
  cookie_ = page.entries().rbegin()->cookie();
}

}  // namespace cairn::client
