#include "cli/jobs/directory_copy.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>

#include "common/descriptor.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kMostAclBytes = 64u << 10;

// An ACL that the new directory has inherited goes, if the old one had none.
bool CopyAcls(const std::filesystem::path& from, int to) {
  std::string acl(kMostAclBytes, '\0');
  for (const char* name : {"system.posix_acl_access", "system.posix_acl_default"}) {
    const ssize_t size = ::getxattr(from.c_str(), name, acl.data(), acl.size());
    if (size < 0 && errno != ENODATA && errno != EOPNOTSUPP) return false;
    if (size < 0) {
      (void)::fremovexattr(to, name);
    } else if (::fsetxattr(to, name, acl.data(), static_cast<size_t>(size), 0) != 0) {
      return false;
    }
  }
  return true;
}

}  // namespace

std::string ReadAccessAcl(const std::filesystem::path& directory) {
  std::string acl(kMostAclBytes, '\0');
  const ssize_t size =
      ::getxattr(directory.c_str(), "system.posix_acl_access", acl.data(), acl.size());
  return acl.substr(0, size < 0 ? 0 : static_cast<size_t>(size));
}

v1::Attributes PermissionsOf(const struct stat& directory, const std::string& access_acl) {
  v1::Attributes permissions;
  permissions.set_mode(directory.st_mode);
  permissions.set_uid(directory.st_uid);
  permissions.set_gid(directory.st_gid);
  permissions.set_access_acl(access_acl);
  return permissions;
}

Status MakeDirectoryLike(const std::filesystem::path& model, const std::filesystem::path& path) {
  struct stat was{};
  if (::stat(model.c_str(), &was) != 0 || ::mkdir(path.c_str(), S_IRWXU) != 0)
    return Status::FromErrno(errno, Printable(path.string()));
  const Descriptor made(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  // Others than root may be unable to give it away, and must be able to write it.
  const bool is_given = made.is_open() && ::fchown(made.get(), was.st_uid, was.st_gid) == 0;
  mode_t mode = (was.st_mode & 07777) | (is_given && ::geteuid() == 0 ? 0 : S_IRWXU);
  if (!is_given && ::fchown(made.get(), static_cast<uid_t>(-1), was.st_gid) != 0) {
    mode &= ~mode_t{S_IRWXG} | (mode << 3);  // Another group gets no more than everybody.
  }
  if (CopyAcls(model, made.get()) && ::fchmod(made.get(), mode) == 0) return OkStatus();
  return Status::FromErrno(errno, Printable(path.string()));
}

}  // namespace cairn
