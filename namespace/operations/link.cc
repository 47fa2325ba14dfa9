#include "namespace/operations/new_entry.h"
#include "namespace/operations/operations.h"
#include "namespace/operations/parents.h"
#include "namespace/operations/unnamed.h"
#include "namespace/times.h"
#include "permissions/access.h"

namespace cairn {

Result<v1::Outcome> Link(const v1::Command& command, MetadataTransaction& txn) {
  const v1::LinkRequest& request = command.link();
  ASSIGN_OR_RETURN(v1::InodeRecord inode, LoadInode(txn, InodeId(request.inode())));
  v1::Attributes& attributes = *inode.mutable_attributes();
  if (IsDirectory(inode)) {
    return Fail(ErrorCode::kPermission, "cannot create a hard link to a directory");
  }
  if (attributes.links() == 0 && !MayGetFirstName(inode)) {
    return Fail(ErrorCode::kNotFound, "inode {}", request.inode());
  }
  RETURN_IF_ERROR(CheckLinkSource(attributes, request.caller()));
  if (attributes.links() >= kMaxLinks) {
    return Fail(ErrorCode::kTooManyLinks, "inode {}", request.inode());
  }
  ASSIGN_OR_RETURN(v1::InodeRecord parent, LoadParentOfNew(txn, request.new_parent(),
                                                           request.new_name(), request.caller()));
  if (attributes.links() == 0) GiveFirstName(inode, txn);
  txn.AddEntry(InodeId(request.new_parent()), request.new_name(), InodeId(request.inode()),
               attributes.mode());
  AddParent(InodeId(request.new_parent()), inode);
  attributes.set_links(attributes.links() + 1);
  HoldOnlyName(txn.state(), InodeId(request.new_parent()), request.new_name(), inode);
  MarkChanged(inode, command.time());
  txn.StoreInode(inode);
  MarkModified(parent, command.time());
  txn.StoreInode(parent);
  v1::Outcome outcome;
  outcome.set_inode(request.inode());
  return outcome;
}

}  // namespace cairn
