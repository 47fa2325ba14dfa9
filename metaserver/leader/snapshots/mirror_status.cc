#include "metaserver/leader/snapshots/mirror_status.h"

#include <algorithm>
#include <vector>

#include "metaserver/leader/snapshots/snapshot_listing.h"
#include "namespace/rows/rows.h"

namespace cairn {

uint64_t MirrorAgeSeconds(const v1::MirrorRow& row, const v1::Time& now) {
  const v1::Time& since = row.has_backup_time() ? row.backup_time() : row.added_time();
  return static_cast<uint64_t>(std::max<int64_t>(now.seconds() - since.seconds(), 0));
}

bool IsBehind(const v1::MirrorRow& row, const v1::Time& now) {
  return MirrorAgeSeconds(row, now) > row.settings().max_lag_seconds();
}

Result<v1::MirrorStatus> DescribeMirror(const ReadView& view, const Mirror& mirror,
                                        const v1::Time& now) {
  const v1::MirrorRow& row = mirror.row;
  v1::MirrorStatus status;
  status.set_name(mirror.name);
  status.set_directory(mirror.directory.value);
  status.set_is_directory_removed(!LoadDirectory(view, mirror.directory));
  *status.mutable_settings() = row.settings();
  if (row.has_backup_time()) *status.mutable_backup_time() = row.backup_time();
  status.set_age_seconds(MirrorAgeSeconds(row, now));
  status.set_is_behind(IsBehind(row, now));
  status.set_error(row.error());
  status.set_differences(row.differences());
  ASSIGN_OR_RETURN(const auto held, FindHeldSnapshots(view, mirror));
  for (const v1::SnapshotRow& snapshot : held) *status.add_snapshots() = DescribeSnapshot(snapshot);
  return status;
}

Result<v1::ListMirrorsResponse> ListMirrors(const ReadView& view,
                                            const v1::ListMirrorsRequest& request,
                                            const v1::Time& now) {
  constexpr size_t kPageBytes = 256u << 10;
  const InodeId top(request.inode());
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  ASSIGN_OR_RETURN(const auto mirrors, FindMirrors(view, request.is_recursive() ? InodeId() : top));
  v1::ListMirrorsResponse page;
  page.set_cluster_id(state.cluster_id());
  page.set_inode(top.value);
  size_t bytes = 0;
  InodeId previous;
  for (const Mirror& mirror : mirrors) {
    if (mirror.directory.value < request.first_directory()) continue;
    if (bytes >= kPageBytes && mirror.directory != previous) {
      page.set_next_directory(mirror.directory.value);
      break;
    }
    previous = mirror.directory;
    const auto path = FindListablePath(view, mirror.directory, top, request.caller());
    if (!path) continue;
    ASSIGN_OR_RETURN(v1::MirrorStatus status, DescribeMirror(view, mirror, now));
    status.set_path(*path);
    bytes += status.ByteSizeLong();
    *page.add_mirrors() = std::move(status);
  }
  return page;
}

Status CountMirrorSnapshots(const ReadView& view, const v1::Time& now, v1::SnapshotSpace& space) {
  ASSIGN_OR_RETURN(const std::vector<Mirror> mirrors, FindMirrors(view));
  for (const Mirror& mirror : mirrors) {
    ASSIGN_OR_RETURN(const auto held, FindHeldSnapshots(view, mirror));
    space.set_held_by_mirrors(space.held_by_mirrors() + held.size());
    if (!IsBehind(mirror.row, now)) continue;
    space.set_held_by_lagging_mirrors(space.held_by_lagging_mirrors() + held.size());
  }
  return OkStatus();
}

}  // namespace cairn
