#include "cli/files/subdirectories.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <set>
#include <utility>

#include "cli/files/resolved_path.h"
#include "common/descriptor.h"
#include "common/mount_table.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct CloseListing {
  void operator()(DIR* listing) const { ::closedir(listing); }
};

// Each directory is opened through its parent's descriptor, so that a user who replaces one by a
// symbolic link cannot lead the walk out of the tree.
class SubdirectoryWalk {
 public:
  SubdirectoryWalk(Deadline deadline, const SubdirectoryVisitor& visit)
      : deadline_(deadline), visit_(visit) {
    for (const MountEntry& mount : ListMounts()) mount_points_.insert(mount.mount_point);
  }

  Result<std::vector<std::string>> Run(const std::string& top) && {
    const Descriptor directory(::open(top.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!directory.is_open()) return Fail(Status::FromErrno(errno, top));
    RETURN_IF_ERROR(VisitBelow(directory, top));
    return std::move(skipped_);
  }

 private:
  // A directory that has been removed meanwhile is not missed.
  Status Skip(const std::string& path, int error) {
    if (error != ENOENT) skipped_.push_back(Status::FromErrno(error, Printable(path)).message());
    return OkStatus();
  }

  Status VisitBelow(const Descriptor& directory, const std::string& path) {
    struct stat attributes{};
    if (::fstat(directory.get(), &attributes) != 0) return Skip(path, errno);
    // Each subdirectory adds a link. Most large directories have none, and need not be listed.
    if (attributes.st_nlink == 2) return OkStatus();
    const int readable = ::openat(directory.get(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const std::unique_ptr<DIR, CloseListing> listing(readable < 0 ? nullptr
                                                                  : ::fdopendir(readable));
    if (listing == nullptr) return Skip(path, errno);
    while (!deadline_.Passed()) {
      errno = 0;
      // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this listing
      const dirent* entry = ::readdir(listing.get());
      if (entry == nullptr) return errno == 0 ? OkStatus() : Skip(path, errno);
      const std::string name = entry->d_name;
      if (entry->d_type != DT_DIR || name == "." || name == "..") continue;
      const std::string below = fmt::format("{}/{}", path, name);
      RETURN_IF_ERROR(VisitChild(directory, attributes.st_dev, below, name));
    }
    return Status::Error(ErrorCode::kDeadlineExceeded, "timed out while scanning {}",
                         Printable(path));
  }

  Status VisitChild(const Descriptor& parent, dev_t device, const std::string& path,
                    const std::string& name) {
    if (mount_points_.contains(path)) {
      skipped_.push_back(Printable(path) + ": is a mount point");
      return OkStatus();
    }
    const Descriptor child(
        ::openat(parent.get(), name.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    struct stat attributes{};
    if (!child.is_open() || ::fstat(child.get(), &attributes) != 0) return Skip(path, errno);
    // The inode numbers of a file system that was mounted meanwhile mean nothing to the cluster.
    if (attributes.st_dev != device) return Skip(path, EXDEV);
    Status visited = visit_(attributes.st_ino);
    if (visited.ok()) return VisitBelow(child, path);
    if (visited.code() != ErrorCode::kPermission) return visited;
    skipped_.push_back(fmt::format("{}: {}", Printable(path), visited.message()));
    return OkStatus();
  }

  const Deadline deadline_;
  const SubdirectoryVisitor& visit_;
  std::set<std::string> mount_points_;
  std::vector<std::string> skipped_;
};

}  // namespace

Result<std::vector<std::string>> VisitSubdirectories(const std::string& top, Deadline deadline,
                                                     const SubdirectoryVisitor& visit) {
  std::error_code error;
  const std::filesystem::path plain = ResolveExistingPath(top, error);
  if (error) return Fail(Status::FromErrno(error.value(), top));
  return SubdirectoryWalk(deadline, visit).Run(plain.string());
}

}  // namespace cairn
