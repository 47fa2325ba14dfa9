#include "namespace/operations/delegable.h"

#include "namespace/operations/operations.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {

Result<v1::Outcome> RunDelegable(const v1::Command& command, MetadataTransaction& txn) {
  switch (command.operation_case()) {
    case v1::Command::kCreate:
      return Create(command, txn);
    case v1::Command::kMakeNode:
      return MakeNode(command, txn);
    case v1::Command::kMakeDirectory:
      return MakeDirectory(command, txn);
    case v1::Command::kMakeSymlink:
      return MakeSymlink(command, txn);
    case v1::Command::kLink:
      return Link(command, txn);
    case v1::Command::kUnlink:
      return Unlink(command, txn);
    case v1::Command::kRemoveDirectory:
      return RemoveDirectory(command, txn);
    case v1::Command::kRename:
      return Rename(command, txn);
    case v1::Command::kSetAttributes:
      return SetAttributes(command, txn);
    case v1::Command::kSetXattr:
      return SetXattr(command, txn);
    case v1::Command::kOpenTruncate:
      return OpenTruncate(command, txn);
    case v1::Command::kCommitWrite:
      return CommitWrite(command, txn);
    case v1::Command::kExtend:
      return Extend(command, txn);
    case v1::Command::kEndExtend:
      return EndExtend(command, txn);
    case v1::Command::kReleaseOrphan:
      return ReleaseOrphan(command, txn);
    default:
      return Fail(ErrorCode::kNotSupported, "operation {} cannot be delegated",
                  static_cast<int>(command.operation_case()));
  }
}

Result<uint64_t> VersionOf(const ReadView& view, InodeId inode) {
  ASSIGN_OR_RETURN(const auto record, LoadRow<v1::InodeRecord>(view, schema::InodeKey(inode)));
  return record ? record->attributes().version() : 0;
}

}  // namespace cairn
