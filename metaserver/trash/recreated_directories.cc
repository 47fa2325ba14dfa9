#include "metaserver/trash/recreated_directories.h"

#include <sys/stat.h>

#include "common/printable.h"
#include "metaserver/trash/trash_rows.h"
#include "namespace/rows/rows.h"

namespace cairn {
namespace {

constexpr uint32_t kRightsOfOthers = S_IRGRP | S_IXGRP | S_IROTH | S_IXOTH;

bool AdmitsMoreUsers(const v1::Attributes& now, const v1::Attributes& before, uint32_t caller) {
  if ((~before.mode() & kRightsOfOthers) == 0 && before.access_acl().empty()) return false;
  if (now.uid() != before.uid() && now.uid() != 0 && now.uid() != caller) return true;
  const uint32_t rights = now.mode() & kRightsOfOthers;
  return rights != 0 && ((rights & ~before.mode()) != 0 || now.gid() != before.gid() ||
                         now.access_acl() != before.access_acl());
}

}  // namespace

Status CheckIsGuardedAsBefore(const ReadView& view, InodeId removed, InodeId live,
                              uint32_t caller) {
  while (const std::optional<v1::TrashedInode> before = FindTrashedInode(view, removed)) {
    ASSIGN_OR_RETURN(const v1::InodeRecord now, LoadDirectory(view, live));
    const v1::Attributes& was = before->inode().attributes();
    if (AdmitsMoreUsers(now.attributes(), was, caller)) {
      return Status::Error(
          ErrorCode::kPermission,
          "the new directory {} admits more users than the removed one (owner {}, mode "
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
