#include "fuse_client/mount_point.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>

#include "common/mount_table.h"
#include "fuse_client/mount_requests.h"

namespace cairn::fuse {

namespace {

namespace files = std::filesystem;

constexpr Duration kUnmountTime = std::chrono::seconds(10);
constexpr int kMostLayers = 16;  // dead mounts on top of each other

Status CheckDirectory(const std::string& place) {
  std::error_code error;
  const files::file_status status = files::status(place, error);
  if (files::is_directory(status)) return OkStatus();
  if (status.type() == files::file_type::not_found) {
    return Status::Error(ErrorCode::kNotFound,
                         "mount point {} does not exist; create it with: mkdir -p {}", place,
                         place);
  }
  if (error) return Status::FromErrno(error.value(), "mount point " + place);
  return Status::Error(ErrorCode::kNotDirectory, "mount point {} is not a directory", place);
}

bool IsOurs(const std::string& place) {
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountAt(mounts, place);
  return mount != nullptr && mount->type == kCairnMountType;
}

// A living mount of another source may be mounted over, as mount(8) has it.
Status CheckPlace(const std::string& place, std::string_view source) {
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountAt(mounts, place);
  if (mount == nullptr || mount->type != kCairnMountType) return CheckDirectory(place);
  if (ShortSource(mount->source) != ShortSource(source)) return OkStatus();
  return Status::Error(ErrorCode::kInUse, "{} is already mounted on {}", source, place);
}

// Empty: it cannot be locked, or not in time.
Descriptor LockDirectory(const std::string& place) {
  Descriptor directory(::open(place.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const Deadline deadline = Deadline::After(kUnmountTime);
  while (::flock(directory.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK || deadline.Passed()) return {};
    ::usleep(10'000);
  }
  return directory;
}

Status TakeAway(const std::string& place) {
  if (Unmount(place, /*lazy=*/true, kUnmountTime).ok()) return OkStatus();
  return Status::Error(ErrorCode::kPermission,
                       "the process that served {} has died, and you do not have permission to "
                       "unmount it; run as root: umount -l {}",
                       place, place);
}

}  // namespace

std::string ShortSource(std::string_view source) {
  const MountSource parts = SplitMountSource(source);
  const auto is_socket = [](const std::string& server) { return server.starts_with("unix:/"); };
  if (!std::all_of(parts.servers.begin(), parts.servers.end(), is_socket)) {
    return std::string(source);
  }
  const std::string_view scheme = "unix:";
  return std::string(scheme) + EscapeMountWord(parts.servers.front().substr(scheme.size())) +
         (parts.directory.empty() ? "" : ":" + EscapeMountWord(parts.directory));
}

Result<std::string> FindMountPoint(const std::string& path, std::string_view source) {
  ASSIGN_OR_RETURN(std::string place, ResolveMountPoint(path));
  if (IsOurs(place) && MountIsDead(place)) return place;
  RETURN_IF_ERROR(CheckPlace(place, source));
  return place;
}

Result<Descriptor> ClearMountPoint(const std::string& place, std::string_view source) {
  for (int layer = 0; layer < kMostLayers && IsOurs(place) && MountIsDead(place); ++layer) {
    RETURN_IF_ERROR(TakeAway(place));
  }
  // Whoever else is mounting there is waited for, and has mounted then.
  Descriptor alone = IsOurs(place) ? Descriptor() : LockDirectory(place);
  RETURN_IF_ERROR(CheckPlace(place, source));
  return alone;
}

Result<std::string> OptionsAt(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string place, ResolveMountPoint(path));
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountAt(mounts, place);
  if (mount != nullptr && mount->type == kCairnMountType) return mount->options;
  return Fail(ErrorCode::kNotFound, "{} is not a Cairn mount", place);
}

Status Remount(const std::string& path, const std::vector<std::string>& words) {
  struct Flag {
    std::string_view word;
    unsigned long bit;
  };
  constexpr std::array<Flag, 7> kFlags = {{{"ro", MS_RDONLY},
                                           {"nosuid", MS_NOSUID},
                                           {"nodev", MS_NODEV},
                                           {"noexec", MS_NOEXEC},
                                           {"noatime", MS_NOATIME},
                                           {"sync", MS_SYNCHRONOUS},
                                           {"dirsync", MS_DIRSYNC}}};
  ASSIGN_OR_RETURN(const std::string place, ResolveMountPoint(path));
  unsigned long bits = MS_REMOUNT;
  for (const Flag& flag : kFlags) {
    if (std::find(words.begin(), words.end(), flag.word) != words.end()) bits |= flag.bit;
  }
  if (::mount(nullptr, place.c_str(), nullptr, bits, nullptr) == 0) return OkStatus();
  if (errno == EBUSY) {
    return Status::Error(ErrorCode::kInUse,
                         "cannot remount {} read-only: files are open for writing", place);
  }
  return Status::FromErrno(errno, "remount " + place);
}

Status MakeNamesDurable(const std::string& path) {
  const Descriptor root(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (root.get() >= 0 && ::ioctl(root.get(), kDurableNamesRequest) == 0) return OkStatus();
  if (errno == ENOTTY) return OkStatus();  // An older mount queues no changes.
  return Status::FromErrno(errno, "making directory updates in " + path + " synchronous");
}

}  // namespace cairn::fuse
