// A set of byte offsets of a file, stored as disjoint ranges. Thread-compatible.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>

namespace cairn::copying {

struct Range {
  uint64_t begin = 0;
  uint64_t end = 0;

  bool empty() const { return begin >= end; }
  uint64_t size() const { return empty() ? 0 : end - begin; }
};

class ByteRanges {
 public:
  // Maps the beginning of each range to its end. No two ranges are adjacent.
  const std::map<uint64_t, uint64_t>& ranges() const { return ranges_; }

  void Add(Range range) {
    if (range.empty()) return;
    auto next = ranges_.upper_bound(range.begin);
    if (next != ranges_.begin() && std::prev(next)->second >= range.begin) --next;
    for (; next != ranges_.end() && next->first <= range.end; next = ranges_.erase(next))
      range = {std::min(range.begin, next->first), std::max(range.end, next->second)};
    ranges_.emplace(range.begin, range.end);
  }

  // Returns the offsets below `end` that are not in this set.
  ByteRanges Complement(uint64_t end) const {
    ByteRanges rest;
    uint64_t offset = 0;
    for (const auto& [first, after] : ranges_) {
      rest.Add({offset, std::min(first, end)});
      offset = after;
    }
    rest.Add({offset, end});
    return rest;
  }

  // Removes and returns at most `max_bytes` from the start of the first range.
  Range TakeFirst(uint64_t max_bytes) {
    if (ranges_.empty()) return {};
    const auto first = ranges_.extract(ranges_.begin());
    const Range taken{first.key(), first.key() + std::min(max_bytes, first.mapped() - first.key())};
    Add({taken.end, first.mapped()});
    return taken;
  }

  uint64_t CountBytes() const {
    uint64_t bytes = 0;
    for (const auto& [first, after] : ranges_) bytes += after - first;
    return bytes;
  }

 private:
  std::map<uint64_t, uint64_t> ranges_;
};

}  // namespace cairn::copying
