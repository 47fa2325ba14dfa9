// Runs one walk, with its progress display and its checkpoints.
#pragma once

#include <functional>
#include <string>

#include "cli/copy/checkpoints.h"
#include "cli/copy/copy_order.h"
#include "cli/copy/copy_report.h"

namespace cairn::copying {

struct CopySides {
  const Node& source;
  const Node& target;               // Need not be open if the order writes nothing.
  StateDirectory* state = nullptr;  // Required if the order writes.
  // If it is set, the state directory is removed when no later run needs it.
  bool removes_state = false;
};

// What could not be copied is counted in `report`, and is no error. An error means that the walk
// has stopped early, or that its writes may not be durable. `activity` labels the progress.
Status RunCopy(const CopyOrder& order, const CopySides& sides, const std::string& activity,
               CopyReport& report);

// Fails if the source has no entries and the target has some, unless the order allows that.
Status CheckSourceIsNotEmpty(const CopyTuning& tuning, const Node& source, const Node& target);

}  // namespace cairn::copying
