// Room and inodes on a server's disk that nobody else can take, because files stand for them. The
// server removes these when others have filled the disk, so that it can start and remove data.
#pragma once

#include <cstdint>
#include <string>

#include "common/file.h"
#include "common/status.h"

namespace cairn {

// A start makes about eight files before it removes the ones that they replace.
inline constexpr int kBallastInodes = 16;

// Makes the files in `directory`, which must exist. After kNoSpace none of them is left.
Status MakeBallast(FileSystem& files, const std::string& directory, uint64_t size_bytes);
// Returns whether there was something to remove.
Result<bool> RemoveBallast(FileSystem& files, const std::string& directory);

}  // namespace cairn
