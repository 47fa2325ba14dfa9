// Finds the files of a job that cannot be read, because a placement group was given up. Pure.
#pragma once

#include <algorithm>
#include <map>

#include "common/cluster_version.h"
#include "metaserver/machine/layers/file_layers.h"
#include "metaserver/placement/file_groups.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "namespace/rows/transaction.h"

namespace cairn {

// It lives for one command, and reads each pool and group once.
class LostDataCheck {
 public:
  explicit LostDataCheck(const MetadataTransaction& txn) : txn_(txn) {}

  bool HasLostData(const v1::InodeRecord& inode) {
    const v1::FileMap& file = inode.file();
    if (file.runs().empty() || txn_.state().cluster_version() < kInPlaceRestoreClusterVersion)
      return false;
    const auto spans = ListLayerSpans(txn_, InodeId(inode.attributes().inode()), file);
    return spans && std::ranges::any_of(*spans, [this](const LayerSpan& span) {
             const auto [pool, is_new] = pools_.try_emplace(PoolId(span.layout.pool()));
             if (is_new) pool->second = LoadOrEmpty<v1::Pool>(schema::PoolKey(pool->first));
             return FindGroupOfChunks(&pool->second, span.layout, span.runs,
                                      [this](PgId id) { return IsLost(id); })
                 .has_value();
           });
  }

 private:
  template <typename Row>
  Row LoadOrEmpty(const std::string& key) const {
    return LoadRow<Row>(txn_, key).value_or(std::nullopt).value_or(Row());
  }

  bool IsLost(PgId id) {
    const auto [group, is_new] = is_lost_.try_emplace(id);
    if (is_new) group->second = LoadOrEmpty<v1::PlacementGroup>(schema::GroupKey(id)).lost();
    return group->second;
  }

  const MetadataTransaction& txn_;
  std::map<PoolId, v1::Pool> pools_;
  std::map<PgId, bool> is_lost_;
};

}  // namespace cairn
