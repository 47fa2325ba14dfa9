#include "namespace/operations/delegable.h"

#include "namespace/operations/operations.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"

namespace cairn {

Result<v1::Outcome> RunDelegable(const v1::Command& command, MetadataTransaction& txn) {
  Operation::Run run = nullptr;
  VisitMountOperation(command, [&](const Operation& row, const auto&) { run = row.run; });
  if (run != nullptr) return run(command, txn);
  return Fail(ErrorCode::kNotSupported, "operation {} cannot be delegated",
              static_cast<int>(command.operation_case()));
}

Result<uint64_t> VersionOf(const ReadView& view, InodeId inode) {
  ASSIGN_OR_RETURN(const auto record, LoadRow<v1::InodeRecord>(view, schema::InodeKey(inode)));
  return record ? record->attributes().version() : 0;
}

}  // namespace cairn
