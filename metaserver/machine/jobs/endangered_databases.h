// Finds the live databases whose programs would corrupt the result of a restore from a snapshot.
// They open journals and tables by path, and would mix restored files with those that they hold. So
// the leader refuses such a restore while they are open. Pure.
#pragma once

#include <vector>

#include "metaserver/machine/jobs/tree_source.h"

namespace cairn {

// Records the database of the live directory that the entry is about to replace, or whose journal
// it is.
void NoteEndangeredDatabase(const SourceEntry& entry, InodeId live_directory,
                            const v1::TreeJobRecord& job, MetadataTransaction& txn);

// Returns the databases that the step is about to replace, including removed ones.
Result<std::vector<InodeId>> FindEndangeredDatabases(const ReadView& view,
                                                     const v1::TreeJobCommand& step);

// Fails if one of those files stands for the data directory of a PostgreSQL server that may run.
Status CheckNoPostgresRuns(const ReadView& view, const std::vector<InodeId>& databases);

}  // namespace cairn
