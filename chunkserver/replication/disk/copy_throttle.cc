#include "chunkserver/replication/disk/copy_throttle.h"

#include <algorithm>

namespace cairn {
namespace {

// A read of the scrub takes so many times its own time from the disk. One that has stalled counts
// as a slow one.
constexpr int kTimesOfRead = 4;
constexpr Duration kLongestRead = std::chrono::milliseconds(50);

// The cost may come from another server.
Duration LimitCost(uint64_t bytes, Duration cost) {
  return std::min(cost, TimeAtRate(bytes, CopyCost::kLeastBytesPerSecond));
}

}  // namespace

void CopyThrottle::NoteClient() {
  last_client_.store(clock_.Now().since_boot.count(), std::memory_order_relaxed);
}

bool CopyThrottle::ClientsAreHere() const {
  const Duration last_client(last_client_.load(std::memory_order_relaxed));
  return clock_.Now().since_boot - last_client <= kClientsLinger;
}

Duration CopyThrottle::Take(uint64_t bytes, uint64_t bytes_per_second, Duration took) {
  if (!ClientsAreHere()) return Duration::zero();
  const Duration length =
      std::max(TimeAtRate(bytes, bytes_per_second == 0 ? kDefaultBytesPerSecond : bytes_per_second),
               kTimesOfRead * std::min(took, kLongestRead));
  absl::MutexLock lock(&mu_);
  // The scrub waits for the backfills that this disk sends, and they do not wait for it.
  scrubbing_free_at_ = std::max(scrubbing_free_at_, sending_free_at_);
  return Reserve(scrubbing_free_at_, length) - length;
}

void CopyThrottle::NotePiece(uint64_t bytes, Duration took) {
  absl::MutexLock lock(&mu_);
  cost_.NotePiece(bytes, took, clock_.Now());
}

Duration CopyThrottle::CostOf(uint64_t bytes) const {
  absl::MutexLock lock(&mu_);
  return cost_.Of(bytes);
}

Duration CopyThrottle::ChargeSending(uint64_t bytes, Duration cost, uint64_t bytes_per_second) {
  if (!ClientsAreHere()) return Duration::zero();
  const Duration length =
      bytes_per_second == 0 ? LimitCost(bytes, cost) : TimeAtRate(bytes, bytes_per_second);
  absl::MutexLock lock(&mu_);
  return Reserve(sending_free_at_, length);
}

Duration CopyThrottle::ChargeReceiving(uint64_t bytes, Duration cost, uint64_t bytes_per_second) {
  if (!ClientsAreHere() || bytes_per_second != 0) return Duration::zero();
  absl::MutexLock lock(&mu_);
  return Reserve(receiving_free_at_, LimitCost(bytes, cost));
}

Duration CopyThrottle::Reserve(BootTime& free_at, Duration length) {
  const BootTime now = clock_.Now();
  free_at = std::max(now, free_at) + length;
  return free_at - now;
}

}  // namespace cairn
