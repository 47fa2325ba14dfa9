#include <algorithm>

#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/locks/operations.h"

namespace cairn {

namespace {

bool IsMeant(const v1::BreakLockCommand& meant, const v1::LockEntry& lock) {
  return (meant.session() == 0 || meant.session() == lock.session()) &&
         (meant.owner() == 0 || meant.owner() == lock.owner());
}

Status BreakIn(InodeId inode, const v1::Command& command, v1::Outcome& outcome,
               MetadataTransaction& txn) {
  ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, txn));
  LockEntries& held = *locks.record().mutable_held();
  const int before = held.size();
  held.erase(std::remove_if(held.begin(), held.end(),
                            [&command](const v1::LockEntry& lock) {
                              return IsMeant(command.break_lock(), lock);
                            }),
             held.end());
  outcome.set_broken_locks(outcome.broken_locks() + static_cast<uint32_t>(before - held.size()));
  return locks.Settle(command, outcome, txn);
}

}  // namespace

// Of one file; or of a session in all files, which is how those pass on whose session was shut out,
// once that fence has passed (rule L1). Whoever waits goes on waiting.
Result<v1::Outcome> BreakLock(const v1::Command& command, MetadataTransaction& txn) {
  const v1::BreakLockCommand& meant = command.break_lock();
  v1::Outcome outcome;
  if (meant.inode() != 0) {
    RETURN_IF_ERROR(BreakIn(InodeId(meant.inode()), command, outcome, txn));
    return outcome;
  }
  if (meant.session() == 0) {
    return Fail(ErrorCode::kInvalidArgument, "specify the file or session whose locks to break");
  }
  ASSIGN_OR_RETURN(const std::vector<InodeId> inodes,
                   LockedFiles(SessionId(meant.session()), txn, meant.owner()));
  for (const InodeId inode : inodes) RETURN_IF_ERROR(BreakIn(inode, command, outcome, txn));
  return outcome;
}

}  // namespace cairn
