#include "cli/mounts/mount_places.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>

#include "common/descriptor.h"
#include "common/mount_request.h"
#include "common/proc_file.h"
#include "common/run_apart.h"

namespace cairn {

namespace {

namespace files = std::filesystem;

// Empty: it cannot be seen.
std::string NamespaceOf(const std::string& process) {
  std::error_code error;
  return files::read_symlink("/proc/" + process + "/ns/mnt", error).string();
}

// A device's number alone may be another mount's by now.
const MountEntry* FindIn(const std::vector<MountEntry>& mounts, const MountEntry& wanted) {
  const auto found = std::find_if(mounts.begin(), mounts.end(), [&](const MountEntry& mount) {
    return mount.device == wanted.device && mount.type == wanted.type &&
           mount.source == wanted.source;
  });
  return found == mounts.end() ? nullptr : &*found;
}

}  // namespace

bool IsInUse(const MountEntry& mount) {
  std::error_code error;
  return files::exists("/sys/class/bdi/" + mount.device, error);
}

std::vector<MountPlace> FindPlaces(const MountEntry& mount) {
  std::vector<MountPlace> places;
  const std::vector<MountEntry> ours = ListMounts();
  if (const MountEntry* here = FindIn(ours, mount)) places.push_back({0, here->mount_point});
  std::set<std::string> seen{NamespaceOf("self"), ""};
  std::error_code error;
  for (const auto& entry : files::directory_iterator("/proc", error)) {
    const std::string name = entry.path().filename().string();
    pid_t process = 0;
    std::from_chars(name.data(), name.data() + name.size(), process);
    const std::string space = process == 0 ? "" : NamespaceOf(name);
    if (seen.contains(space)) continue;
    // A process sees only what lies below its own root: another one may see more.
    const auto mounts = ParseMountInfo(ReadProcFile("/proc/" + name + "/mountinfo"));
    const MountEntry* there = FindIn(mounts, mount);
    if (there == nullptr) continue;
    places.push_back({process, there->mount_point});
    seen.insert(space);
  }
  return places;
}

std::string PlaceText(const MountPlace& place) {
  if (place.process == 0) return place.mount_point;
  std::string program = ReadProcFile(fmt::format("/proc/{}/comm", place.process));
  while (program.ends_with('\n')) program.pop_back();
  return fmt::format("{} for process {} ({})", place.mount_point, place.process, program);
}

Status WriteBackAt(const MountPlace& place, Duration time) {
  const std::string path = place.process == 0
                               ? place.mount_point
                               : fmt::format("/proc/{}/root{}", place.process, place.mount_point);
  const auto answer = RunApart(
      [&] {
        const Descriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        if (!directory.is_open()) return errno;
        return ::ioctl(directory.get(), kWriteBackRequest) == 0 ? 0 : errno;
      },
      time);
  RETURN_IF_ERROR(answer);
  return *answer == 0 ? OkStatus() : Status::FromErrno(*answer, "write back " + path);
}

}  // namespace cairn
