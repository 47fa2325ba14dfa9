// Finds the live databases whose programs would corrupt the result of a restore in place. They
// would apply a restored journal to their old file, or put their own beside the restored one. So
// the leader refuses such a restore while they are open. Pure.
#pragma once

#include <vector>

#include "metaserver/jobs/tree_source.h"

namespace cairn {

// Records the database if the entry, which is added to this hidden directory, is its journal.
Status NoteHotJournal(const SourceEntry& entry, InodeId directory, const v1::TreeJobRecord& job,
                      MetadataTransaction& txn);

// Returns the databases that the step is about to replace.
Result<std::vector<InodeId>> FindEndangeredDatabases(const ReadView& view,
                                                     const v1::TreeJobCommand& step);

}  // namespace cairn
