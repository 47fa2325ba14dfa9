#include "namespace/operations/unnamed.h"

#include <fcntl.h>

#include "namespace/open_flags.h"
#include "namespace/operations/drop_link.h"
#include "permissions/access.h"

namespace cairn {

bool MakesUnnamed(const v1::CreateRequest& request) {
  return (request.flags() & kOpenUnnamed) != 0;
}

Result<v1::InodeRecord> LoadParentOfUnnamed(const MetadataTransaction& txn,
                                            const v1::CreateRequest& request) {
  if (!request.name().empty()) {
    return Fail(ErrorCode::kInvalidArgument, "an O_TMPFILE file cannot have a name");
  }
  if (request.id().session() == 0) {
    return Fail(ErrorCode::kInvalidArgument,
                "an unnamed file requires a session that holds it open");
  }
  ASSIGN_OR_RETURN(v1::InodeRecord parent, LoadDirectory(txn, InodeId(request.parent())));
  RETURN_IF_ERROR(CheckAccess(parent.attributes(), request.caller(), kMayWrite | kMayExecute));
  return parent;
}

Result<v1::Outcome> StoreUnnamed(const v1::CreateRequest& request, v1::InodeRecord& child,
                                 MetadataTransaction& txn) {
  if ((request.flags() & O_EXCL) == 0) child.set_parent(request.parent());
  child.mutable_attributes()->set_links(0);
  txn.AddInode(child);
  v1::OrphanRecord orphan;
  orphan.add_holders(request.id().session());
  PutOrphan(InodeId(child.attributes().inode()), std::move(orphan), txn);
  v1::Outcome outcome;
  outcome.set_inode(child.attributes().inode());
  outcome.set_created(true);
  return outcome;
}

bool MayGetFirstName(const v1::InodeRecord& inode) {
  return IsRegularFile(inode) && inode.parent() != 0;
}

void GiveFirstName(v1::InodeRecord& inode, MetadataTransaction& txn) {
  inode.clear_parent();
  txn.Erase(schema::OrphanKey(InodeId(inode.attributes().inode())));
}

}  // namespace cairn
