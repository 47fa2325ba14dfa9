#include "client/chunks/write_windows.h"

#include <algorithm>
#include <bit>

#include "client/window.h"

namespace cairn::client {

WriteWindow WriteWindows::Of(WriteLane lane, Distance distance, bool is_new_chunk) const {
  uint64_t bytes = kFirstBytes;
  uint64_t narrow_eighths = 0;
  if (fixed_bytes_) {
    bytes = *fixed_bytes_;
  } else if (distance == Distance::kOwnHost) {
    bytes = kOwnHostBytes;
    lane.second = PgId();  // More in flight would only cost memory there.
  } else {
    absl::MutexLock lock(&mu_);
    if (width_.is_narrow()) narrow_eighths = static_cast<uint64_t>(width_.narrow_eighths());
    const auto path = paths_.find(lane.first);
    if (path != paths_.end()) bytes = static_cast<uint64_t>(path->second.window_bytes);
  }
  const uint64_t frame_bytes = std::bit_floor(bytes / kFramesPerWindow);
  WriteWindow window{lane, bytes, std::clamp(frame_bytes, kMinFrameBytes, kWindowBytes)};
  if (narrow_eighths == 0) return window;
  static_assert(kFramesPerWindow == 8);
  window.bytes = narrow_eighths * std::max(frame_bytes, kMinFrameBytes);
  // The first frame of a chunk waits for flushes and perhaps for connections, so it goes ahead.
  window.overtaking_bytes = is_new_chunk ? 1 : 0;
  return window;
}

void WriteWindows::NoteSmallRead(BootTime now) {
  absl::MutexLock lock(&mu_);
  width_.NoteSmallRead(now);
}

void WriteWindows::CountBytes(uint64_t bytes, BootTime now) {
  absl::MutexLock lock(&mu_);
  width_.NoteAcknowledged(bytes, now);
}

// By Little's law, the bytes in flight divided by their latency are the rate.
void WriteWindows::NoteAcknowledged(ServerId primary, uint64_t in_flight_bytes, Duration latency,
                                    bool has_flushed) {
  constexpr double kGain = 0.25;
  latency = std::max(latency, Duration(1));
  absl::MutexLock lock(&mu_);
  Path& path = paths_[primary];
  path.min_latency = std::min(path.min_latency, latency);
  const std::chrono::duration<double> target = kQueueDelay + 2 * path.min_latency;
  const double wanted = static_cast<double>(in_flight_bytes) * (target / latency);
  if (has_flushed && wanted < path.window_bytes) return;
  path.window_bytes +=
      kGain * (std::clamp<double>(wanted, kMinBytes, kMaxBytes) - path.window_bytes);
}

}  // namespace cairn::client
