// Shows how far pools are from their copies and class, and waits for that.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cairn/v1/admin.pb.h"
#include "cli/connection/admin_client.h"
#include "cli/output/output.h"

namespace cairn {

// "pool 2: 12 groups left to change, with 1.5 GiB to copy", and why that is stalled.
std::string PoolProgressText(const v1::PoolProgress& progress);

// Returns when the pool's data has its copies and class. Pool 0 is the default one.
Status AwaitPool(AdminClient& client, uint32_t pool, std::optional<uint32_t> timeout_seconds,
                 const Console& console, bool json);

}  // namespace cairn
