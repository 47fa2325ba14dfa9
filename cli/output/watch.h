// Shows something again and again, as `status --watch` and `top` do.
#pragma once

#include <functional>

#include "cli/output/output.h"
#include "common/clock.h"
#include "common/exit_code.h"
#include "common/status.h"

namespace cairn {

struct WatchOptions {
  Duration interval{};
  bool json = false;
  // Decides whether an error ends the watch. Otherwise the error is shown in place of a picture.
  bool (*is_fatal)(ErrorCode) = nullptr;
};

// Has `draw` print a picture at each interval, until Ctrl-C or until nobody reads the output. On a
// terminal, each picture replaces the one before.
Result<ExitCode> Watch(const WatchOptions& options, const Console& console,
                       const std::function<Status(const Console&)>& draw);

}  // namespace cairn
