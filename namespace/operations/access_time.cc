#include "namespace/operations/access_time.h"

#include "namespace/times.h"

namespace cairn {

bool TellsOnlyOfReading(const v1::CommitWriteRequest& request) {
  const bool wrote = request.end() > 0 || !request.runs().empty() || !request.present().empty() ||
                     request.has_modify_time() || request.has_inline_data() ||
                     request.has_lost_writes();
  return request.has_access_time() && !wrote && !request.clear_set_id() && !request.last();
}

Result<v1::Outcome> NoteReading(const v1::CommitWriteRequest& request, MetadataTransaction& txn) {
  RETURN_IF_ERROR(CheckTime(request.access_time()));
  ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(txn, InodeId(request.inode())));
  if (TakeAccessTime(request, *inode.mutable_attributes())) txn.StoreAccessTime(inode);
  v1::Outcome outcome;
  outcome.set_inode(request.inode());
  return outcome;
}

Result<v1::Outcome> CommitAccessTimes(const v1::CommitAccessTimesRequest& request,
                                      MetadataTransaction& txn) {
  for (const v1::CommitAccessTimesRequest::Access& access : request.accesses()) {
    RETURN_IF_ERROR(CheckTime(access.time()));
    Result<v1::InodeRecord> inode = LoadInode(txn, InodeId(access.inode()));
    if (!inode && inode.error().code() == ErrorCode::kStaleHandle) continue;
    RETURN_IF_ERROR(inode);
    if (!IsLater(access.time(), inode->attributes().access_time())) continue;
    *inode->mutable_attributes()->mutable_access_time() = access.time();
    txn.StoreAccessTime(*inode);
  }
  return v1::Outcome();
}

bool TakeAccessTime(const v1::CommitWriteRequest& request, v1::Attributes& attributes) {
  if (!request.has_access_time() || !IsLater(request.access_time(), attributes.access_time())) {
    return false;
  }
  *attributes.mutable_access_time() = request.access_time();
  return true;
}

}  // namespace cairn
