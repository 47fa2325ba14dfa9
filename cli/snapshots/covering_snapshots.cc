#include "cli/snapshots/covering_snapshots.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "cli/files/mount_caller.h"
#include "cli/files/resolved_path.h"

namespace cairn {

Result<std::vector<CoveringSnapshot>> FindCoveringSnapshots(const std::filesystem::path& path) {
  std::vector<CoveringSnapshot> found;
  for (std::filesystem::path at = path;; at = at.parent_path()) {
    const Result<LocalFile> directory = FindLocalFile(at.string());
    if (!directory && directory.error().code() == ErrorCode::kUnavailable) {
      return Fail(directory.error());
    }
    v1::ListSnapshotsResponse list;
    if (directory && S_ISDIR(directory->mode) && directory->inode < kFirstInodeInSnapshots) {
      // The user may be unable to list it.
      const Result<MountCaller> mount = MountCaller::OpenDirectory(at.string());
      if (mount && ::access(ReachablePathOf(at).c_str(), R_OK) == 0)
        RETURN_IF_ERROR(mount->Call(v1::FILES_LIST_SNAPSHOTS, v1::ListSnapshotsRequest(), list));
    }
    for (const auto* snapshots : {&list.snapshots(), &list.inherited()}) {
      for (const v1::SnapshotInfo& info : *snapshots) {
        const auto lower = std::ranges::find_if(found, [&](const CoveringSnapshot& each) {
          return each.is_inherited && each.info.name() == info.name();
        });
        if (lower != found.end()) {
          // A directory whose path is new is found only from itself.
          const std::filesystem::path past =
              at / ".snapshots" / info.name() / lower->directory.lexically_relative(at);
          if (!FindLocalFile(past.string())) continue;
          found.erase(lower);
        }
        found.push_back({info, at, snapshots == &list.inherited()});
      }
    }
    if (!at.has_relative_path()) return found;
  }
}

}  // namespace cairn
