#include "cli/diagnosis/health_through_mount.h"

#include <filesystem>
#include <vector>

#include "cairn/v1/files.pb.h"
#include "cli/diagnosis/mount_report.h"
#include "cli/files/mount_caller.h"
#include "common/mount_request.h"
#include "common/mount_table.h"
#include "common/printable.h"

namespace cairn {

Result<std::string> FindDefaultMountPath() {
  const std::vector<MountEntry> mounts = ListMounts();
  std::error_code error;
  const MountEntry* here = MountOf(mounts, std::filesystem::current_path(error).string());
  if (here != nullptr && here->type == kCairnMountType) return ".";
  const MountEntry* first = nullptr;
  for (const MountEntry& mount : mounts) {
    if (mount.type != kCairnMountType) continue;
    if (first == nullptr) first = &mount;
    if (SplitMountSource(mount.source).servers == SplitMountSource(first->source).servers) continue;
    return Fail(ErrorCode::kInvalidArgument,
                "the mounts may be of several clusters: specify a path, such as {} or {}",
                Printable(first->mount_point), Printable(mount.mount_point));
  }
  if (first == nullptr) return Fail(ErrorCode::kNotFound, "no Cairn file system is mounted");
  return first->mount_point;
}

Result<v1::GetHealthResponse> FetchHealthThroughMount(const std::string& path) {
  // Opening the path would hang on a stopped mount, or on a hard one without a leader.
  if (const Result<MountEntry> entry = FindMountContaining(path)) {
    const auto report = ObserveMount(*entry, kShortestObservation, /*probes_servers=*/false);
    if (!report && report.error().code() == ErrorCode::kDeadlineExceeded)
      return Fail(report.error());
    if (report && !report->leader_error().empty())
      return Fail(ErrorCode::kUnavailable, "{}; run 'cairn doctor'", report->leader_error());
  }
  ASSIGN_OR_RETURN(const LocalFile file, FindLocalFile(path));
  ASSIGN_OR_RETURN(const MountCaller mount, MountCaller::Open(path, file));
  v1::GetHealthResponse health;
  RETURN_IF_ERROR(mount.Call(v1::FILES_GET_USER_HEALTH, v1::GetUserHealthRequest(), health));
  return health;
}

}  // namespace cairn
