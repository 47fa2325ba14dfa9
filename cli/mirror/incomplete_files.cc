#include "cli/mirror/incomplete_files.h"

#include <fcntl.h>
#include <sys/xattr.h>

#include "common/mount_request.h"

namespace cairn::mirroring {
namespace {

void EmptyBelow(const Node& directory, copying::CopyReport& report) {
  for (const std::string& name :
       copying::ListNames(directory).value_or(std::vector<std::string>())) {
    const Result<Node> entry = copying::OpenAt(directory.get(), name, O_PATH);
    if (!entry || entry->status.st_dev != directory.status.st_dev) continue;
    if (S_ISDIR(entry->status.st_mode)) EmptyBelow(*entry, report);
    if (!S_ISREG(entry->status.st_mode) ||
        ::getxattr(entry->ProcPath().c_str(), kIncompleteAttribute, nullptr, 0) < 0) {
      continue;
    }
    copying::GrantOwner(*entry, S_IWUSR);
    if (::truncate(entry->ProcPath().c_str(), 0) == 0) report.needs_whole_walk = true;
  }
}

}  // namespace

void EmptyIncompleteFiles(const MirrorTarget& target, copying::CopyReport& report) {
  if (target.cairn() != nullptr && !copying::SyncTree(target.root()).ok())
    EmptyBelow(target.root(), report);
}

}  // namespace cairn::mirroring
