// The log entries that are on their way to one peer. The core resends entries after an election
// timeout, but on a slow link they are only queued, and each copy would lengthen that queue.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "raft/core/message.h"

namespace cairn {

// Thread-compatible.
class AppendsInFlight {
 public:
  struct Range {
    Term term;  // Of the leader, whose log does not change within it.
    LogIndex first;
    LogIndex last;
    bool operator==(const Range&) const = default;
  };

  // Removes the leading entries that are in flight, which leaves a valid request. Returns a range
  // for End() if any are left.
  std::optional<Range> Begin(Term term, raft::AppendRequest& request) {
    auto entry = request.entries.begin();
    for (; entry != request.entries.end() && Contains(term, entry->index); ++entry) {
      request.previous_index = entry->index;
      request.previous_term = entry->term;
    }
    request.entries.erase(request.entries.begin(), entry);
    if (request.entries.empty()) return std::nullopt;
    ranges_.push_back({term, request.entries.front().index, request.entries.back().index});
    return ranges_.back();
  }

  // The call was answered or has failed.
  void End(const Range& range) { std::erase(ranges_, range); }

 private:
  bool Contains(Term term, LogIndex index) const {
    return std::ranges::any_of(ranges_, [&](const Range& range) {
      return range.term == term && range.first <= index && index <= range.last;
    });
  }

  std::vector<Range> ranges_;
};

}  // namespace cairn
