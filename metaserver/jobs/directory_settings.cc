#include "metaserver/jobs/directory_settings.h"

#include <algorithm>
#include <vector>

#include "metaserver/quotas/quota_keeper.h"
#include "metaserver/quotas/standing.h"
#include "metaserver/snapshots/snapshot_rows.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/scan_rows.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

Result<std::set<InodeId>> FindAllWithSettings(const ReadView& view) {
  std::set<InodeId> found;
  for (const std::string_view prefix : {kSchedulePrefix, kSnapshotPrefix, schema::kQueuePrefix}) {
    RETURN_IF_ERROR(view.Scan(prefix, prefix, [&](std::string_view key, auto) {
      found.emplace(schema::KeyNumber(key.substr(1)));
      return true;
    }));
  }
  RETURN_IF_ERROR(
      view.Scan(schema::kQuotaPrefix, schema::kQuotaPrefix, [&](std::string_view key, auto) {
        const QuotaId quota{schema::KeyNumber(key.substr(1))};
        if (quota.kind() == QuotaId::Kind::kDirectory) found.emplace(quota.id());
        return true;
      }));
  const auto add_export = [&](std::string_view, const v1::Export& rule) {
    found.emplace(rule.inode());
    return true;
  };
  RETURN_IF_ERROR(
      ScanRows<v1::Export>(view, schema::kExportPrefix, schema::kExportPrefix, add_export));
  const auto add_life = [&](std::string_view, const v1::LifeRecord& life) {
    if (life.lock_index() != 0) found.emplace(life.directory());
    return true;
  };
  RETURN_IF_ERROR(
      ScanRows<v1::LifeRecord>(view, schema::kLifePrefix, schema::kLifePrefix, add_life));
  return found;
}

}  // namespace

Result<std::map<InodeId, std::set<InodeId>>> FindDirectoriesWithSettings(const ReadView& view,
                                                                         InodeId top) {
  ASSIGN_OR_RETURN(const std::set<InodeId> all, FindAllWithSettings(view));
  std::map<InodeId, std::set<InodeId>> children;
  std::set<InodeId> seen;
  for (InodeId at : all) {
    std::vector<InodeId> path;
    while (at != top && at != kRootInode && seen.insert(at).second) {
      path.push_back(at);
      at = InodeId(LoadDirectory(view, at).value_or(v1::InodeRecord()).parent());
    }
    if (at != top && !children.contains(at)) continue;
    for (; !path.empty(); path.pop_back())
      children[std::exchange(at, path.back())].insert(path.back());
    children.try_emplace(at);
  }
  return children;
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

}  // namespace cairn
