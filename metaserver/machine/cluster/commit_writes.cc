#include "metaserver/machine/cluster/operations.h"

namespace cairn {

Result<v1::Outcome> CommitWrites(const v1::Command& command, MetadataTransaction& txn) {
  v1::Command single;
  *single.mutable_time() = command.time();
  for (const v1::CommitWriteRequest& commit : command.commit_writes().commits()) {
    *single.mutable_commit_write() = commit;
    *single.mutable_commit_write()->mutable_id() = command.commit_writes().id();
    RETURN_IF_ERROR(CommitWrite(single, txn));
    txn.EndChange(command.time());
  }
  return v1::Outcome();
}

}  // namespace cairn
