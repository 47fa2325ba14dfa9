#include "namespace/operations/extenders.h"
#include "namespace/operations/file_cuts.h"
#include "namespace/operations/inline_data.h"
#include "namespace/operations/operations.h"

namespace cairn {

namespace {

// Whoever extends a file that is inline is about to write its contents into chunks, where nothing
// of others may be, or come (rule L6).
Result<bool> CutStrays(SessionId session, v1::InodeRecord& inode, MetadataTransaction& txn) {
  if (!IsInline(inode)) return false;
  ASSIGN_OR_RETURN(const bool strays,
                   MayHaveStrays(InodeId(inode.attributes().inode()), session, txn));
  if (strays) RETURN_IF_ERROR(CutAtSize(inode, txn));
  return strays;
}

}  // namespace

Result<v1::Outcome> Extend(const v1::Command& command, MetadataTransaction& txn) {
  const v1::ExtendRequest& request = command.extend();
  const InodeId id(request.inode());
  if (request.id().session() == 0) {
    return Fail(ErrorCode::kInvalidArgument, "extending inode {} requires a session", id);
  }
  ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadRegularFile(txn, id));
  RETURN_IF_ERROR(CheckNotLeaving(txn, inode));
  if (request.chunks().count() > 0) RETURN_IF_ERROR(CheckRun(request.chunks()));
  if (request.chunks().count() > kMaxExtendChunks) {
    return Fail(ErrorCode::kTooLarge, "too many chunks ({}) announced for inode {}",
                request.chunks().count(), id);
  }
  ASSIGN_OR_RETURN(bool cut, CutForTheGone(inode, txn));
  if (!cut) {
    ASSIGN_OR_RETURN(cut, CutStrays(SessionId(request.id().session()), inode, txn));
  }
  if (cut) txn.StoreInode(inode);
  RETURN_IF_ERROR(
      AddExtender(id, SessionId(request.id().session()), request.chunks(), txn, request.shared()));
  v1::Outcome outcome;
  outcome.set_inode(id.value);
  return outcome;
}

}  // namespace cairn
