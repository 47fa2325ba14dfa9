// Users and groups by the names that this host has for them.
#pragma once

#include <cstdint>
#include <string>

#include "common/status.h"

namespace cairn {

// Returns the number if this host has no name for it.
std::string OwnerName(uint32_t id, bool is_user);
// Takes a name or a number. Returns kInvalidArgument for anything else.
Result<uint32_t> FindOwner(const std::string& name, bool is_user);

}  // namespace cairn
