#include <optional>

#include "common/cluster_version.h"
#include "metaserver/machine/cluster/operations.h"
#include "metaserver/machine/locks/operations.h"
#include "namespace/delegation_bug.h"
#include "namespace/operations/delegable.h"
#include "namespace/operations/new_entry.h"
#include "namespace/rows/schema.h"

namespace cairn {

namespace {

// A mount has at most six ranges while its queue is full.
constexpr int kMostInodeRanges = 16;

// Returns the row of the session if it is confined, so that its new ids have to be checked.
Result<std::optional<v1::SessionRecord>> LoadConfined(SessionId session,
                                                      const MetadataTransaction& txn) {
  if (txn.state().cluster_version() < kWideDelegationsClusterVersion) return std::nullopt;
  ASSIGN_OR_RETURN(auto row, LoadRow<v1::SessionRecord>(txn, schema::SessionKey(session)));
  if (row && !row->has_user() && row->export_serial() == 0) row.reset();
  return row;
}

// Any other id could be that of a file whose row or chunks exist.
Status TakeInodeId(uint64_t id, v1::SessionRecord& session) {
  auto& ranges = *session.mutable_inode_ranges();
  while (!ranges.empty() && ranges[0].end() <= id) ranges.DeleteSubrange(0, 1);
  if (ranges.empty() || id < ranges[0].next()) {
    return Status::Error(ErrorCode::kPermission, "inode id {} is not reserved for this session",
                         id);
  }
  ranges[0].set_next(id + 1);
  return OkStatus();
}

// Returns the first of the ids, or 0 if the session gets none.
Result<uint64_t> ReserveForSession(uint32_t count, std::optional<v1::SessionRecord>& confined,
                                   MetadataTransaction& txn) {
  if (count == 0 || (confined && confined->inode_ranges_size() >= kMostInodeRanges)) return 0;
  v1::Command reserve;
  reserve.mutable_reserve_inodes()->set_count(count);
  ASSIGN_OR_RETURN(const v1::Outcome reserved, ReserveInodes(reserve, txn));
  if (confined) {
    v1::InodeRange& range = *confined->add_inode_ranges();
    range.set_next(reserved.first_inode());
    range.set_end(reserved.first_inode() + count);
  }
  return reserved.first_inode();
}

// The mount has told a program that the change succeeded, so any failure is a broken promise.
Status ApplyQueuedChange(SessionId session, const v1::QueuedChange& change, v1::Outcome& outcome,
                         std::optional<v1::SessionRecord>& confined, MetadataTransaction& txn) {
  if (change.command().empty()) return OkStatus();
  v1::Command command;
  if (!command.ParseFromString(change.command())) {
    return Status(ErrorCode::kInvalidArgument, "cannot parse the change");
  }
  if (command.has_lock()) {
    ASSIGN_OR_RETURN(const v1::Outcome locked, Lock(command, txn));
    return locked.code() == 0 ? OkStatus() : Status(ErrorCode::kWouldBlock, locked.message());
  }
  if (confined && MakesInode(command)) RETURN_IF_ERROR(TakeInodeId(command.new_inode(), *confined));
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

Result<v1::Outcome> CommitChanges(const v1::Command& command, MetadataTransaction& txn) {
  const v1::CommitChangesRequest& request = command.commit_changes();
  const SessionId session(request.id().session());
  if (session == SessionId()) {
    return Fail(ErrorCode::kInvalidArgument, "committing changes requires a session");
  }
  ASSIGN_OR_RETURN(std::optional<v1::SessionRecord> confined, LoadConfined(session, txn));
  v1::Outcome outcome;
  for (int i = 0; i < request.changes_size(); ++i) {
    const Status status = ApplyQueuedChange(session, request.changes(i), outcome, confined, txn);
    if (status.ok()) continue;
    return Fail(ErrorCode::kInternal, "change {} of {}, to inode {}, failed: {}", i + 1,
                request.changes_size(), request.changes(i).inode(), status);
  }
  if (request.release()) {
    RETURN_IF_ERROR(txn.EraseAll(schema::DelegationPrefix(session)));
  } else if (request.has_acquire()) {
    txn.PutBytes(schema::DelegationKey(session, InodeId(request.acquire().directory())), "");
    for (const uint64_t directory : command.also_delegated()) {
      txn.PutBytes(schema::DelegationKey(session, InodeId(directory)), "");
    }
  }
  ASSIGN_OR_RETURN(const uint64_t first,
                   ReserveForSession(request.reserve_inodes(), confined, txn));
  outcome.set_inode(first);  // The reply row keeps this field for a retry.
  if (confined) txn.Put(schema::SessionKey(session), *confined);
  return outcome;
}

}  // namespace cairn
