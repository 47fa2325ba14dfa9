// What `cairn`, and a mount it starts, tell the shell.
#pragma once

#include "common/status.h"

namespace cairn {

enum class ExitCode : int {
  kOk = 0,
  kFailed = 1,
  kUsage = 2,
  kNotFound = 3,
  kDenied = 4,
  kUnavailable = 5,
  kRefused = 6,      // for safety
  kPartial = 7,
  kTooLate = 8,  // The change feed no longer has what was asked for.
  kConditionFailed = 9,  // A transaction has not run, because a condition does not hold.
  kOutcomeUnknown = 10,  // A transaction may or may not have run.
  kLockLost = 11,        // The command was ended, or its work may not count.
  kInterrupted = 130,
};

ExitCode ExitCodeOf(const Status& status);

}  // namespace cairn
