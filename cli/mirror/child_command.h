// Runs a user's command for a mirror.
#pragma once

#include <string>
#include <vector>

#include "common/status.h"

namespace cairn::mirroring {

struct ChildCommand {
  std::vector<std::string> words;
  std::vector<std::string> variables;  // NAME=VALUE, in addition to this process's.
  int directory = -1;                  // An open working directory, which the command inherits.
};

// Returns its exit code, or 128 plus the signal that ended it. Termination signals are passed on,
// and yield kCancelled, because a command that is asked to stop may exit with 0.
Result<int> RunChild(const ChildCommand& command);

}  // namespace cairn::mirroring
