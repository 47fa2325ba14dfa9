// Keeps the state of each file in a queue, in the batch of whatever changes it (rule T5). README.md
// draws the states. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "namespace/rows/transaction.h"

namespace cairn {

inline constexpr std::string_view kDeadLetters = ".dead";

// A row that does not parse counts as absent, as in all of the books.
std::optional<v1::QueueRecord> FindQueue(const ReadView& view, InodeId directory);
std::optional<v1::JobRecord> FindJob(const ReadView& view, InodeId inode);
// Somebody has begun to write the job after it was taken. Its worker no longer has it.
bool IsRewritten(const v1::JobRecord& job);
uint64_t CountJobs(const v1::QueueRecord& queue, v1::JobRecord::State state);
// Returns the ready job that is next, or 0.
Result<InodeId> FindNextJob(const ReadView& view, InodeId directory, const v1::QueueRecord& queue);

// Stores the job, and keeps its queue's counts, its order and its timer in step.
void SetJob(InodeId inode, v1::JobRecord job, const v1::Time& now, MetadataTransaction& txn);
// Makes the job ready, unless somebody writes it or has locked it.
void OfferJob(InodeId inode, v1::JobRecord job, const v1::Time& now, MetadataTransaction& txn);
// The session says that the file is whole, although its last close is still on its way. The job
// waits for its write intent no longer, and does not die with it, unless it begins to write anew.
// REQUIRES: the session has committed all that it wrote.
void PublishJob(InodeId inode, SessionId session, const v1::Time& now, MetadataTransaction& txn);
// A job that is being written is looked at again after a session's life.
void AwaitWriter(InodeId inode, v1::JobRecord job, const v1::Time& now, MetadataTransaction& txn);
// The job is to move to the dead letters.
void GiveJobUp(InodeId inode, v1::JobRecord job, const v1::Time& now, MetadataTransaction& txn);

// Gives a ready job the position of its modification time, because a restore adds files in no
// useful order. Does nothing before cluster version 4.
void OrderRestoredJob(const v1::Attributes& file, const v1::Time& now, MetadataTransaction& txn);

void FollowJobs(const ChangeSet& changes, const v1::Time& now, MetadataTransaction& txn);

}  // namespace cairn
