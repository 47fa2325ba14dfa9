#include "client/write/write_buffer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/block_range.h"
#include "common/status.h"

namespace cairn::client {

namespace {

size_t RoundedUp(size_t bytes) {
  return static_cast<size_t>(BlockEnd(bytes));
}

void CopyInto(Segment& segment, uint64_t offset, std::span<const std::byte> data) {
  std::memcpy(segment.bytes.writable().data() + (offset - segment.offset), data.data(),
              data.size());
}

bool Overlaps(const Segment& segment, uint64_t begin, uint64_t end) {
  return segment.offset < end && begin < segment.end();
}

}  // namespace

void WriteBuffer::Insert(uint64_t offset, std::span<const std::byte> data, uint64_t write) {
  while (!data.empty()) {
    size_t here = static_cast<size_t>(std::min<uint64_t>(data.size(), WindowEnd(offset) - offset));
    InsertInWindow(offset, data.first(here), write);
    offset += here;
    data = data.subspan(here);
  }
}

void WriteBuffer::InsertInWindow(uint64_t offset, std::span<const std::byte> data, uint64_t write) {
  uint64_t end = offset + data.size();
  uint64_t window = WindowEnd(offset) - kWindowBytes;
  auto first = dirty_.upper_bound(offset);
  if (first != dirty_.begin() && std::prev(first)->second.end() >= offset &&
      std::prev(first)->first >= window) {
    --first;
  }
  auto last = first;  // The segments in [first, last) touch the new bytes.
  while (last != dirty_.end() && last->first <= end && last->first < window + kWindowBytes) ++last;

  if (first != last && std::next(first) == last && first->first <= offset) {
    first->second.last_write = write;
    Extend(first->second, offset, data);
    List(first->second);
    return;
  }
  Segment merged;
  merged.offset = first == last ? offset : std::min(offset, first->first);
  uint64_t merged_end = first == last ? end : std::max(end, std::prev(last)->second.end());
  merged.length = static_cast<size_t>(merged_end - merged.offset);
  merged.bytes = Payload::Allocate(RoundedUp(merged.length));
  merged.first_write = write;
  merged.last_write = write;
  for (auto it = first; it != last; ++it) {
    const Segment& old = it->second;
    CopyInto(merged, old.offset, old.bytes.bytes().first(old.length));
    merged.first_write = std::min(merged.first_write, old.first_write);
    Discount(old);
    Unlist(old);
  }
  CopyInto(merged, offset, data);
  Count(merged);
  List(merged);
  dirty_.erase(first, last);
  dirty_.emplace(merged.offset, std::move(merged));
}

void WriteBuffer::List(const Segment& segment) {
  by_age_.emplace(segment.first_write, segment.offset);
  if (segment.end() % kWindowBytes == 0) filled_.insert(segment.offset);
}

void WriteBuffer::Unlist(const Segment& segment) {
  by_age_.erase({segment.first_write, segment.offset});
  filled_.erase(segment.offset);
}

void WriteBuffer::Extend(Segment& segment, uint64_t offset, std::span<const std::byte> data) {
  size_t needed = static_cast<size_t>(offset - segment.offset) + data.size();
  bool overwrites = offset < segment.end();
  if (needed > segment.bytes.size() || (segment.shared && overwrites)) {
    // A second sequential write makes a third likely, so this allocates up to the window's end.
    // Memory that is never touched costs nothing.
    size_t room = needed > segment.bytes.size()
                      ? static_cast<size_t>(WindowEnd(segment.offset) - segment.offset)
                      : segment.bytes.size();
    Payload bytes = Payload::Allocate(room);
    std::memcpy(bytes.writable().data(), segment.bytes.bytes().data(), segment.length);
    segment.bytes = std::move(bytes);
    segment.shared = false;
  }
  CopyInto(segment, offset, data);
  charge_ += std::max(needed, segment.length) - segment.length;
  segment.length = std::max(needed, segment.length);
}

void WriteBuffer::Count(const Segment& segment) {
  charge_ += segment.length + segment.overhead;
  oldest_.insert(segment.first_write);
}

void WriteBuffer::Discount(const Segment& segment) {
  charge_ -= segment.length + segment.overhead;
  oldest_.erase(oldest_.find(segment.first_write));
}

bool WriteBuffer::Blocked(const Segment& segment) const {
  uint64_t begin = BlockStart(segment.offset);
  uint64_t end = BlockEnd(segment.end());
  return std::any_of(in_flight_.begin(), in_flight_.end(), [&](const auto& entry) {
    const Segment& frame = entry.second;
    return BlockStart(frame.offset) < end && begin < BlockEnd(frame.end());
  });
}

std::optional<uint64_t> WriteBuffer::Choose(uint64_t up_to, WindowAt window_at) const {
  // That is more than a buffer of whole windows has, and bounds the search among small segments.
  int left = 128;
  const auto has_room = [&](uint64_t offset) {
    const WriteWindow window = window_at(offset);
    const auto used = in_flight_bytes_.find(window.lane);
    return (used == in_flight_bytes_.end() ? 0 : used->second) < window.bytes;
  };
  for (const auto& [write, offset] : by_age_) {
    if (write > up_to || left-- == 0) break;
    if (has_room(offset)) return offset;
  }
  for (const uint64_t offset : filled_) {
    if (left-- <= 0) break;
    if (has_room(offset)) return offset;
  }
  return std::nullopt;
}

// The rest keeps the overhead, so that a split needs no budget.
void WriteBuffer::Split(Segment& segment, uint64_t frame_bytes) {
  const auto length = static_cast<size_t>(frame_bytes - segment.offset % frame_bytes);
  Segment rest = segment;
  rest.offset += length;
  rest.length -= length;
  rest.bytes = segment.bytes.Slice(length, segment.bytes.size() - length);
  segment.length = length;
  segment.overhead = 0;
  oldest_.insert(rest.first_write);
  List(rest);
  dirty_.emplace(rest.offset, std::move(rest));
}

std::optional<Segment> WriteBuffer::Take(uint64_t up_to, WindowAt window_at) {
  while (std::optional<uint64_t> offset = Choose(up_to, window_at)) {
    auto it = dirty_.find(*offset);
    Segment& segment = it->second;
    Unlist(segment);
    if (Blocked(segment)) continue;
    const WriteWindow window = window_at(*offset);
    // The last bytes before a flush may take a longer frame, because each frame may cost the
    // servers a sync.
    const bool is_full = segment.end() % kWindowBytes == 0;
    if (segment.length > (is_full ? 1 : 2) * std::min(window.frame_bytes, kWindowBytes))
      Split(segment, window.frame_bytes);
    segment.shared = true;
    segment.lane = window.lane;
    in_flight_bytes_[window.lane] += segment.length;
    Segment taken = segment;
    in_flight_.insert(dirty_.extract(it));
    return taken;
  }
  return std::nullopt;
}

void WriteBuffer::Finish(uint64_t offset) {
  auto it = in_flight_.find(offset);
  CAIRN_CHECK(it != in_flight_.end());
  uint64_t begin = BlockStart(offset);
  uint64_t end = BlockEnd(it->second.end());
  Discount(it->second);
  const WriteLane lane = it->second.lane;
  in_flight_bytes_[lane] -= it->second.length;
  if (in_flight_bytes_[lane] == 0) in_flight_bytes_.erase(lane);
  in_flight_.erase(it);
  // Lists the segments that this frame blocked. Another frame may still block them.
  auto freed = dirty_.upper_bound(begin);
  if (freed != dirty_.begin()) --freed;
  for (; freed != dirty_.end() && freed->first < end; ++freed) List(freed->second);
}

void WriteBuffer::DropDirty() {
  for (const auto& [offset, segment] : dirty_) Discount(segment);
  dirty_.clear();
  by_age_.clear();
  filled_.clear();
}

std::vector<WriteBuffer::Slice> WriteBuffer::Overlap(uint64_t offset, uint64_t length) {
  std::vector<Slice> slices;
  for (Segments* segments : {&in_flight_, &dirty_}) {
    auto it = segments->upper_bound(offset);
    if (it != segments->begin()) --it;
    for (; it != segments->end() && it->first < offset + length; ++it) {
      Segment& segment = it->second;
      if (!Overlaps(segment, offset, offset + length)) continue;
      uint64_t begin = std::max(offset, segment.offset);
      uint64_t end = std::min(offset + length, segment.end());
      segment.shared = true;
      slices.push_back({begin, segment.bytes.Slice(static_cast<size_t>(begin - segment.offset),
                                                   static_cast<size_t>(end - begin))});
    }
  }
  return slices;
}

uint64_t WriteBuffer::end() const {
  uint64_t end = 0;
  for (const Segments* segments : {&in_flight_, &dirty_}) {
    if (!segments->empty()) end = std::max(end, segments->rbegin()->second.end());
  }
  return end;
}

uint64_t WriteBuffer::LowestOlderThan(uint64_t write) const {
  uint64_t lowest = kNoWrite;
  for (const Segments* segments : {&in_flight_, &dirty_}) {
    for (const auto& [offset, segment] : *segments) {
      if (segment.first_write < write) lowest = std::min(lowest, offset);
    }
  }
  return lowest;
}

std::optional<std::pair<uint64_t, uint64_t>> WriteBuffer::NextHeld(uint64_t offset) const {
  std::optional<std::pair<uint64_t, uint64_t>> next;
  for (const Segments* segments : {&in_flight_, &dirty_}) {
    auto it = segments->upper_bound(offset);
    if (it != segments->begin() && std::prev(it)->second.end() > offset) --it;
    if (it == segments->end()) continue;
    const std::pair found(it->first, it->second.end());
    if (!next || found.first < next->first) next = found;
  }
  return next;
}

bool WriteBuffer::Touches(uint64_t begin, uint64_t end) const {
  for (const Segments* segments : {&in_flight_, &dirty_}) {
    auto it = segments->lower_bound(end);
    if (it != segments->begin() && std::prev(it)->second.end() > begin) return true;
  }
  return false;
}

}  // namespace cairn::client
