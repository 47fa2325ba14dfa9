#include "metaserver/machine/jobs/surviving_links.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "metaserver/machine/frozen/frozen_trees.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/machine/quotas/standing.h"
#include "metaserver/machine/rows/name_rows.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "namespace/limits.h"
#include "namespace/operations/new_entry.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"
#include "permissions/access.h"

namespace cairn {
namespace {

// The first write after a snapshot raises the generation.
bool IsSameFile(const v1::InodeRecord& past, const v1::InodeRecord& live) {
  const auto state_of = [](const v1::InodeRecord& inode) {
    const v1::Attributes& a = inode.attributes();
    return std::tuple(a.mode(), a.uid(), a.gid(), a.access_acl(), a.xattrs(), a.size(),
                      a.modify_time().SerializeAsString(), inode.file().generation(),
                      inode.file().runs().empty(), inode.file().inline_data());
  };
  return state_of(past) == state_of(live) &&
         (past.attributes().xattrs() == 0 ||
          past.attributes().version() == live.attributes().version());
}

bool HadParent(const v1::InodeRecord& past, InodeId directory) {
  const auto is_it = [directory](uint64_t id) { return LiveInodeOf(InodeId(id)) == directory; };
  return is_it(past.parent()) || std::ranges::any_of(past.other_parents(), is_it);
}

bool IsInExportOf(const v1::TreeJobOrder& order, InodeId file, const ReadView& view) {
  if (order.export_serial() == 0) return true;
  InodeId top;
  const auto find = [&](std::string_view, const v1::Export& rule) {
    if (rule.serial() == order.export_serial()) top = InodeId(rule.inode());
    return top == InodeId();
  };
  return ScanRows<v1::Export>(view, schema::kExportPrefix, find).ok() &&
         LiesInTree(view, file, top).value_or(false);
}

QuotaId NearestQuota(const ReadView& view, InodeId directory) {
  const auto quotas = FindQuotasAbove(view, directory);
  return quotas && !quotas->empty() ? quotas->front().quota : QuotaId();
}

}  // namespace

InodeId FindSurvivor(const ReadView& view, const v1::InodeRecord& past,
                     const v1::TreeJobOrder& order) {
  if (!IsRegularFile(past) || past.attributes().links() < 2) return {};
  const InodeId id = LiveInodeOf(InodeId(past.attributes().inode()));
  const Result<v1::InodeRecord> live = LoadInode(view, id);
  if (!live || !IsSameFile(past, *live) || HasWriter(view, id).value_or(true)) return {};
  InodeId target(order.directory());
  if (!order.name().empty()) {
    target = InodeId(LoadEntry(view, target, order.name()).value_or(v1::DentryRecord()).inode());
  }
  if (target == id) return {};  // It is about to be moved aside.
  // The name must have been outside in the snapshot too, or it belongs to a copy of the target.
  const InodeId source(order.inode());
  const auto is_outside = [&](InodeId parent) {
    return LiesInTree(view, parent, kRootInode).value_or(false) &&
           !LiesInTree(view, parent, target).value_or(true) &&
           !LiesInTree(view, InodeInSlot(SlotOf(source), parent), source).value_or(true) &&
           HadParent(past, parent);
  };
  const auto parents = FindAllParents(view, *live).value_or(std::vector<InodeId>());
  return std::ranges::any_of(parents, is_outside) ? id : InodeId();
}

bool MayRelink(const SourceEntry& entry, const v1::TreeJobOrder& order,
               const MetadataTransaction& txn) {
  if (!order.relinks() || entry.survivor == InodeId()) return false;
  const Result<v1::InodeRecord> file = LoadInode(txn, entry.survivor);
  // Whoever may restore two names of a file may have them linked, in however many jobs.
  const bool is_restored =
      order.has_trash() && entry.survivor.value != entry.inode.attributes().inode();
  return file && file->attributes().links() > 0 && file->attributes().links() < kMaxLinks &&
         (is_restored || IsOwner(file->attributes(), order.caller())) &&
         CheckNotFrozen(txn, *file).ok() && IsInExportOf(order, entry.survivor, txn) &&
         NearestQuota(txn, InodeId(file->parent())) ==
             NearestQuota(txn, InodeId(order.directory()));
}

}  // namespace cairn
