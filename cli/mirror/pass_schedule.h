// Decides how long after the start of one pass `mirror run --follow` starts the next. Pure.
#pragma once

#include <algorithm>
#include <chrono>

namespace cairn::mirroring {

class PassSchedule {
 public:
  enum class Outcome { kComplete, kIncomplete, kError };
  static constexpr std::chrono::seconds kFirstRetry{60};

  // `every` is the mirror's interval.
  std::chrono::seconds After(Outcome outcome, std::chrono::seconds every) {
    if (outcome != Outcome::kIncomplete) retry_ = kFirstRetry;
    const std::chrono::seconds wait =
        outcome == Outcome::kComplete ? every : std::min(every, retry_);
    // A file that stays unreadable must not cause a walk of the whole tree every minute.
    if (outcome == Outcome::kIncomplete) retry_ = 2 * wait;
    return wait;
  }

 private:
  std::chrono::seconds retry_ = kFirstRetry;
};

}  // namespace cairn::mirroring
