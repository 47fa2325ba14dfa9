#include "metaserver/reports/health/mirror_health.h"

#include <algorithm>
#include <set>
#include <string>

#include "common/units.h"
#include "health/item.h"
#include "metaserver/leader/snapshots/mirror_status.h"
#include "metaserver/reports/search/file_paths.h"

namespace cairn {
namespace {

constexpr size_t kMaxSurveyedMirrors = 200;

std::string MirrorSubject(const v1::MirrorStatus& mirror) {
  if (!mirror.path().empty()) return fmt::format("mirror {} of {}", mirror.name(), mirror.path());
  return fmt::format("mirror {} of directory {}", mirror.name(), mirror.directory());
}

std::string ExplainLag(const v1::MirrorStatus& mirror) {
  if (mirror.is_directory_removed()) {
    return fmt::format(
        "the directory was removed; to forget it, run 'cairn mirror rm MOUNTPOINT {}'",
        mirror.name());
  }
  constexpr uint64_t kMinute = 60;
  const uint64_t age = mirror.age_seconds();
  const std::string rounded = DurationInWords(age < kMinute ? age : age - age % kMinute);
  std::string text = mirror.has_backup_time() ? "the last good backup is " + rounded + " old"
                                              : "no backup has succeeded in " + rounded;
  text += fmt::format(" (limit: {})", DurationInWords(mirror.settings().max_lag_seconds()));
  if (const int held = mirror.snapshots_size(); held > 0)
    text += fmt::format("; it holds {} snapshot{}", held, held == 1 ? "" : "s");
  return mirror.error().empty() ? text : text + "; last error: " + mirror.error();
}

}  // namespace

std::vector<v1::MirrorStatus> SurveyMirrors(const ReadView& view, const v1::Time& now) {
  std::vector<Mirror> mirrors = FindMirrors(view).value_or(std::vector<Mirror>());
  std::ranges::stable_partition(mirrors, [&](const Mirror& mirror) {
    return IsBehind(mirror.row, now) || mirror.row.differences() > 0;
  });
  mirrors.resize(std::min(mirrors.size(), kMaxSurveyedMirrors));
  std::set<InodeId> directories;
  for (const Mirror& mirror : mirrors) directories.insert(mirror.directory);
  std::map<InodeId, std::string> paths = FindPaths(view, directories);
  std::vector<v1::MirrorStatus> surveyed;
  for (const Mirror& mirror : mirrors) {
    Result<v1::MirrorStatus> status = DescribeMirror(view, mirror, now);
    if (!status) continue;
    if (!status->is_directory_removed()) status->set_path(paths[mirror.directory]);
    surveyed.push_back(*std::move(status));
  }
  return surveyed;
}

std::vector<v1::HealthItem> DiagnoseMirrors(const std::vector<v1::MirrorStatus>& mirrors) {
  std::vector<v1::HealthItem> items;
  for (const v1::MirrorStatus& mirror : mirrors) {
    if (mirror.is_behind()) {
      items.push_back(
          MakeHealthItem(HealthCode::kMirrorBehind, MirrorSubject(mirror), ExplainLag(mirror)));
    }
    if (mirror.differences() > 0) {
      items.push_back(MakeHealthItem(
          HealthCode::kMirrorDiffers, MirrorSubject(mirror),
          fmt::format("paths that differ from the snapshot: {}", mirror.differences())));
    }
  }
  return items;
}

void HideMirrorPaths(v1::Overview& overview) {
  HealthItems& items = *overview.mutable_health();
  const auto is_of_mirror = [](const v1::HealthItem& item) {
    return item.code() == HealthCodeName(HealthCode::kMirrorBehind) ||
           item.code() == HealthCodeName(HealthCode::kMirrorDiffers);
  };
  items.erase(std::remove_if(items.begin(), items.end(), is_of_mirror), items.end());
  for (v1::MirrorStatus& mirror : *overview.mutable_mirrors()) {
    mirror.clear_path();
    if (!mirror.error().empty()) mirror.set_error("see 'cairn mirror ls'");
  }
  const auto& mirrors = overview.mirrors();
  for (v1::HealthItem& item : DiagnoseMirrors({mirrors.begin(), mirrors.end()}))
    *items.Add() = std::move(item);
}

}  // namespace cairn
