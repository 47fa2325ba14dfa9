#include "namespace/operations/delegable.h"

#include "common/cluster_version.h"
#include "namespace/operations/operations.h"
#include "namespace/rows/rows.h"

namespace cairn {

Result<v1::Outcome> RunDelegable(const v1::Command& command, MetadataTransaction& txn) {
  Operation operation{};
  if (!VisitMountOperation(command, [&](const Operation& row, const auto&) { operation = row; })) {
    return Fail(ErrorCode::kNotSupported, "operation {} cannot be delegated",
                static_cast<int>(command.operation_case()));
  }
  // With this error a mount leaves the command to the leader, which says why it refuses it.
  if (operation.version > ClusterVersionFrom(txn.state().cluster_version())) {
    return Fail(ErrorCode::kInternal, "the operation needs cluster version {}", operation.version);
  }
  return operation.run(command, txn);
}

Result<uint64_t> VersionOf(const ReadView& view, InodeId inode) {
  ASSIGN_OR_RETURN(const auto record, FindInodeRow(view, inode));
  return record ? record->attributes().version() : 0;
}

}  // namespace cairn
