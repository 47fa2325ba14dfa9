#include "cli/files/local_file.h"

#include <sys/stat.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "cli/files/resolved_path.h"
#include "common/mount_table.h"
#include "common/shown_inode.h"

namespace cairn {

namespace {
// A dev cluster's client names its sockets, D/run/meta1.sock first.
std::string DevDirectoryOfMount(const std::string& source) {
  constexpr std::string_view kScheme = "unix:";
  if (!source.starts_with(kScheme)) return "";
  const std::filesystem::path socket = SplitMountSource(source).servers[0].substr(kScheme.size());
  const std::string directory = socket.parent_path().parent_path().string();
  // If this user may not look there, the verb is to say so, and not to ask another cluster.
  return MayExist(directory + "/client.toml") ? directory : "";
}
}  // namespace

Result<LocalFile> FindLocalFile(const std::string& path) {
  struct stat attributes {};
  if (LstatReachable(path, &attributes) != 0) {
    if (errno != ETIMEDOUT) return Fail(Status::FromErrno(errno, path));
    return Fail(ErrorCode::kUnavailable, "{}: the mount timed out waiting for the cluster", path);
  }
  std::error_code error;
  auto absolute = std::filesystem::absolute(path, error).lexically_normal();
  if (!absolute.has_filename()) absolute = absolute.parent_path();  // "dir/"
  auto place = std::filesystem::canonical(absolute.parent_path(), error) / absolute.filename();
  if (error == std::errc::permission_denied) {
    const std::filesystem::path typed(path);
    place = RealPathOf(S_ISLNK(attributes.st_mode) ? "." / typed.parent_path() : typed, error);
  }
  if (error) return Fail(ErrorCode::kNotFound, "{}: {}", path, error.message());
  const std::vector<MountEntry> mounts = ListMounts();
  const MountEntry* mount = MountOf(mounts, place.string());
  if (mount == nullptr || mount->type != kCairnMountType) {
    return Fail(ErrorCode::kInvalidArgument, "{} is not on a Cairn mount", path);
  }
  return LocalFile{FromShownInode(attributes.st_ino), attributes.st_mode, mount->source};
}

Status CheckDirectory(const std::string& path, const LocalFile& file) {
  if (S_ISDIR(file.mode)) return OkStatus();
  return Status::Error(ErrorCode::kNotDirectory, "{} is {}, not a directory", path,
                       S_ISLNK(file.mode) ? "a symbolic link" : "a file");
}

void UseClusterOf(const LocalFile& file, ClusterOptions& options) {
  if (!options.directory.empty() || !options.cluster.empty()) return;
  options.directory = DevDirectoryOfMount(file.mount_source);
}

std::string ResolveInRemovedDirectory(const std::string& path) {
  std::error_code error;
  const char* directory = std::getenv("PWD");  // NOLINT(concurrency-mt-unsafe)
  if (path.empty() || directory == nullptr || !std::filesystem::current_path(error).empty())
    return path;
  return (std::filesystem::path(directory) / path).lexically_normal().string();
}

}  // namespace cairn
