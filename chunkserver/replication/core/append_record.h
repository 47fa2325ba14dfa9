// The record of a chunk's last synced append (rule L5). The primary sends it with every write, so
// copies of the same version have the same record. Pure.
#pragma once

#include <optional>

#include "cairn/v1/chunk.pb.h"
#include "chunkserver/store/chunk_format.h"

namespace cairn {

StoredAppend StoredAppendOf(const v1::AppendRecord& record);
v1::AppendRecord AppendRecordOf(const StoredAppend& append);

// Gives the write the newer of its own record and the chunk's, so that neither an overwrite nor a
// late retry shortens the file.
void KeepNewerAppend(const std::optional<StoredAppend>& stored, v1::WriteChunkRequest& write);

}  // namespace cairn
