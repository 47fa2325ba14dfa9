#include "metaserver/machine/trash/recreated_directories.h"

#include <sys/stat.h>

#include "common/printable.h"
#include "metaserver/machine/rows/trash_rows.h"
#include "namespace/rows/rows.h"
#include "permissions/wider_access.h"

namespace cairn {

Status CheckIsGuardedAsBefore(const ReadView& view, InodeId removed, InodeId live,
                              uint32_t caller) {
  while (const std::optional<v1::TrashedInode> before = FindTrashedInode(view, removed)) {
    ASSIGN_OR_RETURN(const v1::InodeRecord now, LoadDirectory(view, live));
    const v1::Attributes& was = before->inode().attributes();
    if (AdmitsMoreUsers(now.attributes(), was, caller)) {
      return Status::Error(
          ErrorCode::kPermission,
          "the new directory {} is accessible to more users than the removed one (owner {}, mode "
          "{:o}, group {}): change its permissions, or use --to PATH",
          Printable(now.name()), was.uid(), was.mode() & ALLPERMS, was.gid());
    }
    if ((now.attributes().mode() & kRightsOfOthers) == 0 || live == kRootInode) break;
    removed = InodeId(before->inode().parent());
    live = InodeId(now.parent());
  }
  return OkStatus();
}

}  // namespace cairn
