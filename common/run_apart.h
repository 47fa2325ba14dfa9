// What might hang for ever, done by a child process that can be abandoned.
#pragma once

#include <functional>

#include "common/clock.h"
#include "common/status.h"

namespace cairn {

// Runs `work` in a child process and answers its exit code; a child that is still busy after `time`
// is killed and abandoned (kDeadlineExceeded), so that a dead mount cannot hang us. `work` may only
// make system calls: other threads' locks are held for ever in the child.
// The child gets `time` again whenever it has run out and `keep_waiting` returns true.
Result<int> RunApart(const std::function<int()>& work, Duration time,
                     const std::function<bool()>& keep_waiting = nullptr);

}  // namespace cairn
