#include "fuse_client/namespace_move.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "common/descriptor.h"
#include "common/run_apart.h"

namespace cairn::fuse {

namespace {

constexpr Duration kMoveTime = std::chrono::seconds(10);

Result<Descriptor> OpenNamespace(const std::string& file) {
  Descriptor opened(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  if (!opened.is_open()) return Fail(Status::FromErrno(errno, "mount namespace " + file));
  return opened;
}

}  // namespace

Status EnterNamespace(const std::string& file) {
  ASSIGN_OR_RETURN(const Descriptor target, OpenNamespace(file));
  if (::setns(target.get(), CLONE_NEWNS) == 0) return OkStatus();
  return Status::FromErrno(errno, "enter the mount namespace " + file);
}

StagingPoint::~StagingPoint() {
  if (!path_.empty()) ::rmdir(path_.c_str());
}

Status StagingPoint::Make() {
  std::string path = "/tmp/cairn-mount-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) return Status::FromErrno(errno, "create " + path);
  path_ = path;
  return OkStatus();
}

Status StagingPoint::MoveMount(const std::string& file, const std::string& mount_point) const {
  ASSIGN_OR_RETURN(const Descriptor target, OpenNamespace(file));
  const Descriptor copy(::open_tree(AT_FDCWD, path_.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
  if (!copy.is_open()) return Status::FromErrno(errno, "copy the mount at " + path_);
  // A child goes there: we stay where our files are.
  const auto moved = RunApart(
      [&] {
        if (::setns(target.get(), CLONE_NEWNS) != 0) return errno;
        const int result =
            ::move_mount(copy.get(), "", AT_FDCWD, mount_point.c_str(), MOVE_MOUNT_F_EMPTY_PATH);
        return result == 0 ? 0 : errno;
      },
      kMoveTime);
  RETURN_IF_ERROR(moved);
  if (*moved != 0) return Status::FromErrno(*moved, "mount on " + mount_point);
  ::umount2(path_.c_str(), MNT_DETACH);
  ::rmdir(path_.c_str());
  return OkStatus();
}

}  // namespace cairn::fuse
