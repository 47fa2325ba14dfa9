#include <algorithm>
#include <optional>
#include <utility>

#include "common/cluster_version.h"
#include "common/database_files.h"
#include "metaserver/machine/locks/lock_cycle.h"
#include "metaserver/machine/locks/locked_file.h"
#include "metaserver/machine/locks/operations.h"

namespace cairn {

namespace {

// Of one file, held and waited for: all of them are one row, which every change writes anew.
constexpr int kMostLocks = 4096;

Status CheckLock(const v1::LockRequest& request) {
  const bool lets_go = request.type() == v1::LOCK_NONE;
  if (!v1::LockType_IsValid(request.type()) || request.first() > request.last()) {
    return Status::Error(ErrorCode::kInvalidArgument, "invalid lock of type {} on bytes {} to {}",
                         static_cast<int>(request.type()), request.first(), request.last());
  }
  if (lets_go || request.id().session() != 0) return OkStatus();
  return Status(ErrorCode::kInvalidArgument, "a lock requires a session");
}

v1::Outcome Granted(uint64_t term, uint64_t index) {
  v1::Outcome outcome;
  outcome.set_fencing_term(term);
  outcome.set_fencing_index(index);
  return outcome;
}

// flock(2) of another type first lets go of what the open file has, whatever comes of it then.
std::optional<v1::Outcome> HasAlready(const v1::LockEntry& wanted, LockEntries& held) {
  const auto own = std::find_if(held.begin(), held.end(), [&wanted](const v1::LockEntry& lock) {
    return SameOwner(lock, wanted);
  });
  if (own == held.end()) return std::nullopt;
  if (own->exclusive() == wanted.exclusive()) {
    return Granted(own->fencing_term(), own->fencing_index());
  }
  held.erase(own);
  return std::nullopt;
}

// An outcome, not an error: what a flock let go of stays let go.
v1::Outcome Refused() {
  v1::Outcome outcome;
  outcome.set_code(static_cast<uint32_t>(ErrorCode::kWouldBlock));
  outcome.set_message("the lock is held by another owner");
  return outcome;
}

Result<v1::Outcome> StandInLine(v1::LockEntry wanted, LockedFile& locks,
                                const MetadataTransaction& txn) {
  if (!wanted.flock()) {
    ASSIGN_OR_RETURN(const bool deadlock, WouldDeadlock(wanted, locks.record(), txn));
    if (deadlock) {
      return Fail(ErrorCode::kDeadlock,
                  "the lock holder is waiting for a lock that the caller holds");
    }
  }
  *locks.record().add_waiting() = std::move(wanted);
  v1::Outcome outcome;
  outcome.set_waits(true);
  return outcome;
}

// Whoever does not wait for a lock does not wait for his turn either.
Result<v1::Outcome> Ask(const v1::LockRequest& request, v1::LockEntry wanted, const LockMoment& now,
                        LockedFile& locks, const MetadataTransaction& txn) {
  v1::LockRecord& record = locks.record();
  if (wanted.flock()) {
    if (const auto has = HasAlready(wanted, *record.mutable_held())) return *has;
  }
  const int ahead = request.wait() ? record.waiting_size() : 0;
  if (CanHave(record, wanted, ahead, now.time)) {
    Grant(record, std::move(wanted), now);
    return Granted(now.term, now.index);
  }
  return request.wait() ? StandInLine(std::move(wanted), locks, txn) : Refused();
}

// An idle connection holds no lock, so restores need this mark to recognize its file.
void MarkIfDatabase(const v1::LockEntry& lock, v1::InodeRecord& file, MetadataTransaction& txn) {
  if (file.is_database() || lock.flock() || !IsSqliteLock(lock.first(), lock.last()) ||
      txn.state().cluster_version() < kInPlaceRestoreClusterVersion) {
    return;
  }
  file.set_is_database(true);
  txn.StoreDatabaseMark(file);
}

}  // namespace

Result<v1::Outcome> Lock(const v1::Command& command, MetadataTransaction& txn) {
  const v1::LockRequest& request = command.lock();
  RETURN_IF_ERROR(CheckLock(request));
  const InodeId inode(request.inode());
  ASSIGN_OR_RETURN(LockedFile locks, LockedFile::Load(inode, txn));
  v1::LockEntry entry = LockEntryOf(request, command.time());
  v1::Outcome outcome;
  if (request.type() == v1::LOCK_NONE) {
    const int before = locks.record().held_size();
    RemoveRange(*locks.record().mutable_held(), entry);
    const int after = locks.record().held_size();
    if (after > before && after > kMostLocks) {  // one became two
      return Fail(ErrorCode::kNoLocks, "inode {} has reached the limit of {} locks", inode,
                  kMostLocks);
    }
  } else {
    ASSIGN_OR_RETURN(v1::InodeRecord file, LoadInode(txn, inode));
    MarkIfDatabase(entry, file, txn);
    ASSIGN_OR_RETURN(outcome, Ask(request, std::move(entry), MomentOf(command, txn), locks, txn));
    if (locks.record().held_size() + locks.record().waiting_size() > kMostLocks) {
      return Fail(ErrorCode::kNoLocks, "inode {} has reached the limit of {} locks", inode,
                  kMostLocks);
    }
  }
  RETURN_IF_ERROR(locks.Settle(command, outcome, txn));
  return outcome;
}

}  // namespace cairn
