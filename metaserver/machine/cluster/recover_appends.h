// Commits the appends that a session had synced when it ended (rule L5). Pure.
#pragma once

#include <optional>

#include "cairn/v1/command.pb.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// Returns the stored chunk whose record may extend the file, or nullopt if there is none.
std::optional<ChunkId> FindAppendChunk(const v1::InodeRecord& file);

// Returns false for a record of another session or chunk, from before a truncation, or that is
// already committed.
bool ExtendsFile(const v1::RecoverAppendsCommand& appends, const v1::InodeRecord& file);

// Takes the size and time from the record if it extends the file, and returns whether it did.
Result<bool> CommitAppendRecord(const v1::RecoverAppendsCommand& appends, const v1::Time& time,
                                MetadataTransaction& txn);

}  // namespace cairn
