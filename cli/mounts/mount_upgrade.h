// `cairn mount --upgrade`: has a mount replace its program (decision 0072).
#pragma once

#include <string>

#include "cli/verb.h"

namespace cairn {

Result<ExitCode> UpgradeMount(const std::string& path, bool json, const Console& console);

}  // namespace cairn
