#include "chunkserver/call_watch.h"

#include <algorithm>
#include <utility>

namespace cairn {

Duration CallWatch::Look() {
  absl::MutexLock lock(&mu_);
  const BootTime now = clock_.Now();
  const Duration gap = now - std::exchange(last_look_, now);
  const size_t old = 1 - young_;
  if (running_[old] > 0) {
    age_ += std::min(gap, kLongestGap);
  } else {
    young_ = old;
    age_ = Duration::zero();
  }
  return age_;
}

}  // namespace cairn
