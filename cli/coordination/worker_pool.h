// Runs several workers as child processes, for `cairn queue work --jobs N`.
#pragma once

#include <functional>

#include "cli/output/output.h"
#include "common/status.h"

namespace cairn {

// Passes signals on, and returns when all have ended, with the first exit code that is not 0. After
// that one, the others take no further job. They are killed with this process. REQUIRES: this
// process has one thread.
Result<ExitCode> RunWorkerProcesses(uint32_t count, const std::function<ExitCode()>& work);

}  // namespace cairn
