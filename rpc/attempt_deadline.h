// The deadline of one attempt of a call that is retried.
#pragma once

#include <algorithm>

#include "common/clock.h"

namespace cairn {

// The attempt fails after `timeout` without progress, or sooner if less is left of `deadline`. An
// attempt that makes progress may outlast `deadline`.
inline Deadline AttemptDeadline(Deadline deadline, Duration timeout) {
  return Deadline::WithoutProgress(std::min(deadline.Left(), timeout));
}

}  // namespace cairn
