// How much one file may have in flight to one placement group, and in how large frames (decision
// 0034).
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/chunks/write_width.h"
#include "client/route.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn::client {

// The frames that share a window. Groups have their own, because a primary's groups have other
// replicas, and one that is busy must not hold up the rest.
using WriteLane = std::pair<ServerId, PgId>;

struct WriteWindow {
  WriteLane lane;
  uint64_t bytes = 0;
  uint64_t frame_bytes = 0;
  // This is the window instead while older bytes of the file wait for another window.
  uint64_t overtaking_bytes = UINT64_MAX;
};

// A window is what the disk has taken from one file in about kQueueDelay and two idle round trips.
// That keeps its links busy, and the queues on them short. Thread-safe. Its lock is a leaf.
class WriteWindows {
 public:
  static constexpr uint64_t kFirstBytes = 2U << 20;
  // A chain needs about this much. More would make busy links so late that writes are sent again.
  static constexpr uint64_t kMinBytes = 1U << 20;
  static constexpr uint64_t kMaxBytes = 32u << 20;
  static constexpr uint64_t kOwnHostBytes = 8u << 20;  // There is no link to measure.
  // A member passes a frame on only once it has all of it, so a window needs several frames.
  static constexpr uint64_t kFramesPerWindow = 8;
  static constexpr uint64_t kMinFrameBytes = 256u << 10;
  static constexpr Duration kQueueDelay = std::chrono::milliseconds(50);

  // All windows have `fixed_bytes`, if that is set.
  explicit WriteWindows(std::optional<uint64_t> fixed_bytes) : fixed_bytes_(fixed_bytes) {}

  WriteWindow Of(WriteLane lane, Distance distance, bool is_new_chunk = false) const;
  // A large frame was acknowledged after `latency`. When it was sent, its file had
  // `in_flight_bytes` on their way in that lane, the frame included. If the latency includes a
  // flush, the window can only grow.
  void NoteAcknowledged(ServerId primary, uint64_t in_flight_bytes, Duration latency,
                        bool has_flushed = false);
  // A primary on another host has acknowledged so many bytes.
  void CountBytes(uint64_t bytes, BootTime now);
  // A read of a few blocks goes to another host.
  void NoteSmallRead(BootTime now);

 private:
  struct Path {
    double window_bytes = kFirstBytes;
    Duration min_latency = Duration::max();
  };

  const std::optional<uint64_t> fixed_bytes_;
  mutable absl::Mutex mu_;
  absl::flat_hash_map<ServerId, Path> paths_ ABSL_GUARDED_BY(mu_);
  WriteWidth width_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::client
