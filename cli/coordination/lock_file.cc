#include "cli/coordination/lock_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <thread>

#include "cairn/v1/trash.pb.h"
#include "cli/files/mount_caller.h"
#include "common/clock.h"
#include "common/mount_request.h"

namespace cairn {

bool HasLeftPath(int file, const std::string& path) {
  struct stat named{};
  if (::stat(path.c_str(), &named) != 0) return errno == ENOENT || errno == ENOTDIR;
  struct stat locked{};
  return ::fstat(file, &locked) == 0 && locked.st_ino != named.st_ino;
}

bool HasRivalLockFile(int file, const std::string& path) {
  if (!HasLeftPath(file, path)) return false;
  const Descriptor other(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  struct stat found{};
  if (!other.is_open()) return errno != ENOENT && errno != ENOTDIR;
  return ::fstat(other.get(), &found) != 0 || found.st_size == 0 ||
         ::flock(other.get(), LOCK_SH | LOCK_NB) != 0;
}

// Only the trash knows the names of removed files.
void AwaitHolderOfRemovedFile(int file, const std::string& path) {
  constexpr std::chrono::seconds kHolderStopsWithin(4);
  constexpr Duration kPoll = std::chrono::milliseconds(50);
  struct stat locked{};
  if (::fstat(file, &locked) != 0 ||
      SystemClock().WallNow().seconds - locked.st_ctime > kHolderStopsWithin.count())
    return;
  std::error_code error;
  const std::filesystem::path place = std::filesystem::canonical(path, error);
  const Result<MountCaller> directory = MountCaller::OpenDirectory(place.parent_path().string());
  v1::ListTrashRequest request;
  request.set_name(place.filename().string());
  for (const Deadline end = Deadline::After(kHolderStopsWithin); directory && !end.Passed();) {
    v1::ListTrashResponse removed;
    if (!directory->Call(v1::FILES_LIST_TRASH, request, removed).ok() ||
        std::ranges::none_of(removed.items(), &v1::TrashItem::is_open))
      return;
    std::this_thread::sleep_for(kPoll);
  }
}

std::string LoadLockHistory(int file) {
  JobHistory text{};
  ::fgetxattr(file, kHistoryAttribute, text.data(), text.size() - 1);
  return text.data();
}

void StoreLockHistory(int file, const std::string& history) {
  history.empty() ? ::fremovexattr(file, kHistoryAttribute)
                  : ::fsetxattr(file, kHistoryAttribute, history.data(), history.size(), 0);
}

}  // namespace cairn
