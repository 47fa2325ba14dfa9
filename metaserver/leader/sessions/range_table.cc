#include "metaserver/leader/sessions/range_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace cairn {

void RangeTable::JoinWithUnknownRanges(SessionId session) {
  Join(session);
  unknown_.insert(session);
}

void RangeTable::Remove(SessionId session) {
  const auto removed = begins_.extract(session);
  if (removed.empty()) return;
  for (const uint64_t begin : removed.mapped()) ranges_.erase(begin);
  unknown_.erase(session);
}

RangeTable::Ranges::const_iterator RangeTable::FirstEndingAfter(uint64_t offset) const {
  const auto next = ranges_.upper_bound(offset);
  return next != ranges_.begin() && std::prev(next)->second.end > offset ? std::prev(next) : next;
}

std::set<SessionId> RangeTable::Overlapping(SessionId session, const v1::WriteRange& wanted) const {
  std::set<SessionId> others = unknown_;
  for (auto range = FirstEndingAfter(wanted.begin());
       range != ranges_.end() && range->first < wanted.end(); ++range) {
    others.insert(range->second.session);
  }
  others.erase(session);
  return others;
}

bool RangeTable::HasTooMany(SessionId session) const {
  const auto own = begins_.find(session);
  return own != begins_.end() && own->second.size() > kMaxRangesOfFile / sessions();
}

std::optional<v1::WriteRange> RangeTable::Add(SessionId session, const v1::WriteRange& wanted) {
  if (!Overlapping(session, wanted).empty()) return std::nullopt;
  v1::WriteRange granted = wanted;
  granted.set_end(EndOfGrant(session, wanted));
  Insert(session, granted.begin(), granted.end());
  in_a_row_ = std::exchange(last_session_, session) == session ? in_a_row_ + 1 : 1;
  return granted;
}

uint64_t RangeTable::EndOfGrant(SessionId session, const v1::WriteRange& wanted) const {
  if (wanted.begin() == 0) return wanted.end();
  const auto before = FirstEndingAfter(wanted.begin() - 1);
  const bool continues = before != ranges_.end() && before->first < wanted.begin() &&
                         before->second.session == session;
  const uint64_t written = continues ? wanted.begin() - before->first : 0;
  if (written < sequential_bytes_) return wanted.end();
  const uint64_t end = wanted.end() + std::min(written, kMaxGrantAhead);
  for (auto range = ranges_.lower_bound(wanted.end()); range != ranges_.end() && range->first < end;
       ++range) {
    if (range->second.session != session) return range->first;
  }
  return end;
}

// Only the first and the last range that is visited can be another session's, which is adjacent.
void RangeTable::Insert(SessionId session, uint64_t begin, uint64_t end) {
  std::set<uint64_t>& own = begins_.at(session);
  auto range = FirstEndingAfter(begin == 0 ? 0 : begin - 1);
  while (range != ranges_.end() && range->first <= end) {
    if (range->second.session != session) {
      ++range;
      continue;
    }
    begin = std::min(begin, range->first);
    end = std::max(end, range->second.end);
    own.erase(range->first);
    range = ranges_.erase(range);
  }
  ranges_[begin] = {end, session};
  own.insert(begin);
}

}  // namespace cairn
