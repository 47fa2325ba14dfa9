// `cairn layout apply` moves existing files to the layout of their directories.
#pragma once

#include <string>

#include "cli/files/layout_walk.h"
#include "cli/output/output.h"
#include "common/status.h"

namespace cairn {

struct LayoutApplyFlags {
  bool is_dry_run = false;
  bool less_safe = false;
  bool json = false;
};

// Checks the plan for one path and, unless this is a dry run, orders its moves. It prints the plan
// as text, or returns it as JSON. A dry run only notes what would be refused.
Result<Json> ApplyLayoutToPath(LayoutWalker& walker, const std::string& path,
                               const LayoutApplyFlags& flags, const Console& console);

}  // namespace cairn
