// Retentions, times and entries of the trash, as people write and read them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cairn/v1/trash.pb.h"
#include "cli/trash/deletions.h"
#include "common/status.h"

namespace cairn {

// Takes a duration, or "off" for 0 seconds.
Result<uint32_t> ParseTrashRetention(std::string_view text);
// "7d", "90m", "off".
std::string TrashRetentionText(uint32_t seconds);

// "d3fa92c1b0: 2026-11-26 12:30:05, ada, rm, 14 files". `with_contents` adds the names that were
// removed below its directories, for a listing that lacks them.
std::string DeletionText(const TrashDeletion& deletion, bool with_contents = false);

// Each ends with a line feed.
std::string TrashHeaderLine();
std::string TrashItemLine(const v1::TrashItem& item, const std::string& path);
std::string TrashItemJsonLine(const v1::TrashItem& item, const std::string& path,
                              std::string_view deletion);
std::string MissingItemJsonLine(const std::string& path, const std::string& cause);

}  // namespace cairn
