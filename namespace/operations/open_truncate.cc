#include <fcntl.h>

#include <algorithm>

#include "namespace/operations/file_cuts.h"
#include "namespace/operations/operations.h"
#include "permissions/access.h"

namespace cairn {

Result<v1::Outcome> OpenTruncate(const v1::Command& command, MetadataTransaction& txn) {
  const v1::OpenRequest& request = command.open_truncate().request();
  ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadRegularFile(txn, InodeId(request.inode())));
  if (inode.attributes().links() == 0) {
    // It lost its name while this was on its way; only those who had it open then keep it (C11).
    ASSIGN_OR_RETURN(const auto orphan,
                     LoadRow<v1::OrphanRecord>(txn, schema::OrphanKey(InodeId(request.inode()))));
    const bool holds = orphan && std::ranges::count(orphan->holders(), request.id().session()) > 0;
    if (!holds) return Fail(ErrorCode::kStaleHandle, "inode {} was removed", request.inode());
  }
  RETURN_IF_ERROR(CheckOpen(inode, request.caller(), request.flags() | O_TRUNC));
  RETURN_IF_ERROR(TruncateFile(command, request.caller(), 0, inode, txn));
  txn.StoreInode(inode);
  txn.NoteEvent(v1::CHANGE_MODIFIED, inode);
  txn.NoteUse(FileUse::Kind::kOpened, SessionId(request.id().session()), InodeId(request.inode()));
  v1::Outcome outcome;
  outcome.set_inode(request.inode());
  return outcome;
}

}  // namespace cairn
