#include "metaserver/leader/retained/retained_space.h"

#include "cairn/v1/admin.pb.h"
#include "common/cluster_version.h"
#include "metaserver/leader/retained/group_retirement.h"
#include "metaserver/leader/retained/snapshot_space.h"
#include "metaserver/leader/retained/trash_census.h"
#include "metaserver/leader/trash/full_disks.h"
#include "namespace/rows/rows.h"

namespace cairn {

RetainedSpace::RetainedSpace(ScanParts parts, Eras& eras, HeldSpace& held,
                             const ServerRegistry& registry, TaskScheduler& tasks)
    : parts_(std::move(parts)),
      held_(held),
      prune_scan_(parts_.state, tasks, "layer-pruner",
                  [this] { return pruner_.RunPass(is_disk_full_); }),
      snapshot_scan_(parts_.state, tasks, "snapshot-space", [this] { return MeasureSnapshots(); }),
      trash_scan_(parts_.state, tasks, "trash-census", [this] { return MeasureTrash(); }),
      group_scan_(parts_.state, tasks, "lost-groups", [this] { return RetireGroups(); }),
      pruner_(parts_, eras, prune_scan_) {
  tasks.EverySecond("retained-space", TaskScope::kLeader,
                    [this, &registry] { return Tick(registry); });
  tasks.OnLeadership([this](Term) { held_.Set(std::nullopt); });
}

Status RetainedSpace::MeasureSnapshots() {
  ASSIGN_OR_RETURN(HeldSpace::Bytes bytes, MeasureSnapshotSpace(parts_, snapshot_scan_, held_));
  held_.Set(std::move(bytes));
  if (!parts_.state.Serves()) held_.Set(std::nullopt);  // The term has ended during the scan.
  return OkStatus();
}

Status RetainedSpace::MeasureTrash() {
  ASSIGN_OR_RETURN(TrashTally tally, CountTrash(parts_, trash_scan_));
  trash_shares_.Set(std::move(tally));
  return OkStatus();
}

Status RetainedSpace::RetireGroups() {
  return RetireUnusedLostGroups(parts_, [this] { return group_scan_.IsWanted(); });
}

Status RetainedSpace::Tick(const ServerRegistry& registry) {
  const Result<v1::StateRecord> state = LoadState(*parts_.state.View());
  RETURN_IF_ERROR(state);
  if (state->cluster_version() < kRetainedSpaceClusterVersion) return OkStatus();
  const auto map = parts_.maps.Get();
  if (map && (*map)->version != map_version_) {
    map_version_ = (*map)->version;
    has_lost_groups_ = HasLostGroups(**map);
  }
  if (has_lost_groups_) group_scan_.Tick(*state);
  if (state->books().era() == 0) return OkStatus();  // No block has ever been shared.
  is_disk_full_ = map && FindShortage(**map, registry).has_full_disk();
  prune_scan_.Tick(*state);
  if (is_disk_full_) prune_scan_.Hurry();
  state->books().snapshot_count() > 0 ? snapshot_scan_.Tick(*state) : held_.Set(std::nullopt);
  if (state->books().trash().large().rows() > 0) trash_scan_.Tick(*state);
  return OkStatus();
}

}  // namespace cairn
