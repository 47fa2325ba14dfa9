// How much a mount may have in flight and buffered, by its measured write rate (decision 0053).
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "client/chunks/throughput_meter.h"
#include "common/clock.h"
#include "common/ids.h"

namespace cairn::client {

// The frames of a file that share a limit. Each group has its own, so that a file keeps several
// groups busy.
using WriteLane = std::pair<ServerId, PgId>;

// How many bytes a file may have queued or in flight in one lane, and in frames of which size.
struct WriteWindow {
  WriteLane lane;
  uint64_t bytes = 0;
  uint64_t frame_bytes = 0;
};

// Thread-compatible.
class SendWindow {
 public:
  // Smaller writes are not chained, so their primary would send them twice.
  static constexpr uint64_t kChainedFrameBytes = 32U << 10;
  static constexpr uint64_t kFirstRate = 128U << 10;
  static constexpr uint64_t kMaxBytes = 128U << 20;
  // Enough for one full-size write of the kernel while the previous one finishes.
  static constexpr uint64_t kMinDirtyBytes = 1280U << 10;
  static constexpr Duration kDrainTime = std::chrono::seconds(3);

  // `lane_bytes` is the mount option write_window.
  explicit SendWindow(std::optional<uint64_t> lane_bytes) : fixed_lane_bytes_(lane_bytes) {}

  // If all chunkservers run on this host, there is no link to probe: the window is fixed, and the
  // rate starts high.
  void SetSingleHost(bool is_single_host);
  void NoteRoundTrip(Duration round_trip);
  // A frame has taken `latency`, of which `service_us` passed after it had reached its primary.
  void NoteLatency(Duration latency, uint64_t service_us);
  // Returns whether other mounts should take this one's rate into account. They cannot help a mount
  // that has only just started, or whose own link is its bottleneck.
  bool IsCompeting() const;
  // A primary has reported the mean rate of the mounts that compete for its group, or zero.
  void NoteFairRate(uint64_t bytes_per_second);
  ThroughputMeter& meter() { return meter_; }
  uint64_t rate() const { return meter_.bytes_per_second(); }

  uint64_t MountBytes() const;
  uint64_t LaneBytes() const;
  uint64_t DirtyBytes() const;
  WriteWindow ForLane(WriteLane lane) const;

 private:
  bool WaitsForServers() const;
  double FairnessFactor() const;
  uint64_t FairWindow(uint64_t queued_bytes) const;
  uint64_t MinFrameBytes() const;
  uint64_t BaseBytes() const;
  uint64_t BytesOnTheWire() const;

  const std::optional<uint64_t> fixed_lane_bytes_;
  bool is_single_host_ = false;
  std::optional<Duration> min_round_trip_;
  ThroughputMeter meter_{kFirstRate};
  double service_share_ = 0;  // Moving average of the servers' share of the latency.
  bool is_contended_ = false;
  double shortfall_ = 1;  // Moving average of the fair rate divided by the own one.
};

}  // namespace cairn::client
