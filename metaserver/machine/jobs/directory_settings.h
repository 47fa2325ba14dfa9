// What is bound to the inode of a directory, and so has to survive a restore: quotas, schedules,
// snapshots, queues, exports, mounts, freezes, lock files and registrations. Pure.
#pragma once

#include <map>
#include <set>

#include "metaserver/machine/jobs/tree_source.h"

namespace cairn {

// Returns the directories below `top` that have settings or lead to one that has, by their parents.
// `top` is a key if it or anything below it has settings.
Result<std::map<InodeId, std::set<InodeId>>> FindDirectoriesWithSettings(
    const ReadView& view, InodeId top, const v1::TreeJobOrder& order);

// Gives a new, empty directory the quota and the queue of its source.
void RestoreSettings(const SourceEntry& source, InodeId directory, MetadataTransaction& txn);
// The flag tells mounts to sync the files that become jobs there.
void FlagIfQueue(const SourceEntry& source, const v1::StateRecord& state, v1::InodeRecord& copy);

// Does the same for a directory that was created again, and receives the source's entries. Its own
// settings win, and it becomes a queue only if it is empty.
Status MergeSettings(SourceEntry source, InodeId id, MetadataTransaction& txn);

// Gives the copy of a subdirectory the layout and the trash time of the one that it replaces in
// `live_parent`, so that it makes no difference whether that one keeps its inode.
void KeepPolicies(const ReadView& view, InodeId live_parent, const SourceEntry& source,
                  v1::InodeRecord& copy);

// Gives a directory that keeps its inode what the copy in its place has: the history, and the
// layout and the trash time unless it has its own.
Status SucceedRestored(const ReadView& view, const v1::InodeRecord& restored,
                       v1::InodeRecord& live);

// Does the same for a directory that its owner has created again, and that receives trash entries.
Status SucceedRemoved(const v1::InodeRecord& restored, InodeId directory, const v1::Time& now,
                      MetadataTransaction& txn);

// Binds each export whose directory was removed to the restored one, if that has the export's path.
Status RebindRemovedExports(MetadataTransaction& txn);

// Fails if a directory below `top` was renamed since the order's snapshot, and has settings that
// cannot be copied. They would stay with an empty directory.
Status CheckNoSettingsStranded(const ReadView& view, InodeId top, const v1::TreeJobOrder& order);

}  // namespace cairn
