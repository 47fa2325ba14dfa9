// Answers `cairn stats`, `cairn doctor` and `cairn log level` (common/mount_request.h).
#pragma once

#include <string>
#include <string_view>

#include "fuse_client/fuse_bridge.h"

namespace cairn::fuse {

bool IsDiagnosisAttribute(std::string_view name);
// Blocks for the interval that the name asks for. REQUIRES: IsDiagnosisAttribute(name).
Result<std::string> ReadDiagnosisAttribute(fuse_req_t request, std::string_view name);

}  // namespace cairn::fuse
