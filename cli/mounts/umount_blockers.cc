#include "cli/mounts/umount_blockers.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "absl/strings/numbers.h"
#include "cli/files/mount_sync.h"
#include "cli/files/owner_names.h"
#include "common/printable.h"
#include "common/proc_file.h"

namespace cairn {
namespace {

std::vector<std::filesystem::path> ListProcEntries(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error))
    entries.push_back(entry->path());
  return entries;
}

// Returns the first use, or "".
std::string DescribeUseOfMount(const std::filesystem::path& process, const MountEntry& mount) {
  std::error_code error;
  const auto target = [&](const std::filesystem::path& link) {
    return std::filesystem::read_symlink(link, error).string();
  };
  const auto is_inside = [&](const std::string& path) {
    return (path + "/").starts_with(mount.mount_point + "/");
  };
  if (target(process / "ns/mnt") != target("/proc/self/ns/mnt")) return "";
  std::vector<std::pair<std::filesystem::path, const char*>> links{
      {process / "cwd", "working directory"},
      {process / "root", "root directory"},
      {process / "exe", "executable"}};
  for (const auto& link : ListProcEntries(process / "fd")) links.emplace_back(link, "open file");
  for (const auto& link : ListProcEntries(process / "map_files"))
    links.emplace_back(link, "mapped file");
  for (const auto& [link, use] : links) {
    if (const std::string path = target(link); is_inside(path))
      return fmt::format("{} {}", use, Printable(path));
  }
  return "";
}

}  // namespace

Status WithUnmountBlockers(const Status& refusal, const MountEntry& mount) {
  constexpr size_t kMaxBlockers = 20;
  if (refusal.code() != ErrorCode::kInUse) return refusal;
  // fusermount3 reports this as it does a busy mount.
  if (const auto owner = OwnerOfMount(mount.device);
      owner && ::geteuid() != 0 && ::geteuid() != owner->uid) {
    return Status::Error(ErrorCode::kPermission,
                         "cannot unmount {}: it was mounted by {}; use sudo",
                         Printable(mount.mount_point), OwnerName(owner->uid, true));
  }
  std::vector<std::string> blockers;
  for (const MountEntry& other : ListMounts()) {
    if (other.parent_id == mount.id)
      blockers.push_back("the mount on " + Printable(other.mount_point));
  }
  for (const std::filesystem::path& process : ListProcEntries("/proc")) {
    pid_t pid = 0;
    struct stat owner{};
    if (!absl::SimpleAtoi(process.filename().string(), &pid) ||
        ::stat(process.c_str(), &owner) != 0)
      continue;
    const std::string use = DescribeUseOfMount(process, mount);
    if (use.empty() || pid == ::getpid()) continue;
    const std::string name = ReadProcFile(process / "comm");
    blockers.push_back(fmt::format("{} (pid {}, user {}): {}",
                                   Printable(name.substr(0, name.size() - 1)), pid,
                                   OwnerName(owner.st_uid, true), use));
  }
  if (const size_t count = blockers.size(); count > kMaxBlockers) {
    blockers.resize(kMaxBlockers);
    blockers.push_back(fmt::format("and {} more", count - kMaxBlockers));
  }
  if (blockers.empty())
    blockers.emplace_back(::geteuid() == 0
                              ? "a call in progress, a socket, a loop device or another namespace"
                              : "a process that only root can see");
  return Status::Error(ErrorCode::kInUse,
                       "cannot unmount {}: target is busy. Stop what uses it, or use --lazy:\n  {}",
                       Printable(mount.mount_point), fmt::join(blockers, "\n  "));
}

}  // namespace cairn
