#include "namespace/operations/new_entry.h"
#include "namespace/operations/operations.h"
#include "namespace/times.h"
#include "permissions/access.h"

namespace cairn {

Result<v1::Outcome> RemoveDirectory(const v1::Command& command, MetadataTransaction& txn) {
  const v1::RemoveDirectoryRequest& request = command.remove_directory();
  const InodeId parent_id(request.parent());
  ASSIGN_OR_RETURN(v1::InodeRecord parent,
                   LoadParent(txn, request.parent(), request.name(), request.caller()));
  ASSIGN_OR_RETURN(const v1::DentryRecord entry, LoadEntry(txn, parent_id, request.name()));
  ASSIGN_OR_RETURN(const v1::InodeRecord victim, LoadInode(txn, InodeId(entry.inode())));
  RETURN_IF_ERROR(CheckAccess(parent.attributes(), request.caller(), kMayWrite));
  RETURN_IF_ERROR(CheckSticky(parent.attributes(), victim.attributes(), request.caller()));
  if (!IsDirectory(victim)) return Fail(ErrorCode::kNotDirectory, "inode {}", entry.inode());
  ASSIGN_OR_RETURN(const bool empty, IsEmptyDirectory(txn, InodeId(entry.inode())));
  if (!empty || victim.attributes().snapshots() > 0) {
    return Fail(ErrorCode::kNotEmpty, "directory {}", entry.inode());
  }

  txn.RemoveEntry(parent_id, request.name(), InodeId(entry.inode()));
  txn.NoteRemoval(request.caller(), parent);
  txn.RemoveInode(victim);
  parent.mutable_attributes()->set_links(parent.attributes().links() - 1);  // the victim's ".."
  MarkModified(parent, command.time());
  txn.StoreInode(parent);
  v1::Outcome outcome;
  outcome.set_inode(entry.inode());
  return outcome;
}

}  // namespace cairn
