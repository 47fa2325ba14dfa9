#include <string>
#include <vector>

#include "metaserver/operations/operations.h"
#include "namespace/delegation_bug.h"
#include "namespace/operations/delegable.h"
#include "namespace/rows/schema.h"

namespace cairn {

namespace {

// The mount has told a program that the change succeeded, so any failure is a broken promise.
Status ApplyQueuedChange(SessionId session, const v1::QueuedChange& change, v1::Outcome& outcome,
                         MetadataTransaction& txn) {
  if (change.command().empty()) return OkStatus();
  v1::Command command;
  if (!command.ParseFromString(change.command())) {
    return Status(ErrorCode::kInvalidArgument, "it does not parse");
  }
  if (command.has_lock()) {
    ASSIGN_OR_RETURN(const v1::Outcome locked, Lock(command, txn));
    return locked.code() == 0 ? OkStatus() : Status(ErrorCode::kWouldBlock, locked.message());
  }
  RETURN_IF_ERROR(RunDelegable(command, txn));
  txn.EndChange(command.time());
  if (command.has_make_directory() && !DelegationBugIs(DelegationBug::kNewDirectoryHasNoRow)) {
    txn.PutBytes(schema::DelegationKey(session, InodeId(command.new_inode())), "");
  }
  ASSIGN_OR_RETURN(const uint64_t version, VersionOf(txn, InodeId(change.inode())));
  if (version != change.version()) outcome.set_differing_inode(change.inode());
  return OkStatus();
}

}  // namespace

Status EraseDelegation(SessionId session, MetadataTransaction& txn) {
  std::vector<std::string> keys;
  const std::string prefix = schema::DelegationPrefix(session);
  RETURN_IF_ERROR(txn.Scan(prefix, prefix, [&](std::string_view key, std::string_view) {
    keys.emplace_back(key);
    return true;
  }));
  for (std::string& key : keys) txn.Erase(std::move(key));
  return OkStatus();
}

Result<v1::Outcome> CommitChanges(const v1::Command& command, MetadataTransaction& txn) {
  const v1::CommitChangesRequest& request = command.commit_changes();
  const SessionId session(request.id().session());
  if (session == SessionId()) return Fail(ErrorCode::kInvalidArgument, "changes of no session");
  v1::Outcome outcome;
  for (int i = 0; i < request.changes_size(); ++i) {
    const Status status = ApplyQueuedChange(session, request.changes(i), outcome, txn);
    if (status.ok()) continue;
    return Fail(ErrorCode::kInternal, "change {} of {}, to inode {}, failed: {}", i + 1,
                request.changes_size(), request.changes(i).inode(), status);
  }
  if (request.release()) {
    RETURN_IF_ERROR(EraseDelegation(session, txn));
  } else if (request.has_acquire()) {
    txn.PutBytes(schema::DelegationKey(session, InodeId(request.acquire().directory())), "");
    for (const uint64_t directory : command.also_delegated()) {
      txn.PutBytes(schema::DelegationKey(session, InodeId(directory)), "");
    }
  }
  if (request.reserve_inodes() > 0) {
    v1::Command reserve;
    reserve.mutable_reserve_inodes()->set_count(request.reserve_inodes());
    ASSIGN_OR_RETURN(const v1::Outcome range, ReserveInodes(reserve, txn));
    outcome.set_inode(range.first_inode());  // The reply row keeps this field for a retry.
  }
  return outcome;
}

}  // namespace cairn
