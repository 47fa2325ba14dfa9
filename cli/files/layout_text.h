// Erasure codes, pools and the state of moves between pools, in words. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/layouts.pb.h"
#include "cli/output/output.h"
#include "common/status.h"

namespace cairn {

// Parses "4+2", or "off" as a code without parts. kInvalidArgument says what would work.
Result<v1::ErasureCode> ParseErasureCode(const std::string& text);

// "3 copies", "4+2 on hdd".
std::string PoolLayoutText(const v1::Pool& pool);

// "2 hosts, 2 disks", or "unreadable".
std::string PoolToleranceText(const v1::PoolStatus& pool);

// What happens to idle files: "are coded with 4+2 after 1 day without changes". Empty if they stay.
std::string IdleFilesText(const v1::WhereResponse& where);

// How the data of a file is stored now: "3 copies on ssd", "coded with 4+2".
std::string StoredLayoutText(const v1::WhereResponse& where);

// Prints the bytes in each pool, and the space that coding saves.
void PrintPoolSpace(const v1::LayoutStatus& status, const Console& console);

// Prints that, and the state of the moves.
void PrintLayoutStatus(const v1::LayoutStatus& status, const Console& console);

}  // namespace cairn
