#include "cli/mounts/lock_target.h"

#include "cli/files/local_file.h"

namespace cairn {

void AddLockedFile(CLI::App& verb, LockTarget& target) {
  CLI::Option* path = verb.add_option("path", target.path, "A local path below a mount");
  verb.add_option("--inode", target.inode, "The file's inode instead")
      ->check(ListedNumberOf("inode", "lock ls"))
      ->excludes(path);
}

Status FindLockedFile(LockTarget& target) {
  if (target.path.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const LocalFile file, FindLocalFile(target.path));
  UseClusterOf(file, target.cluster);
  target.inode = file.inode;
  return OkStatus();
}

}  // namespace cairn
