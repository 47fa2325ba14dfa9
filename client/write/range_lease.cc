#include "client/write/range_lease.h"

#include <algorithm>
#include <iterator>

namespace cairn::client {

void RangeLease::Add(uint64_t ticket, uint64_t begin, uint64_t end) {
  ticket_ = ticket;
  auto range = ends_.upper_bound(begin);
  if (range != ends_.begin() && std::prev(range)->second >= begin) --range;
  while (range != ends_.end() && range->first <= end) {
    begin = std::min(begin, range->first);
    end = std::max(end, range->second);
    range = ends_.erase(range);
  }
  ends_[begin] = end;
}

bool RangeLease::Covers(uint64_t begin, uint64_t end) const {
  const auto next = ends_.upper_bound(begin);
  return next != ends_.begin() && begin < end && end <= std::prev(next)->second;
}

}  // namespace cairn::client
