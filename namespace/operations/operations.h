// Every change of names, attributes and file sizes, one function and one file each. They are
// pure: only the command and the rows decide, never a clock, randomness or I/O (rule M7). A failed
// operation may leave changes in the transaction, and its caller rolls them back.
#pragma once

#include "cairn/v1/command.pb.h"
#include "common/status.h"
#include "namespace/operations/operation.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// The namespace. Outcome.inode is the inode made or changed; for those that take a name away, the
// one that lost it.
Result<v1::Outcome> SetAttributes(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> SetXattr(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Create(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> MakeNode(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> MakeDirectory(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> MakeSymlink(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Link(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Unlink(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> RemoveDirectory(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Rename(const v1::Command& command, MetadataTransaction& txn);

// Bytes of files.
Result<v1::Outcome> CommitWrite(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> Extend(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> EndExtend(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> OpenTruncate(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> ReleaseOrphan(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> RemoveOrphan(const v1::Command& command, MetadataTransaction& txn);
Result<v1::Outcome> FinishTrim(const v1::Command& command, MetadataTransaction& txn);

inline bool ChangesOwner(const v1::SetAttributesRequest& request) {
  return request.has_uid() || request.has_gid();
}

// The part of the command table that mounts link too, because they run these operations under a
// delegation (decision 0019). metaserver/machine/apply/command_table.cc has the other rows.
// Calls `visit` with the command's row and its request, or returns false if the row is not here.
template <typename Visit>
bool VisitMountOperation(const v1::Command& c, const Visit& visit) {
  using enum RoomNeeded;
  using enum QuotaRule;
  using enum FreezeRule;
  using C = v1::Command;
  const auto row = [&](Operation::Run run, uint32_t version, RoomNeeded room, QuotaRule quota,
                       FreezeRule freeze, const auto& request) {
    visit(Operation{run, version, room, quota, freeze}, request);
    return true;
  };
  // clang-format off
  switch (c.operation_case()) {
    case C::kCreate:          return row(Create, 1, kAddsRows, kQuota, kFreeze, c.create());
    case C::kMakeNode:        return row(MakeNode, 1, kAddsRows, kQuota, kFreeze, c.make_node());
    case C::kMakeDirectory:   return row(MakeDirectory, 1, kAddsRows, kQuota, kFreeze,
                                         c.make_directory());
    case C::kMakeSymlink:     return row(MakeSymlink, 1, kAddsRows, kQuota, kFreeze,
                                         c.make_symlink());
    case C::kLink:            return row(Link, 1, kAddsRows, kQuota, kFreeze, c.link());
    case C::kSetXattr:        return row(SetXattr, 1, c.set_xattr().remove() ? kNone : kAddsRows,
                                         kNoQuota, kFreeze, c.set_xattr());
    // A small file's contents count as a change, because the truncation before them does.
    case C::kCommitWrite:     return row(CommitWrite, 1, kChangesRows, kNoQuota, kFreeze,
                                         c.commit_write());
    case C::kSetAttributes:   return row(SetAttributes, 1, kChangesRows,
                                         ChangesOwner(c.set_attributes()) ? kQuota : kNoQuota,
                                         kFreeze, c.set_attributes());
    case C::kRename:          return row(Rename, 1, kChangesRows, kQuota, kFreeze, c.rename());
    case C::kExtend:          return row(Extend, 1, kChangesRows, kNoQuota, kFreeze, c.extend());
    case C::kOpenTruncate:    return row(OpenTruncate, 1, kChangesRows, kNoQuota, kFreeze,
                                         c.open_truncate().request());
    case C::kUnlink:          return row(Unlink, 1, kNone, kNoQuota, kFreeze, c.unlink());
    case C::kRemoveDirectory: return row(RemoveDirectory, 1, kNone, kNoQuota, kFreeze,
                                         c.remove_directory());
    case C::kEndExtend:       return row(EndExtend, 1, kNone, kNoQuota, kNoFreeze, c.end_extend());
    case C::kReleaseOrphan:   return row(ReleaseOrphan, 1, kNone, kNoQuota, kNoFreeze,
                                         c.release_orphan());
    default:                  return false;
  }
  // clang-format on
}

}  // namespace cairn
