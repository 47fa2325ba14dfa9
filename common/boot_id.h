// The kernel's id of this boot. The page cache does not outlive it, and may end earlier: see
// mount_id.h.
#pragma once

#include <string>

namespace cairn {

std::string BootId();

}  // namespace cairn
