#include "chunkserver/replication/core/copy_cost.h"

#include <algorithm>

namespace cairn {
namespace {

constexpr double kWeightOfOlderPieces = 7.0 / 8;

Duration DurationOfSeconds(double seconds) {
  return std::chrono::round<Duration>(std::chrono::duration<double>(seconds));
}

}  // namespace

void CopyCost::NotePiece(uint64_t bytes, Duration took, BootTime now) {
  if (bytes == 0) return;
  const double seconds = std::chrono::duration<double>(took).count();
  const double seconds_per_byte = seconds / static_cast<double>(bytes);
  if (now >= best_until_ || seconds_per_byte <= best_seconds_per_byte_) {
    best_seconds_per_byte_ = seconds_per_byte;
    best_until_ = now + kBestLasts;
  }
  recent_seconds_ = (recent_seconds_ * kWeightOfOlderPieces) + seconds;
  recent_bytes_ = (recent_bytes_ * kWeightOfOlderPieces) + static_cast<double>(bytes);
}

Duration CopyCost::Of(uint64_t bytes) const {
  if (recent_bytes_ == 0) return Duration::zero();
  const double waiting = std::max(0.0, (recent_seconds_ / recent_bytes_) - best_seconds_per_byte_);
  const double seconds_per_byte = best_seconds_per_byte_ + (kCostOfWaiting * waiting);
  return std::min(DurationOfSeconds(seconds_per_byte * static_cast<double>(bytes)),
                  TimeAtRate(bytes, kLeastBytesPerSecond));
}

Duration TimeAtRate(uint64_t bytes, uint64_t bytes_per_second) {
  return DurationOfSeconds(static_cast<double>(bytes) / static_cast<double>(bytes_per_second));
}

}  // namespace cairn
