#include "cli/jobs/working_directories.h"

#include <sys/stat.h>

#include <filesystem>
#include <set>

#include "common/printable.h"

namespace cairn {

// It calls stat(2) only below `top`, because another file system may hang.
std::vector<WorkingDirectory> FindWorkingDirectories(const std::string& top) {
  std::vector<WorkingDirectory> found;
  struct stat target{};
  if (::lstat(top.c_str(), &target) != 0 || !S_ISDIR(target.st_mode)) return found;
  std::set<std::string> seen;
  std::error_code error;
  for (std::filesystem::directory_iterator process("/proc", error), end; !error && process != end;
       process.increment(error)) {
    const std::string id = process->path().filename().string();
    if (id.find_first_not_of("0123456789") != std::string::npos) continue;
    std::error_code hidden;
    const std::filesystem::path link = process->path() / "cwd";
    const std::string path = std::filesystem::read_symlink(link, hidden).string();
    if ((path != top && !path.starts_with(top + '/')) || !seen.insert(path).second) continue;
    if (struct stat here{}; ::stat(link.c_str(), &here) == 0 && here.st_dev == target.st_dev) {
      found.push_back({path, here.st_ino, id});
    }
  }
  return found;
}

void WarnOfReplacedDirectories(const std::vector<WorkingDirectory>& directories,
                               const Console& console) {
  for (const auto& [path, inode, process] : directories) {
    if (struct stat now{}; ::lstat(path.c_str(), &now) == 0 && now.st_ino == inode) continue;
    console.err << fmt::format(
        "cairn: process {} was in {}, and is now in the replaced tree: change to that path again\n",
        process, Printable(path));
  }
}

}  // namespace cairn
