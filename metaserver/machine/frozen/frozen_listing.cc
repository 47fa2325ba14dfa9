#include "metaserver/machine/frozen/frozen_listing.h"

#include <algorithm>
#include <vector>

#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/quotas/quota_status.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/scan_rows.h"
#include "permissions/access.h"

namespace cairn {
namespace {

constexpr int kFreezesPerPage = 200;

// Returns whether the directory lies in `base`, and all from there to its parent grant `mask`.
bool IsVisibleFrom(const ReadView& view, InodeId directory, InodeId base, const v1::Caller& caller,
                   uint32_t mask) {
  if (directory == base) return true;
  for (AncestorWalk at(view, directory); const auto record = at.LoadDirectory(); at.Up()) {
    if (at.id() != directory && !CheckAccess(record->attributes(), caller, mask).ok()) break;
    if (at.id() == base) return true;
    if (at.id() == kRootInode) break;
  }
  return false;
}

}  // namespace

Result<v1::ListFrozenTreesResponse> ListFrozenTrees(const ReadView& view,
                                                    const v1::ListFrozenTreesRequest& request,
                                                    InodeId scope) {
  const InodeId inode(request.inode());
  const v1::Caller& caller = request.caller();
  ASSIGN_OR_RETURN(const v1::InodeRecord file, LoadInode(view, inode));
  ASSIGN_OR_RETURN(const std::vector<InodeId> containing, FindFrozenTops(view, file));
  v1::ListFrozenTreesResponse response;
  if (containing.empty() && request.only_containing()) return response;
  int seen = 0;
  const auto add = [&](std::string_view key, const v1::FreezeRecord& freeze) {
    const InodeId top = schema::KeyInode(key);
    if (seen++ == kFreezesPerPage) {
      response.set_next(top.value);
      return false;
    }
    const bool is_below = !request.only_containing() &&
                          IsVisibleFrom(view, top, inode, caller, kMayRead | kMayExecute);
    if (!is_below && std::ranges::count(containing, top) == 0) return true;
    v1::QuotaSubject place;
    place.set_id(top.value);
    if (is_below || IsVisibleFrom(view, top, scope, caller, kMayExecute))
      AddSubjectPath(view, place);
    v1::ListFrozenTreesResponse::Tree& tree = *response.add_trees();
    tree.set_inode(top.value);
    tree.set_path(place.path());
    tree.set_uid(freeze.uid());
    tree.set_notice_seconds(freeze.notice_seconds());
    tree.set_is_thawing(freeze.thaw_id() != 0);
    return true;
  };
  RETURN_IF_ERROR(ScanRows<v1::FreezeRecord>(view, schema::kFreezePrefix,
                                             schema::FreezeKey(InodeId(request.first())), add));
  return response;
}

}  // namespace cairn
