#include "client/chunks/send_window.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "client/window.h"

namespace cairn::client {
namespace {

// The window is this factor times the square root of the rate in bytes per second, plus what passes
// in kBaseWindowTime. On slow links kMaxWindowTime keeps the queue shorter than a lease can
// tolerate.
constexpr double kWindowPerRootOfRate = 800;
constexpr Duration kBaseWindowTime = std::chrono::milliseconds(20);
constexpr Duration kMaxWindowTime = std::chrono::milliseconds(300);
constexpr Duration kMaxFrameTime = std::chrono::milliseconds(400);
// With longer queues at one group, TCP would divide its links by connections instead of by mounts.
constexpr Duration kContendedLaneTime = std::chrono::milliseconds(100);
constexpr double kMinFairnessFactor = 0.3;
constexpr double kMaxFairnessFactor = 2;
// A member forwards only whole frames, so a window must hold several to keep a chain busy.
constexpr uint64_t kFramesPerWindow = 8;
constexpr uint64_t kFramesPerLane = 3;
constexpr uint64_t kSingleHostLaneBytes = 8U << 20;
constexpr uint64_t kSingleHostFirstRate = 64U << 20;

uint64_t ScaleBytes(uint64_t bytes, double factor) {
  return static_cast<uint64_t>(static_cast<double>(bytes) * factor);
}

}  // namespace

void SendWindow::SetSingleHost(bool is_single_host) {
  if (std::exchange(is_single_host_, is_single_host) == is_single_host) return;
  meter_ = ThroughputMeter(is_single_host ? kSingleHostFirstRate : kFirstRate);
}

void SendWindow::NoteRoundTrip(Duration round_trip) {
  if (round_trip == Duration::zero()) return;
  min_round_trip_ = std::min(min_round_trip_.value_or(round_trip), round_trip);
}

void SendWindow::NoteFairRate(uint64_t bytes_per_second) {
  const double ratio = static_cast<double>(bytes_per_second) / static_cast<double>(rate() + 1);
  is_contended_ = bytes_per_second != 0;
  shortfall_ += ((is_contended_ ? std::min(ratio, kMaxFairnessFactor) : 1) - shortfall_) / 4;
}

double SendWindow::FairnessFactor() const {
  return std::clamp(shortfall_ * shortfall_, kMinFairnessFactor, kMaxFairnessFactor);
}

// Below about 1 Mbit/s a single frame would delay the mount's leases.
uint64_t SendWindow::MinFrameBytes() const {
  return std::clamp(std::bit_floor(meter_.BytesIn(kMaxFrameTime)), kChainedFrameBytes / 4,
                    kChainedFrameBytes);
}

uint64_t SendWindow::BytesOnTheWire() const {
  return meter_.BytesIn(2 * min_round_trip_.value_or(Duration::zero()));
}

// Mounts that share a bottleneck get rates in proportion to their windows. A window in proportion
// to the rate would preserve any split, but with the square root the rates converge.
uint64_t SendWindow::MountBytes() const {
  if (is_single_host_) return kMaxBytes / 2;
  const auto by_root =
      static_cast<uint64_t>(kWindowPerRootOfRate * std::sqrt(static_cast<double>(rate())));
  const uint64_t queued = std::min(by_root + meter_.BytesIn(kBaseWindowTime),
                                   MinFrameBytes() / 2 + meter_.BytesIn(kMaxWindowTime));
  return std::clamp(ScaleBytes(queued, FairnessFactor()) + BytesOnTheWire(),
                    fixed_lane_bytes_.value_or(MinFrameBytes()), kMaxBytes);
}

uint64_t SendWindow::LaneBytes() const {
  if (fixed_lane_bytes_) return *fixed_lane_bytes_;
  if (is_single_host_) return kSingleHostLaneBytes;
  if (!is_contended_) return MountBytes();
  const uint64_t queued = MinFrameBytes() / 2 + meter_.BytesIn(kContendedLaneTime);
  return std::clamp(ScaleBytes(queued, FairnessFactor() * FairnessFactor()) + BytesOnTheWire(),
                    MinFrameBytes(), MountBytes());
}

uint64_t SendWindow::DirtyBytes() const {
  return std::max(meter_.BytesIn(kDrainTime), kMinDirtyBytes + fixed_lane_bytes_.value_or(0));
}

WriteWindow SendWindow::ForLane(WriteLane lane) const {
  if (is_single_host_ && !fixed_lane_bytes_) lane.second = PgId();  // More would only cost memory.
  const uint64_t frame_bytes = std::min(fixed_lane_bytes_.value_or(MountBytes()) / kFramesPerWindow,
                                        LaneBytes() / kFramesPerLane);
  return {lane, LaneBytes(),
          std::clamp(std::bit_floor(frame_bytes), MinFrameBytes(), kWindowBytes)};
}

}  // namespace cairn::client
