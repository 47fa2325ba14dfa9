// How fast mounts may write files that move to a later pool, so that the moves free space in time
// (decision 0071). It is soft state of the leader.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "common/ids.h"

namespace cairn {

// Above this share of the space, files move without waiting to become idle.
inline constexpr double kUrgentFill = 0.70;

// `space_bytes` and `fill` are those of the pool for writes, in terms of file data. The trash gives
// way at 85 %, so a load stays below that while moves free space.
inline uint64_t ChooseLoadRate(double space_bytes, double fill, bool has_moves) {
  constexpr double kHighestFill = 0.84;
  constexpr double kHoldingFill = 0.80;
  constexpr double kSecondsToReact = 4;
  constexpr double kSecondsToFill = 15;
  constexpr double kLeastRate = 1 << 20;
  double rate = (kHighestFill - fill) * space_bytes / kSecondsToReact;
  if (fill >= kHoldingFill) rate = has_moves ? 0 : (1 - fill) * space_bytes / kSecondsToFill;
  return static_cast<uint64_t>(std::clamp(rate, kLeastRate, 1e18));
}

// Thread-safe.
class LoadLimit {
 public:
  // 0 ends the limit.
  void SetRate(uint64_t bytes_per_second) {
    absl::MutexLock lock(&mu_);
    rate_ = bytes_per_second;
  }

  uint64_t rate() const {
    absl::MutexLock lock(&mu_);
    return rate_;
  }

  // Returns the session's share of the rate, or 0 if there is no limit.
  uint64_t Share(SessionId session, bool is_loading, int64_t now_seconds) {
    constexpr int64_t kSecondsRemembered = 5;
    absl::MutexLock lock(&mu_);
    if (rate_ == 0) return 0;
    if (std::exchange(pruned_at_, now_seconds) != now_seconds) {
      std::erase_if(loaders_, [&](const auto& loader) {
        return std::abs(now_seconds - loader.second) > kSecondsRemembered;
      });
    }
    loaders_.erase(session);
    const uint64_t share = std::max<uint64_t>(rate_ / (loaders_.size() + 1), 1);
    if (is_loading) loaders_[session] = now_seconds;
    return share;
  }

 private:
  mutable absl::Mutex mu_;
  uint64_t rate_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<SessionId, int64_t> loaders_ ABSL_GUARDED_BY(mu_);
  int64_t pruned_at_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace cairn
