// What is bound to the inode of a directory, and so has to survive a restore: quotas, schedules,
// snapshots, queues, exports and registrations. Pure.
#pragma once

#include <map>
#include <set>

#include "metaserver/jobs/tree_source.h"

namespace cairn {

// Returns the directories below `top` that have settings or lead to one that has, by their parents.
// `top` is a key if it or anything below it has settings.
Result<std::map<InodeId, std::set<InodeId>>> FindDirectoriesWithSettings(const ReadView& view,
                                                                         InodeId top);

// Gives a new, empty directory the quota and the queue of its source.
void RestoreSettings(const SourceEntry& source, InodeId directory, MetadataTransaction& txn);

}  // namespace cairn
