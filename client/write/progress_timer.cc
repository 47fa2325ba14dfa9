#include "client/write/progress_timer.h"

#include <algorithm>

namespace cairn::client {

Deadline ProgressTimer::Expiry(BootTime began) const {
  const BootTime since =
      std::max({began, last_progress_.load(), queue_progress_ ? queue_progress_() : BootTime()});
  return Deadline::After(since + timeout_ - SystemClock().Now());
}

}  // namespace cairn::client
