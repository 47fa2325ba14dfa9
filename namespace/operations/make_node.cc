#include <sys/stat.h>

#include "namespace/operations/new_entry.h"
#include "namespace/operations/operations.h"
#include "permissions/access.h"

namespace cairn {

namespace {

Status CheckType(uint32_t mode, uint64_t device, const v1::Caller& caller) {
  switch (mode & S_IFMT) {
    case S_IFREG:
    case S_IFIFO:
    case S_IFSOCK:
      return OkStatus();
    case S_IFCHR:
      if (device == 0) return OkStatus();  // an overlay's whiteout
      [[fallthrough]];
    case S_IFBLK:
      if (IsRoot(caller)) return OkStatus();
      return Status(ErrorCode::kPermission, "only root can create device nodes");
    case S_IFDIR:
      return Status(ErrorCode::kPermission, "mknod cannot create directories");
    default:
      return Status::Error(ErrorCode::kInvalidArgument, "invalid mknod mode {:o}", mode);
  }
}

}  // namespace

Result<v1::Outcome> MakeNode(const v1::Command& command, MetadataTransaction& txn) {
  const v1::MakeNodeRequest& request = command.make_node();
  const uint32_t type = (request.mode() & S_IFMT) == 0 ? S_IFREG : request.mode() & S_IFMT;
  const uint32_t mode = type | (request.mode() & 07777);
  ASSIGN_OR_RETURN(v1::InodeRecord parent,
                   LoadParentOfNew(txn, request.parent(), request.name(), request.caller()));
  RETURN_IF_ERROR(CheckType(mode, request.device(), request.caller()));
  ASSIGN_OR_RETURN(v1::InodeRecord child, NewInode(command, txn, parent, request.caller(), mode,
                                                   request.umask()));
  if (IsRegularFile(child)) RETURN_IF_ERROR(AddFileMap(command, txn, parent, child));
  if (S_ISCHR(mode) || S_ISBLK(mode)) child.mutable_attributes()->set_device(request.device());
  return StoreNewEntry(command, txn, parent, request.name(), child);
}

}  // namespace cairn
