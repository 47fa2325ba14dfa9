#include "cli/coordination/lock_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <thread>

#include "cairn/v1/trash.pb.h"
#include "cli/files/mount_caller.h"
#include "cli/files/resolved_path.h"
#include "common/clock.h"
#include "common/mount_request.h"

namespace cairn {
namespace {

constexpr std::chrono::seconds kHolderStopsWithin(4);

// A new directory may have replaced one that held the lock file, so this climbs past those.
std::filesystem::path FindOlderAncestor(std::filesystem::path directory) {
  for (struct statx own{}, above{};; directory = directory.parent_path()) {
    const std::filesystem::path parent = directory.parent_path();
    if (parent == directory || ::eaccess(parent.c_str(), R_OK) != 0 ||
        ::statx(AT_FDCWD, directory.c_str(), 0, STATX_MNT_ID, &own) != 0 ||
        ::statx(AT_FDCWD, parent.c_str(), 0, STATX_MNT_ID, &above) != 0 ||
        own.stx_mnt_id != above.stx_mnt_id ||
        SystemClock().WallNow().seconds - above.stx_mtime.tv_sec > kHolderStopsWithin.count())
      return directory;
  }
}

}  // namespace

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
  constexpr Duration kPoll = std::chrono::milliseconds(50);
  struct stat locked{};
  if (::fstat(file, &locked) != 0 ||
      SystemClock().WallNow().seconds - locked.st_ctime > kHolderStopsWithin.count())
    return;
  std::error_code error;
  const std::filesystem::path place = RealPathOf(path, error);
  const std::filesystem::path parent = ReachablePathOf(place.parent_path());
  if (::eaccess(parent.c_str(), R_OK) != 0 && errno == EACCES)
    return std::this_thread::sleep_for(kHolderStopsWithin);  // Its trash is hidden too.
  const std::filesystem::path base =
      parent.is_relative() || AreOwnMountsUnknown(parent) ? parent : FindOlderAncestor(parent);
  const Result<MountCaller> directory = MountCaller::OpenDirectory(base.string());
  v1::ListTrashRequest request;
  if (base != parent) request.set_below(parent.lexically_relative(base).string());
  request.set_is_complete(base != parent);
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
