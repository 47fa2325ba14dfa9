#include "metaserver/machine/jobs/directory_settings.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/cluster_version.h"
#include "common/printable.h"
#include "metaserver/machine/jobs/inode_copier.h"
#include "metaserver/machine/jobs/lock_files.h"
#include "metaserver/machine/quotas/quota_keeper.h"
#include "metaserver/machine/quotas/standing.h"
#include "metaserver/machine/rows/snapshot_rows.h"
#include "metaserver/machine/snapshots/past_view.h"
#include "namespace/rows/ancestor_walk.h"
#include "namespace/rows/find_inode.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"
#include "namespace/snapshot_ids.h"

namespace cairn {
namespace {

// Quotas and queues are the settings that can be copied. A frozen tree is never emptied, so it
// cannot be stranded either.
Result<std::set<InodeId>> FindAllWithSettings(const ReadView& view, const v1::TreeJobOrder& order,
                                              bool with_copyable) {
  std::set<InodeId> found;
  for (const uint64_t mounted : order.mounted_directories()) found.emplace(mounted);
  std::vector<std::string_view> prefixes{schema::kSchedulePrefix, schema::kMirrorPrefix};
  if (with_copyable) prefixes.insert(prefixes.end(), {schema::kQueuePrefix, schema::kFreezePrefix});
  for (const std::string_view prefix : prefixes) {
    ASSIGN_OR_RETURN(const auto directories, LoadKeys(view, prefix, schema::KeyInode));
    found.insert(directories.begin(), directories.end());
  }
  RETURN_IF_ERROR(VisitRawRows(view, schema::kQuotaPrefix, [&](std::string_view key, auto) {
    const QuotaId quota{schema::KeyNumber(key.substr(1))};
    if (with_copyable && quota.kind() == QuotaId::Kind::kDirectory) found.emplace(quota.id());
  }));
  const auto add_snapshot = [&](std::string_view key, const v1::SnapshotRow& snapshot) {
    if (IsShown(snapshot)) found.insert(schema::KeyInode(key));
  };
  RETURN_IF_ERROR(VisitRows<v1::SnapshotRow>(view, schema::kSnapshotPrefix, add_snapshot));
  const auto add_export = [&](std::string_view, const v1::Export& rule) {
    found.emplace(rule.inode());
  };
  RETURN_IF_ERROR(VisitRows<v1::Export>(view, schema::kExportPrefix, add_export));
  const auto add_life = [&](std::string_view, const v1::LifeRecord& life) {
    if (life.lock_index() != 0) found.emplace(life.directory());
  };
  RETURN_IF_ERROR(VisitRows<v1::LifeRecord>(view, schema::kLifePrefix, add_life));
  if (!with_copyable) return found;
  RETURN_IF_ERROR(VisitRawRows(view, schema::kLockPrefix, [&](std::string_view key, auto) {
    const InodeId file = schema::KeyInode(key);
    const v1::InodeRecord record = LoadInode(view, file).value_or(v1::InodeRecord());
    if (record.attributes().links() > 0 && IsHeldLockFile(view, file))
      found.emplace(record.parent());
  }));
  return found;
}

std::map<InodeId, std::set<InodeId>> FindPathsFrom(const ReadView& view, InodeId top,
                                                   const std::set<InodeId>& all) {
  std::map<InodeId, std::set<InodeId>> children;
  std::set<InodeId> seen;
  for (const InodeId start : all) {
    std::vector<InodeId> path;
    AncestorWalk walk(view, start);
    for (; walk.id() != top && seen.insert(walk.id()).second && walk.LoadDirectory(); walk.Up())
      path.push_back(walk.id());
    InodeId at = walk.id();
    if (at != top && !children.contains(at)) continue;
    for (; !path.empty(); path.pop_back())
      children[std::exchange(at, path.back())].insert(path.back());
    children.try_emplace(at);
  }
  return children;
}

// A new directory inherits its parent's layout.
bool HasOwnLayout(const v1::InodeRecord& directory, const v1::InodeRecord& parent) {
  return directory.layout_policy().SerializeAsString() !=
         parent.layout_policy().SerializeAsString();
}

}  // namespace

Result<std::map<InodeId, std::set<InodeId>>> FindDirectoriesWithSettings(
    const ReadView& view, InodeId top, const v1::TreeJobOrder& order) {
  ASSIGN_OR_RETURN(const auto all, FindAllWithSettings(view, order, /*with_copyable=*/true));
  return FindPathsFrom(view, top, all);
}

void FlagIfQueue(const SourceEntry& source, const v1::StateRecord& state, v1::InodeRecord& copy) {
  if (source.queue && state.cluster_version() >= kSharedHostsClusterVersion)
    copy.mutable_attributes()->set_is_queue(true);
}

void RestoreSettings(const SourceEntry& source, InodeId directory, MetadataTransaction& txn) {
  v1::Books& books = *txn.mutable_state().mutable_books();
  if (source.queue) {
    txn.Put(schema::QueueKey(directory), *source.queue);
    books.set_queue_count(books.queue_count() + 1);
  }
  if (source.quota) {
    txn.Put(schema::QuotaKey(QuotaId::OfDirectory(directory)), *source.quota);
    v1::QuotaSummary& quotas = *books.mutable_quotas();
    quotas.set_count(quotas.count() + 1);
    BeginQuotaEpoch(txn);
    quotas.set_limits_epoch(quotas.epoch());
  }
}

Status MergeSettings(SourceEntry source, InodeId id, MetadataTransaction& txn) {
  if (!source.quota && !source.queue) return OkStatus();
  ASSIGN_OR_RETURN(const v1::InodeRecord directory, LoadDirectory(txn, id));
  if (directory.attributes().uid() != source.inode.attributes().uid()) return OkStatus();
  ASSIGN_OR_RETURN(const auto quota, txn.Get(schema::QuotaKey(QuotaId::OfDirectory(id))));
  ASSIGN_OR_RETURN(const auto queue, txn.Get(schema::QueueKey(id)));
  ASSIGN_OR_RETURN(const bool is_empty, IsEmptyDirectory(txn, id));
  if (quota) source.quota.reset();
  if (queue || !is_empty) source.queue.reset();
  RestoreSettings(source, id, txn);
  return OkStatus();
}

void KeepPolicies(const ReadView& view, InodeId live_parent, const SourceEntry& source,
                  v1::InodeRecord& copy) {
  const auto entry = LoadEntry(view, live_parent, source.name);
  const auto live = LoadDirectory(view, InodeId(entry ? entry->inode() : 0));
  const auto parent = LoadDirectory(view, live_parent);
  if (!live || !parent) return;
  const bool is_same =
      LiveInodeOf(InodeId(source.inode.attributes().inode())).value == entry->inode();
  if (is_same) copy.clear_trash_seconds();
  if (live->has_trash_seconds()) copy.set_trash_seconds(live->trash_seconds());
  if (!is_same && !HasOwnLayout(*live, *parent)) return;
  copy.clear_layout_policy();
  if (live->has_layout_policy()) *copy.mutable_layout_policy() = live->layout_policy();
}

Status SucceedRestored(const ReadView& view, const v1::InodeRecord& restored,
                       v1::InodeRecord& live) {
  const auto& former = restored.former_inodes();
  if (former.empty() || former[0] == live.attributes().inode()) return OkStatus();
  for (const uint64_t inode : former) AddFormerInode(inode, live);
  if (restored.has_trash_seconds() && !live.has_trash_seconds()) {
    live.set_trash_seconds(restored.trash_seconds());
  }
  if (!restored.has_layout_policy()) return OkStatus();
  ASSIGN_OR_RETURN(const v1::InodeRecord parent, LoadDirectory(view, InodeId(live.parent())));
  if (!HasOwnLayout(live, parent)) *live.mutable_layout_policy() = restored.layout_policy();
  return OkStatus();
}

Status SucceedRemoved(const v1::InodeRecord& restored, InodeId directory, const v1::Time& now,
                      MetadataTransaction& txn) {
  const auto& former = restored.former_inodes();
  if (former.empty() || former[0] == directory.value) return OkStatus();
  ASSIGN_OR_RETURN(v1::InodeRecord live, LoadDirectory(txn, directory));
  if (live.attributes().uid() != restored.attributes().uid()) return OkStatus();
  RETURN_IF_ERROR(SucceedRestored(txn, restored, live));
  txn.StoreInode(live);
  txn.EndChange(now);
  return OkStatus();
}

Status RebindRemovedExports(MetadataTransaction& txn) {
  if (txn.state().export_count() == 0) return OkStatus();
  ASSIGN_OR_RETURN(auto rules, LoadRows<v1::Export>(txn, schema::kExportPrefix));
  for (v1::Export& rule : rules) {
    if (LoadDirectory(txn, InodeId(rule.inode()))) continue;
    const InodeId id = FindInode(txn, InodeId(), rule.path()).value_or(InodeId());
    const Result<v1::InodeRecord> directory = LoadDirectory(txn, id);
    if (!directory || std::ranges::count(directory->former_inodes(), rule.inode()) == 0) continue;
    rule.set_inode(id.value);
    txn.Put(schema::ExportKey(rule.name()), rule);
  }
  return OkStatus();
}

Status CheckNoSettingsStranded(const ReadView& view, InodeId top, const v1::TreeJobOrder& order) {
  ASSIGN_OR_RETURN(const auto all, FindAllWithSettings(view, order, /*with_copyable=*/false));
  const PastView past(view);
  const InodeId source(order.inode());
  for (const auto& [id, children] : FindPathsFrom(view, top, all)) {
    const InodeId past_id = InodeInSlot(SlotOf(source), id);
    const auto then = LoadDirectory(past, past_id);
    if (id == top || !then || !LiesInTree(past, past_id, source).value_or(false)) continue;
    ASSIGN_OR_RETURN(const v1::InodeRecord now, LoadDirectory(view, id));
    ASSIGN_OR_RETURN(const v1::InodeRecord parent, LoadDirectory(view, InodeId(now.parent())));
    ASSIGN_OR_RETURN(const auto past_parent, LoadDirectory(past, InodeId(then->parent())));
    const bool has_same_parent = then->parent() == source.value
                                     ? now.parent() == top.value
                                     : parent.name() == past_parent.name();
    if (has_same_parent && now.name() == then->name()) continue;
    return Status::Error(
        ErrorCode::kTextBusy,
        "{} was moved or renamed from {}, and the mounts, exports, schedules, snapshots "
        "or registrations in it would stay behind: move it back first",
        Printable(now.name()), Printable(then->name()));
  }
  return OkStatus();
}

}  // namespace cairn
