// The rows of the files and layers whose chunks are compared.
#pragma once

#include <map>
#include <set>

#include "common/ids.h"
#include "common/status.h"
#include "metaserver/reports/fsck/compare_chunks.h"
#include "metaserver/store/kv_store.h"

namespace cairn {

// Rows of one read, and runs in them: what one comparison holds of the namespace.
struct FileLimits {
  size_t rows = 20000;
  size_t runs = 1000000;
};

// Every number of the range that may have chunks (FindChunksOf). Shortens the range, to the end of
// a number, if it holds more than the limits; one number is always read.
Result<std::map<InodeId, FileChunks>> LoadFiles(const ReadView& view, ChunkRange& range,
                                                const FileLimits& limits = {});

// Those of `inodes` that may have chunks.
Result<std::map<InodeId, FileChunks>> LoadFiles(const ReadView& view,
                                                const std::set<InodeId>& inodes);

}  // namespace cairn
