#include "metaserver/reports/overview/layout_status.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "health/item.h"
#include "metaserver/placement/coded_sets.h"
#include "metaserver/placement/failure_domains.h"
#include "metaserver/placement/fault_tolerance.h"
#include "namespace/pools.h"

namespace cairn {

v1::LayoutStatus DescribePools(const ClusterShape& shape) {
  std::map<PoolId, uint64_t> group_bytes;
  for (const auto& [id, size] : shape.sizes) {
    const v1::PlacementGroup* group = shape.groups->Find(id);
    if (group != nullptr) group_bytes[PoolId(group->pool())] += size.bytes;
  }
  const auto tolerances = MeasureTolerances(shape);
  v1::LayoutStatus status;
  for (const auto& [id, pool] : *shape.pools) {
    if (pool.is_removed()) continue;
    v1::PoolStatus& entry = *status.add_pools();
    *entry.mutable_pool() = pool;
    const CodeGeometry code = GeometryOf(pool.code());
    const uint64_t bytes = group_bytes[id];
    entry.set_disk_bytes(bytes * pool.copies());
    entry.set_data_bytes(code.is_coded() ? bytes / code.parts() * code.data_parts : bytes);
    entry.set_available_bytes(SpaceForFiles(ListDisksInService(shape, pool.disk_class()), pool,
                                            &PlacementTarget::available_bytes));
    const std::optional<v1::FaultTolerance>& tolerance = tolerances.at(id);
    entry.set_is_readable(tolerance.has_value());
    if (tolerance) *entry.mutable_tolerance() = *tolerance;
    if (!code.is_coded()) continue;
    const uint64_t as_copies = DiskBytesIn(shape.pools->at(kDefaultPool), entry.data_bytes());
    status.set_saved_bytes(status.saved_bytes() + as_copies - std::min(as_copies, bytes));
  }
  return status;
}

void AddMoves(const MoveReport& report, v1::LayoutStatus& status) {
  v1::MoveBacklog& due = *status.mutable_due();
  due.set_count(due.count() + report.count);
  due.set_size_bytes(due.size_bytes() + report.bytes_left);
  due.set_is_partial(due.is_partial() || report.is_full);
  status.set_bytes_per_second(report.bytes_per_second);
  if (report.bytes_per_second > 0) {
    status.set_seconds_left((due.size_bytes() / report.bytes_per_second) + 1);
  }
  for (const std::string& obstacle : report.obstacles) status.add_obstacles(obstacle);
  for (const InodeId file : report.unreadable_files) status.add_stuck_inodes(file.value);
}

std::vector<v1::HealthItem> DiagnoseMoves(const MoveReport& report) {
  if (!report.is_stuck) return {};
  std::vector<uint64_t> inodes;
  inodes.reserve(report.unreadable_files.size());
  for (const InodeId file : report.unreadable_files) inodes.push_back(file.value);
  return {MakeHealthItem(
      HealthCode::kLayoutStuck,
      inodes.empty() ? "moves" : fmt::format("inode {}", fmt::join(inodes, ", ")),
      fmt::format("data cannot move to its pool: {}", fmt::join(report.obstacles, "; ")))};
}

}  // namespace cairn
