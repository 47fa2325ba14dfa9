// The frames of a mount that wait to be sent, and the bytes that it has in flight (decision 0053).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "common/clock.h"
#include "common/ids.h"
#include "common/status.h"

namespace cairn::client {

// What one frame occupies while it is in flight.
struct FrameLoad {
  PgId group;
  absl::InlinedVector<ServerId, 4> members;  // Never empty. The primary is first.
  uint64_t bytes = 0;
};

struct QueuedFrame {
  FrameLoad load;
  InodeId inode;
  bool is_urgent = false;  // A system call or a recall waits for it.
  // Runs once: with OK when the frame may be sent, or with the error of an unreachable primary.
  std::function<void(const Status&)> start;
};

// Chooses the next frame. Urgent frames and the others take turns. Among the oldest groups it takes
// the one whose members have the least in flight, so that all servers stay busy and a slow one gets
// no more than the rest. Thread-compatible.
class SendQueue {
 public:
  struct Limits {
    uint64_t window_bytes = 0;
    // A group or primary that has acknowledged nothing for this long is stalled. Its bytes do not
    // count against the window, and it has a quarter of a window of its own.
    Duration stall_time{0};
  };

  void Push(QueuedFrame frame);
  // Returns a frame that may be sent now, and counts it as in flight.
  std::optional<QueuedFrame> Pop(const Limits& limits, BootTime now);
  // Ends a frame that Pop() has returned.
  void Finish(const FrameLoad& load, std::optional<BootTime> acknowledged);
  // Makes the queued frames of the file urgent.
  void Hurry(InodeId inode);
  // Removes the queued frames of a primary.
  std::vector<QueuedFrame> RemoveAllFor(ServerId primary);

  bool empty() const { return urgent_.empty() && by_age_.empty(); }
  uint64_t in_flight_bytes() const { return in_flight_bytes_; }

 private:
  using Lane = std::deque<std::pair<uint64_t, QueuedFrame>>;  // With their order of arrival.
  struct InFlight {
    uint64_t bytes = 0;
    BootTime progress;
  };
  using Filter = absl::FunctionRef<bool(const QueuedFrame&)>;

  std::optional<QueuedFrame> PopUrgent(Filter may_send);
  std::optional<QueuedFrame> PopLeastLoaded(Filter may_send);
  uint64_t LoadOfMembers(const FrameLoad& load) const;
  std::vector<QueuedFrame> RemoveFromLanes(Filter matches);

  std::deque<QueuedFrame> urgent_;
  bool was_urgent_ = false;                // Kind of the last frame.
  absl::flat_hash_map<PgId, Lane> lanes_;  // None is empty.
  std::map<uint64_t, PgId> by_age_;        // The lanes, by the arrival of their first frame.
  uint64_t arrivals_ = 0;

  // These have entries only for what is in flight.
  absl::flat_hash_map<ServerId, InFlight> primaries_;
  absl::flat_hash_map<ServerId, uint64_t> member_bytes_;
  absl::flat_hash_map<PgId, InFlight> groups_;
  uint64_t in_flight_bytes_ = 0;
};

}  // namespace cairn::client
