#include <algorithm>
#include <optional>
#include <vector>

#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/locks/operations.h"
#include "metaserver/machine/rows/replies.h"

namespace cairn {

namespace {

// True if the request waited until now.
bool LeaveQueue(const v1::CancelLockRequest& cancel, LockEntries& waiting) {
  const auto found = std::find_if(waiting.begin(), waiting.end(), [&](const v1::LockEntry& entry) {
    return entry.session() == cancel.id().session() && entry.sequence() == cancel.waiting();
  });
  if (found == waiting.end()) return false;
  waiting.erase(found);
  return true;
}

v1::Outcome Cancelled() {
  v1::Outcome outcome;
  outcome.set_code(static_cast<uint32_t>(ErrorCode::kCancelled));
  return outcome;
}

}  // namespace

// Outcome.waits: it did until now, and never gets the lock. Else it was granted before (rule L8).
Result<v1::Outcome> CancelLock(const v1::Command& command, MetadataTransaction& txn) {
  const v1::CancelLockRequest& cancel = command.cancel_lock();
  const SessionId session(cancel.id().session());
  v1::Outcome outcome;
  ASSIGN_OR_RETURN(const std::vector<InodeId> inodes, AwaitedFiles(session, std::nullopt, txn));
  for (const InodeId inode : inodes) {
    ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, txn));
    if (!LeaveQueue(cancel, *locks.record().mutable_waiting())) continue;
    outcome.set_waits(true);
    RETURN_IF_ERROR(ChangeReply(session, cancel.waiting(), Cancelled(), txn));
    RETURN_IF_ERROR(locks.Settle(command, outcome, txn));
    break;
  }
  return outcome;
}

}  // namespace cairn
