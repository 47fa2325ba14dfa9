#include "fuse_client/subdirectory.h"

#include <unistd.h>

#include <algorithm>

namespace cairn::fuse {

namespace {

Status Explain(const Status& error, std::string_view path) {
  if (error.code() == ErrorCode::kNotFound) {
    return Status::Error(ErrorCode::kNotFound,
                         "the cluster has no directory {}: mount the root directory and create it",
                         path);
  }
  return Status::Error(error.code(), "cluster directory {}: {}", path, error.message());
}

// Where the part of `path` begins that lies below the export's directory.
Result<size_t> SkipExportPath(const v1::Export& rule, std::string_view path) {
  std::string walked = "/";
  size_t begin = 0;
  while (walked != rule.path()) {
    if (begin >= path.size()) {
      return Fail(ErrorCode::kAccessDenied,
                  "the certificate \"{}\" may mount only {} and its subdirectories: end the source "
                  "with :{}",
                  rule.name(), rule.path(), rule.path());
    }
    const size_t end = std::min(path.find('/', begin), path.size());
    const std::string_view name = path.substr(begin, end - begin);
    begin = end + 1;
    if (!name.empty() && name != ".") walked.append(walked == "/" ? "" : "/").append(name);
  }
  return begin;
}
}  // namespace

Result<InodeId> FindSubdirectory(MountedFileSystem& files, const Identity& who,
                                 std::string_view path) {
  InodeId inode = kRootInode;
  size_t begin = 0;
  if (const std::optional<v1::Export> rule = files.GetExport()) {
    ASSIGN_OR_RETURN(begin, SkipExportPath(*rule, path));
    inode = InodeId(rule->inode());
  }
  while (begin < path.size()) {
    const size_t end = std::min(path.find('/', begin), path.size());
    const std::string_view name = path.substr(begin, end - begin);
    begin = end + 1;
    if (name.empty() || name == ".") continue;
    if (name == "..") {
      return Fail(ErrorCode::kInvalidArgument, "cluster directory {}: '..' is not allowed", path);
    }
    const std::string_view so_far = path.substr(0, end);
    const Result<Entry> entry = files.Lookup(who, inode, name);
    if (!entry.has_value()) return Fail(Explain(entry.error(), so_far));
    if (!S_ISDIR(entry->attributes.st_mode)) {
      return Fail(ErrorCode::kNotDirectory, "cluster path {} is not a directory", so_far);
    }
    inode = InodeId(entry->attributes.st_ino);
  }
  return inode;
}

Identity OwnIdentity() {
  Identity who{::geteuid(), ::getegid(), {}};
  const int count = std::max(::getgroups(0, nullptr), 0);
  who.groups.resize(static_cast<size_t>(count));
  const int filled = ::getgroups(count, who.groups.data());
  who.groups.resize(static_cast<size_t>(std::max(filled, 0)));
  return who;
}

}  // namespace cairn::fuse
