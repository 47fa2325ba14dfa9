// Names that go by themselves: after a time to live, or with the lock of an ephemeral file. A life
// belongs to one name, so a file that is renamed stays. Pure.
#pragma once

#include <optional>

#include "namespace/rows/transaction.h"

namespace cairn {

// A row that does not parse counts as absent, as in all of the books.
std::optional<v1::LifeRecord> FindLife(const ReadView& view, InodeId inode);
bool IsEphemeral(const ReadView& view, InodeId inode);
// These two keep the timer in step.
void SetLife(InodeId inode, const v1::LifeRecord& life, const v1::Time& now,
             MetadataTransaction& txn);
void EraseLife(InodeId inode, MetadataTransaction& txn);

// Ends the lives of names that have gone, and makes ephemeral files due that have lost their locks.
void FollowLives(const ChangeSet& changes, const v1::Time& now, MetadataTransaction& txn);

}  // namespace cairn
