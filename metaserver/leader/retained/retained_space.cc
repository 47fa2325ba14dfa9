#include "metaserver/leader/retained/retained_space.h"

#include "cairn/v1/admin.pb.h"
#include "common/cluster_version.h"
#include "metaserver/leader/retained/group_retirement.h"
#include "metaserver/leader/retained/snapshot_space.h"
#include "metaserver/leader/retained/trash_census.h"
#include "metaserver/leader/trash/full_disks.h"
#include "namespace/rows/rows.h"

namespace cairn {

void RetainedSpace::Register(Dispatcher& dispatcher, const ServerRegistry& registry) {
  using RemovePoolCall = Call<v1::RemovePoolRequest, v1::RemovePoolResponse>;
  const auto remove = [this, &registry](const RemovePoolCall& call) {
    const Status removed = RemovePool(parts_, registry, PoolId(call.request().pool()),
                                      [this] { return group_scan_.IsWanted(); });
    removed.ok() ? call.Reply({}) : call.Fail(removed);
  };
  dispatcher.Handle<v1::RemovePoolRequest, v1::RemovePoolResponse>(
      v1::ADMIN_REMOVE_POOL, [this, remove](const RemovePoolCall& call) {
        pool_removals_.Submit([remove, call] { remove(call); });
      });
}

void RetainedSpace::Start() {
  group_scan_.Start("lost-groups", [this] {
    return RetireUnusedLostGroups(parts_, [this] { return group_scan_.IsWanted(); });
  });
  prune_scan_.Start("layer-pruner", [this] { return pruner_.RunPass(is_disk_full_); });
  snapshot_scan_.Start("snapshot-space", [this]() -> Status {
    ASSIGN_OR_RETURN(HeldSpace::Bytes bytes, MeasureSnapshotSpace(parts_, snapshot_scan_));
    held_.Set(std::move(bytes));
    return OkStatus();
  });
  trash_scan_.Start("trash-census", [this]() -> Status {
    ASSIGN_OR_RETURN(TrashTally tally, CountTrash(parts_, trash_scan_));
    trash_shares_.Set(std::move(tally));
    return OkStatus();
  });
}

void RetainedSpace::Stop() {
  for (PacedScan* scan : {&prune_scan_, &snapshot_scan_, &trash_scan_, &group_scan_}) scan->Stop();
  pool_removals_.Stop();
}

void RetainedSpace::Tick(const ServerRegistry& registry) {
  if (!parts_.state.Serves()) return held_.Set(std::nullopt);
  const Result<v1::StateRecord> state = LoadState(*parts_.state.View());
  if (!state || state->has_restore() || state->cluster_version() < kRetainedSpaceClusterVersion) {
    return;
  }
  const auto map = parts_.maps.Get();
  if (map && (*map)->version != map_version_) {
    map_version_ = (*map)->version;
    has_lost_groups_ = HasLostGroups(**map);
  }
  if (has_lost_groups_) group_scan_.Tick(*state);
  if (state->books().era() == 0) return;  // No block has ever been shared.
  is_disk_full_ = map && FindShortage(**map, registry).urgent_bytes > 0;
  prune_scan_.Tick(*state);
  if (is_disk_full_) prune_scan_.Hurry();
  state->books().snapshot_count() > 0 ? snapshot_scan_.Tick(*state) : held_.Set(std::nullopt);
  if (state->books().trash().large().rows() > 0) trash_scan_.Tick(*state);
}

}  // namespace cairn
