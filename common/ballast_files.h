// Room and inodes on a server's disk that nobody else can take, because files stand for them. The
// server removes these when others have filled the disk, so that it can start and remove data.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "common/clock.h"
#include "common/file.h"
#include "common/status.h"

namespace cairn {

// A start makes about eight files before it removes the ones that they replace.
inline constexpr int kBallastInodes = 16;

// An attempt that fails takes all room for a moment, so the next one waits for this long.
inline constexpr Duration kBallastRetryTime = std::chrono::minutes(1);

// Makes the files in `directory`, which must exist, if twice their size is free. After kNoSpace
// none of them is left.
Status MakeBallast(FileSystem& files, const std::string& directory, uint64_t size_bytes);
// Returns whether there was something to remove.
Result<bool> RemoveBallast(FileSystem& files, const std::string& directory);

}  // namespace cairn
