// `cairn mirror add`, `ls` and `rm`.
#pragma once

#include "cli/verb.h"

namespace cairn::mirroring {

void AddSettingsVerbs(CLI::App& group, Action& chosen);

}  // namespace cairn::mirroring
