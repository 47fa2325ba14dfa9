// The bytes of one file that its mount holds and no chunkserver has acknowledged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "client/chunks/chunk_client.h"
#include "client/window.h"
#include "common/ids.h"
#include "rpc/payload.h"

namespace cairn::client {

// Each segment is charged this much extra, so that many small ones cannot exceed the memory limit.
inline constexpr uint64_t kSegmentOverhead = kBlockSize;

inline constexpr uint64_t kNoWrite = std::numeric_limits<uint64_t>::max();

// Contiguous bytes inside one window.
struct Segment {
  uint64_t offset = 0;
  Payload bytes;  // This may have spare capacity beyond `length`.
  size_t length = 0;
  uint64_t first_write = 0;  // These two number the segment's oldest and newest write.
  uint64_t last_write = 0;
  bool shared = false;  // A reader shares the bytes, so they must be copied before a change.
  uint64_t overhead = kSegmentOverhead;  // It is charged this besides its bytes.
  WriteLane lane{};                      // Set while it is in flight.

  uint64_t end() const { return offset + length; }
  Payload payload() const { return bytes.Slice(0, length); }
};

// A segment is first dirty, then in flight as a frame, and then acknowledged. Two frames in flight
// never touch the same block, so they need no ordering. The buffer is a value type without a thread
// or a clock. Thread-compatible.
class WriteBuffer {
 public:
  // Buffers the data over any older bytes. It may span several windows.
  void Insert(uint64_t offset, std::span<const std::byte> data, uint64_t write);

  // Returns the window of the lane that takes the bytes at an offset.
  using WindowAt = absl::FunctionRef<WriteWindow(uint64_t offset)>;
  // Marks a dirty segment as in flight and returns it, or its first frame if it is part of a
  // stream. It picks the oldest that holds a write numbered at most `up_to`, or else one that
  // reaches the end of its window. It passes over those whose lane has a full window, so several
  // chunks are written at once. Returns nullopt if none may be sent now.
  std::optional<Segment> Take(uint64_t up_to, WindowAt window_at);
  // The same without windows, for whole segments.
  std::optional<Segment> Take(uint64_t up_to) {
    return Take(up_to, [](uint64_t) { return WriteWindow{{}, UINT64_MAX, UINT64_MAX}; });
  }
  // Removes a segment whose request has ended.
  // REQUIRES: a segment in flight begins at `offset`.
  void Finish(uint64_t offset);
  // Drops every segment that is not in flight.
  void DropDirty();

  struct Slice {
    uint64_t offset = 0;
    Payload bytes;
    uint64_t end() const { return offset + bytes.size(); }
  };
  // Returns the buffered bytes in [offset, offset + length). The caller lays the slices over the
  // servers' data in order.
  std::vector<Slice> Overlap(uint64_t offset, uint64_t length);

  bool empty() const { return dirty_.empty() && in_flight_.empty(); }
  size_t segments() const { return dirty_.size() + in_flight_.size(); }
  size_t in_flight() const { return in_flight_.size(); }
  uint64_t charge() const { return charge_; }  // Returns the memory charged, in bytes.
  // Returns the offset just past the last buffered byte, or 0 if the buffer is empty.
  uint64_t end() const;
  uint64_t oldest_write() const { return oldest_.empty() ? kNoWrite : *oldest_.begin(); }
  // Returns the lowest offset that holds a write older than `write`, or kNoWrite if there is none.
  uint64_t LowestOlderThan(uint64_t write) const;
  // Returns the first buffered range [begin, end) that ends after `offset`, if there is one.
  std::optional<std::pair<uint64_t, uint64_t>> NextHeld(uint64_t offset) const;
  // Returns whether a buffered byte lies in [begin, end).
  bool Touches(uint64_t begin, uint64_t end) const;

 private:
  using Segments = std::map<uint64_t, Segment>;
  void InsertInWindow(uint64_t offset, std::span<const std::byte> data, uint64_t write);
  void Extend(Segment& segment, uint64_t offset, std::span<const std::byte> data);
  bool Blocked(const Segment& segment) const;
  void Count(const Segment& segment);
  void Discount(const Segment& segment);
  // Lists a dirty segment among those that Take may choose; Unlist takes it off.
  void List(const Segment& segment);
  void Unlist(const Segment& segment);
  std::optional<uint64_t> Choose(uint64_t up_to, WindowAt window_at) const;
  // Leaves only one frame in the segment, and makes another of the rest. REQUIRES: it is unlisted.
  void Split(Segment& segment, uint64_t frame_bytes);

  Segments dirty_;
  // Holds the offsets of dirty segments, ordered by their first write. A segment that was found
  // blocked is left out until the frame that blocks it gets its reply.
  std::set<std::pair<uint64_t, uint64_t>> by_age_;
  std::set<uint64_t> filled_;
  Segments in_flight_;
  std::multiset<uint64_t> oldest_;  // Holds the first_write of every segment.
  uint64_t charge_ = 0;
  absl::flat_hash_map<WriteLane, uint64_t> in_flight_bytes_;
};

}  // namespace cairn::client
