// How much of a disk's time a piece of a backfill is charged while clients use that disk. A piece
// that takes longer than the quickest ones has waited for other work, and so has held up other work
// too (decision 0041).
#pragma once

#include <cstdint>

#include "common/clock.h"
#include "common/ids.h"

namespace cairn {

// From this cluster version on, any active member can be the source of a backfill, small chunks
// travel in batches, and a member that returns is compared by what has changed.
inline constexpr uint32_t kSharedBackfillClusterVersion = 3;

// Neither a client's request nor a write to the chunk waits for more than one such piece.
inline constexpr uint32_t kBlocksPerBackfillPiece = kMaxTransferBytes / kBlockSize / 4;

// Returns the bytes that a batch counts as when no rate is set. Each of its chunks costs a seek,
// which takes a spinning disk about as long as these further bytes take at the least rate.
constexpr uint64_t WorkOfBatch(uint64_t bytes, int chunks) {
  return bytes + (static_cast<uint64_t>(chunks) * (64u << 10));
}

// Thread-compatible.
class CopyCost {
 public:
  // The cost never holds a disk below this rate, so that a repair ends however busy clients are.
  static constexpr uint64_t kLeastBytesPerSecond = 4u << 20;
  // Each second that a piece has waited costs so many.
  static constexpr double kCostOfWaiting = 4;
  // The best speed is forgotten after this time, because links and disks may become slower.
  static constexpr Duration kBestLasts = std::chrono::minutes(1);

  void NotePiece(uint64_t bytes, Duration took, BootTime now);
  // Is zero until a piece has been noted.
  Duration Of(uint64_t bytes) const;

 private:
  double best_seconds_per_byte_ = 0;
  BootTime best_until_;
  // These are sums over all pieces, in which older ones count less and less.
  double recent_seconds_ = 0;
  double recent_bytes_ = 0;
};

// Returns how long so many bytes take at this rate. REQUIRES: the rate is not 0.
Duration TimeAtRate(uint64_t bytes, uint64_t bytes_per_second);

}  // namespace cairn
