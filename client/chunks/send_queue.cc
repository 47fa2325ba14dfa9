#include "client/chunks/send_queue.h"

#include <algorithm>
#include <utility>

namespace cairn::client {
namespace {

constexpr int kCandidateLanes = 32;

}  // namespace

void SendQueue::Push(QueuedFrame frame) {
  if (frame.is_urgent) return urgent_.push_back(std::move(frame));
  Lane& lane = lanes_[frame.load.group];
  if (lane.empty()) by_age_[arrivals_] = frame.load.group;
  lane.emplace_back(arrivals_++, std::move(frame));
}

std::optional<QueuedFrame> SendQueue::Pop(const Limits& limits, BootTime now) {
  if (empty()) return std::nullopt;
  const auto is_stalled = [&](const InFlight& sent) {
    return now - sent.progress >= limits.stall_time;
  };
  uint64_t moving_bytes = 0;
  for (const auto& [group, sent] : groups_) {
    if (!is_stalled(sent)) moving_bytes += sent.bytes;
  }
  if (moving_bytes >= limits.window_bytes) return std::nullopt;
  const auto is_blocked = [&](const auto& table, auto key) {
    const auto found = table.find(key);
    return found != table.end() && is_stalled(found->second) &&
           found->second.bytes >= limits.window_bytes / 4;
  };
  const auto may_send = [&](const QueuedFrame& frame) {
    return !is_blocked(groups_, frame.load.group) &&
           !is_blocked(primaries_, frame.load.members.front());
  };
  std::optional<QueuedFrame> frame = was_urgent_ ? PopLeastLoaded(may_send) : PopUrgent(may_send);
  if (!frame) frame = was_urgent_ ? PopUrgent(may_send) : PopLeastLoaded(may_send);
  if (!frame) return std::nullopt;
  was_urgent_ = frame->is_urgent;
  const FrameLoad& load = frame->load;
  primaries_.try_emplace(load.members.front(), InFlight{0, now}).first->second.bytes += load.bytes;
  for (const ServerId member : load.members) member_bytes_[member] += load.bytes;
  groups_.try_emplace(load.group, InFlight{0, now}).first->second.bytes += load.bytes;
  in_flight_bytes_ += load.bytes;
  return frame;
}

// A small fsync passes a large one, whose groups have frames in flight.
std::optional<QueuedFrame> SendQueue::PopUrgent(Filter may_send) {
  auto best = urgent_.end();
  uint64_t least = UINT64_MAX;
  for (auto frame = urgent_.begin(); frame != urgent_.end() && least > 0; ++frame) {
    const auto group = groups_.find(frame->load.group);
    const uint64_t bytes = group == groups_.end() ? 0 : group->second.bytes;
    if (bytes >= least || !may_send(*frame)) continue;
    best = frame;
    least = bytes;
  }
  if (best == urgent_.end()) return std::nullopt;
  QueuedFrame frame = std::move(*best);
  urgent_.erase(best);
  return frame;
}

uint64_t SendQueue::LoadOfMembers(const FrameLoad& load) const {
  uint64_t sum = 0;
  for (const ServerId member : load.members) {
    const auto found = member_bytes_.find(member);
    if (found != member_bytes_.end()) sum += found->second;
  }
  return sum / load.members.size();
}

std::optional<QueuedFrame> SendQueue::PopLeastLoaded(Filter may_send) {
  auto best = by_age_.end();
  uint64_t least = UINT64_MAX;
  int seen = 0;
  for (auto it = by_age_.begin(); it != by_age_.end() && seen < kCandidateLanes; ++it) {
    const QueuedFrame& first = lanes_.at(it->second).front().second;
    if (!may_send(first)) continue;
    // The oldest group always has a frame in flight, so that none starves.
    const bool is_due = seen++ == 0 && !groups_.contains(it->second);
    const uint64_t load = is_due ? 0 : LoadOfMembers(first.load);
    if (load >= least) continue;
    best = it;
    least = load;
  }
  if (best == by_age_.end()) return std::nullopt;
  const auto lane = lanes_.find(best->second);
  by_age_.erase(best);
  QueuedFrame frame = std::move(lane->second.front().second);
  lane->second.pop_front();
  if (lane->second.empty()) {
    lanes_.erase(lane);
  } else {
    by_age_[lane->second.front().first] = lane->first;
  }
  return frame;
}

void SendQueue::Finish(const FrameLoad& load, std::optional<BootTime> acknowledged) {
  const auto finish = [&](auto& table, auto key) {
    InFlight& sent = table.at(key);
    sent = {sent.bytes - load.bytes, acknowledged.value_or(sent.progress)};
    if (sent.bytes == 0) table.erase(key);
  };
  finish(primaries_, load.members.front());
  finish(groups_, load.group);
  for (const ServerId member : load.members) {
    member_bytes_[member] -= load.bytes;
    if (member_bytes_[member] == 0) member_bytes_.erase(member);
  }
  in_flight_bytes_ -= load.bytes;
}

std::vector<QueuedFrame> SendQueue::RemoveFromLanes(Filter matches) {
  std::vector<QueuedFrame> removed;
  for (auto& [group, lane] : lanes_) {
    if (std::ranges::none_of(lane, matches, &Lane::value_type::second)) continue;
    by_age_.erase(lane.front().first);
    for (auto& entry : std::exchange(lane, {})) {
      matches(entry.second) ? removed.push_back(std::move(entry.second))
                            : lane.push_back(std::move(entry));
    }
    if (!lane.empty()) by_age_[lane.front().first] = group;
  }
  absl::erase_if(lanes_, [](const auto& entry) { return entry.second.empty(); });
  return removed;
}

void SendQueue::Hurry(InodeId inode) {
  const auto matches = [inode](const QueuedFrame& frame) { return frame.inode == inode; };
  for (QueuedFrame& frame : RemoveFromLanes(matches)) {
    frame.is_urgent = true;
    Push(std::move(frame));
  }
}

std::vector<QueuedFrame> SendQueue::RemoveAllFor(ServerId primary) {
  const auto matches = [primary](const QueuedFrame& frame) {
    return frame.load.members.front() == primary;
  };
  std::vector<QueuedFrame> removed = RemoveFromLanes(matches);
  for (QueuedFrame& frame : std::exchange(urgent_, {})) {
    matches(frame) ? removed.push_back(std::move(frame)) : urgent_.push_back(std::move(frame));
  }
  return removed;
}

}  // namespace cairn::client
