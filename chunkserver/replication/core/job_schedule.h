// When the recovery job of a group runs: once after each change, and again after each failure.
#pragma once

#include <optional>

#include "common/clock.h"

namespace cairn {

// At most one run is scheduled or under way. Thread-compatible.
class JobSchedule {
 public:
  // Asks for a run that begins after this call. Returns whether the caller has to schedule it.
  bool Request();
  void Begin() { requested_ = false; }
  // Returns after what delay the caller has to schedule the next run, or nothing if none is needed.
  std::optional<Duration> End(bool ok);

 private:
  bool running_ = false;
  bool requested_ = false;
  int failures_ = 0;
};

}  // namespace cairn
