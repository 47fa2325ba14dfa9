// Decides which heartbeats of a disk list the usage of the groups that it leads. In a large cluster
// those lists would be most of the leader's work (decision 0039).
#pragma once

#include <chrono>
#include <cstdint>

#include "cairn/v1/cluster.pb.h"
#include "common/clock.h"

namespace cairn {

// Thread-compatible.
class UsagePacer {
 public:
  // To be called once for each heartbeat. `led_groups` is a hash of the ids of those groups. A list
  // is omitted only after an answer, so one that may have been lost is sent again.
  bool Omits(uint64_t led_groups, BootTime now) {
    const bool omits = led_groups == sent_groups_ && now < sent_at_ + pause_;
    pause_ = Duration::zero();
    if (omits) return true;
    sent_groups_ = led_groups;
    sent_at_ = now;
    return false;
  }
  void NoteAnswer(const v1::HeartbeatResponse& answer) {
    pause_ = std::chrono::milliseconds(answer.usage_pause_ms());
  }

 private:
  uint64_t sent_groups_ = 0;
  BootTime sent_at_{};
  Duration pause_{};
};

}  // namespace cairn
