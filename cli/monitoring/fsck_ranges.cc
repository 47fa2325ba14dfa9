#include "cli/monitoring/fsck_ranges.h"

#include <algorithm>

namespace cairn {
namespace {

// A narrower range has too few pages to be worth a split.
constexpr uint64_t kNarrowestSplitRange = 1000;

}  // namespace

uint64_t FsckRanges::WidthOf(const InodeRange& range) const {
  const uint64_t last = range.last != 0 ? range.last : reserved_inodes_;
  return last - std::min(last, range.after);
}

std::vector<InodeRange> FsckRanges::Next() {
  while (!open_.empty() && open_.size() < kAtOnce) {
    const auto widest =
        std::ranges::max_element(open_, {}, [&](const InodeRange& each) { return WidthOf(each); });
    if (WidthOf(*widest) < kNarrowestSplitRange) break;
    const InodeRange lower{widest->after, widest->after + (WidthOf(*widest) / 2)};
    widest->after = lower.last;
    open_.insert(widest, lower);
  }
  return open_;
}

Status FsckRanges::Advance(const InodeRange& range, const v1::CheckChunksResponse& page) {
  const auto open = std::ranges::find(open_, range);
  CAIRN_CHECK(open != open_.end());
  reserved_inodes_ = page.reserved_inodes();
  last_checked_ = std::max(last_checked_, page.next_inode());
  if (page.end() || (range.last != 0 && page.next_inode() >= range.last)) {
    open_.erase(open);
  } else if (page.next_inode() > range.after) {
    open->after = page.next_inode();
  } else {
    return {ErrorCode::kInternal, "the metaserver made no progress with the check"};
  }
  return OkStatus();
}

}  // namespace cairn
