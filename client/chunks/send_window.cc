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
// A mount slows down only once its window is too small to keep a queue, so the factor falls
// steeply: from 1 at 1.1 times the fair rate to its minimum at 1.45 times. A path that takes less
// than kMinWindowTime has no queue, and keeps its rate whatever other mounts report.
constexpr double kToleratedExcess = 1.1;
constexpr double kYieldExponent = 12;
constexpr Duration kMinWindowTime = std::chrono::milliseconds(15);
constexpr double kMinFairnessFactor = 0.04;
constexpr double kMaxFairnessFactor = 2;
// A chain of three has a share of about 2/3 if all hops are equally busy.
constexpr double kMinServiceShare = 0.3;
// A member forwards only whole frames, so a window must hold several to keep a chain busy.
constexpr uint64_t kFramesPerWindow = 8;
constexpr uint64_t kFramesPerLane = 3;
// An fsync waits until the last frame has crossed every hop. Frames above kEfficientFrameBytes save
// little CPU time, so they are used only where a hop takes less than kHopTime.
constexpr uint64_t kEfficientFrameBytes = 256U << 10;
constexpr Duration kHopTime = std::chrono::milliseconds(5);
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

void SendWindow::NoteLatency(Duration latency, uint64_t service_us) {
  const std::chrono::duration<double, std::micro> service(static_cast<double>(service_us));
  service_share_ += (std::min(service / (latency + Duration(1)), 1.0) - service_share_) / 4;
}

bool SendWindow::WaitsForServers() const {
  return service_share_ >= kMinServiceShare;
}

bool SendWindow::IsCompeting() const {
  return meter_.has_settled() && WaitsForServers();
}

void SendWindow::NoteFairRate(uint64_t bytes_per_second) {
  const double ratio = static_cast<double>(bytes_per_second) / static_cast<double>(rate() + 1);
  is_contended_ = bytes_per_second != 0;
  shortfall_ += ((is_contended_ ? std::min(ratio, kMaxFairnessFactor) : 1) - shortfall_) / 4;
}

double SendWindow::FairnessFactor() const {
  if (shortfall_ >= 1) return std::min(shortfall_ * shortfall_, kMaxFairnessFactor);
  return std::clamp(std::pow(shortfall_ * kToleratedExcess, kYieldExponent), kMinFairnessFactor,
                    1.0);
}

// On a link below about 1 Mbit/s a single frame would delay the mount's leases.
uint64_t SendWindow::MinFrameBytes() const {
  if (is_contended_ && WaitsForServers()) return kChainedFrameBytes;
  return std::clamp(std::bit_floor(meter_.BytesIn(kMaxFrameTime)), kChainedFrameBytes / 4,
                    kChainedFrameBytes);
}

// No mount can yield its last frame, so a slow one must have several to catch up.
uint64_t SendWindow::BaseBytes() const {
  return is_contended_ && WaitsForServers() ? MinFrameBytes() * 3 / 2 : MinFrameBytes() / 2;
}

uint64_t SendWindow::BytesOnTheWire() const {
  return meter_.BytesIn(2 * min_round_trip_.value_or(Duration::zero()));
}

uint64_t SendWindow::FairWindow(uint64_t queued_bytes) const {
  return std::max(ScaleBytes(queued_bytes, FairnessFactor()), meter_.BytesIn(kMinWindowTime)) +
         BytesOnTheWire();
}

// Mounts that share a bottleneck get rates in proportion to their windows. A window in proportion
// to the rate would preserve any split, but with the square root the rates converge.
uint64_t SendWindow::MountBytes() const {
  if (is_single_host_) return kMaxBytes / 2;
  const auto by_root =
      static_cast<uint64_t>(kWindowPerRootOfRate * std::sqrt(static_cast<double>(rate())));
  const uint64_t queued = std::min(by_root + meter_.BytesIn(kBaseWindowTime),
                                   BaseBytes() + meter_.BytesIn(kMaxWindowTime));
  return std::clamp(FairWindow(queued), fixed_lane_bytes_.value_or(MinFrameBytes()), kMaxBytes);
}

uint64_t SendWindow::LaneBytes() const {
  if (fixed_lane_bytes_) return *fixed_lane_bytes_;
  if (is_single_host_) return kSingleHostLaneBytes;
  if (!is_contended_) return MountBytes();
  const uint64_t queued = BaseBytes() + meter_.BytesIn(kContendedLaneTime);
  return std::clamp(FairWindow(queued), MinFrameBytes(), MountBytes());
}

uint64_t SendWindow::DirtyBytes() const {
  return std::max(meter_.BytesIn(kDrainTime), kMinDirtyBytes + fixed_lane_bytes_.value_or(0));
}

WriteWindow SendWindow::ForLane(WriteLane lane) const {
  if (is_single_host_ && !fixed_lane_bytes_) lane.second = PgId();  // More would only cost memory.
  uint64_t frame_bytes = std::min(fixed_lane_bytes_.value_or(MountBytes()) / kFramesPerWindow,
                                  LaneBytes() / kFramesPerLane);
  if (!is_single_host_ && !fixed_lane_bytes_) {
    frame_bytes = std::min(frame_bytes, std::max(kEfficientFrameBytes, meter_.BytesIn(kHopTime)));
  }
  return {lane, LaneBytes(),
          std::clamp(std::bit_floor(frame_bytes), MinFrameBytes(), kWindowBytes)};
}

}  // namespace cairn::client
