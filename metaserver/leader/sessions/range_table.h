// Which session may write which bytes of one shared file (decision 0038).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "cairn/v1/metadata.pb.h"
#include "common/ids.h"

namespace cairn {

// The sessions of a file share this many ranges equally.
inline constexpr size_t kMaxRangesOfFile = size_t{1} << 18;
// A session that gets this many ranges in a row counts as the only writer.
inline constexpr uint64_t kRangesInARow = 256;
// A session that continues a range of this length gets as much again, up to kMaxGrantAhead.
inline constexpr uint64_t kSequentialBytes = uint64_t{256} << 10;
// This length applies after an overlap, which suggests that sessions write long records in turn.
inline constexpr uint64_t kSequentialBytesAfterOverlap = uint64_t{16} << 20;
inline constexpr uint64_t kMaxGrantAhead = uint64_t{1} << 30;

// The ranges of two sessions never overlap (rule L15). A session loses all its ranges at once.
// Thread-compatible.
class RangeTable {
 public:
  // Adds a session that has no ranges yet. It does nothing if the session is known.
  void Join(SessionId session) { begins_.try_emplace(session); }
  // Adds a session that may have got any range from an earlier leader.
  void JoinWithUnknownRanges(SessionId session);
  void Remove(SessionId session);
  bool Has(SessionId session) const { return begins_.contains(session); }
  size_t sessions() const { return begins_.size(); }

  // Returns the other sessions that may hold a byte of `wanted`.
  std::set<SessionId> Overlapping(SessionId session, const v1::WriteRange& wanted) const;
  // A request had to wait for such a session.
  void NoteOverlap() { sequential_bytes_ = kSequentialBytesAfterOverlap; }
  bool HasTooMany(SessionId session) const;
  bool WritesAlone(SessionId session) const {
    return session == last_session_ && in_a_row_ >= kRangesInARow;
  }

  // Gives the session `wanted`, and more behind it if it writes sequentially. Returns what it got,
  // or nullopt if another session overlaps. REQUIRES: Has(session), and `wanted` is not empty.
  std::optional<v1::WriteRange> Add(SessionId session, const v1::WriteRange& wanted);

 private:
  struct Range {
    uint64_t end = 0;
    SessionId session;
  };
  using Ranges = std::map<uint64_t, Range>;

  Ranges::const_iterator FirstEndingAfter(uint64_t offset) const;
  uint64_t EndOfGrant(SessionId session, const v1::WriteRange& wanted) const;
  void Insert(SessionId session, uint64_t begin, uint64_t end);

  Ranges ranges_;  // The key is the first byte. Adjacent ranges of one session are merged.
  std::map<SessionId, std::set<uint64_t>> begins_;  // These are each session's keys in ranges_.
  std::set<SessionId> unknown_;
  uint64_t sequential_bytes_ = kSequentialBytes;
  SessionId last_session_;
  uint64_t in_a_row_ = 0;
};

}  // namespace cairn
