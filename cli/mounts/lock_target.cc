#include "cli/mounts/lock_target.h"

#include "cli/files/local_file.h"

namespace cairn {

void AddLockedFile(CLI::App& verb, LockTarget& target) {
  CLI::Option* path = verb.add_option("path", target.path, "File on a Cairn mount");
  verb.add_option("--inode", target.inode, "Select the file by inode number")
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
