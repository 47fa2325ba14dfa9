// The locks of one file as rows: one for the file, and one for each owner that has locks there, by
// which all those of a session or of an owner are found. Pure.
#pragma once

#include <vector>

#include "cairn/v1/command.pb.h"
#include "common/ids.h"
#include "common/status.h"
#include "metaserver/machine/locks/lock_queue.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// A value; nothing is stored before Settle().
class LockedFile {
 public:
  static Result<LockedFile> Load(InodeId inode, const MetadataTransaction& txn);

  v1::LockRecord& record() { return record_; }

  // Some lock was let go, or some request came or went: gives everybody who waits what can be had
  // now, and stores. Adds to `outcome` who was given something.
  Status Settle(const v1::Command& command, v1::Outcome& outcome, MetadataTransaction& txn);

 private:
  LockedFile(InodeId inode, v1::LockRecord record);
  void Store(MetadataTransaction& txn) const;

  InodeId inode_;
  v1::LockRecord record_;
  v1::LockRecord stored_;
};

// The entry that is being applied.
LockMoment MomentOf(const v1::Command& command, const MetadataTransaction& txn);

// Returns the token of a lock, which is higher than that of all earlier ones (rule T6).
uint64_t TokenOf(const v1::LockEntry& lock, const v1::StateRecord& state);
// Returns the flock(2) that was granted at this index of the log, or null if it has ended.
const v1::LockEntry* FindFlock(const v1::LockRecord& locks, uint64_t fencing_index);

// Files in which the session, or one owner of it, has locks or waits for some.
Result<std::vector<InodeId>> LockedFiles(SessionId session, const MetadataTransaction& txn,
                                         uint64_t owner = 0);
// Those in which an owner waits, or with nullopt any of the session.
Result<std::vector<InodeId>> AwaitedFiles(SessionId session, std::optional<uint64_t> owner,
                                          const MetadataTransaction& txn);

// The session has ended: whatever it waits for is forgotten, and unless it is `shut_out` whatever
// it holds passes on. Of one that is shut out it does when its fence has passed (rule L1):
// BreakLock.
Status EndLocks(SessionId session, bool shut_out, const v1::Command& command, v1::Outcome& outcome,
                MetadataTransaction& txn);

}  // namespace cairn
