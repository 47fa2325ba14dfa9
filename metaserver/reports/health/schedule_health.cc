#include "metaserver/reports/health/schedule_health.h"

#include <set>

#include "common/printable.h"
#include "health/item.h"
#include "metaserver/reports/search/file_paths.h"

namespace cairn {
namespace {

constexpr size_t kMostScheduleItems = 20;

}  // namespace

std::vector<v1::HealthItem> DiagnoseSchedules(const ReadView& view,
                                              const std::map<InodeId, std::string>& troubles) {
  std::vector<v1::HealthItem> items;
  if (troubles.empty()) return items;
  std::set<InodeId> shown;
  for (const auto& [directory, cause] : troubles) {
    if (shown.size() < kMostScheduleItems) shown.insert(directory);
  }
  std::map<InodeId, std::string> paths = FindPaths(view, shown);
  for (const InodeId directory : shown) {
    const std::string& path = paths[directory];
    items.push_back(MakeHealthItem(HealthCode::kSnapshotMissed,
                                   path.empty() ? fmt::format("directory {}", directory) : path,
                                   Printable(troubles.at(directory))));
  }
  if (const size_t left_out = troubles.size() - shown.size(); left_out > 0) {
    items.push_back(MakeHealthItem(HealthCode::kSnapshotMissed, "other schedules",
                                   fmt::format("{} more not shown", left_out)));
  }
  return items;
}

}  // namespace cairn
