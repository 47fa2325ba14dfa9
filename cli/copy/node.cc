#include "cli/copy/node.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>

#include "common/mount_table.h"

namespace cairn::copying {
namespace {

constexpr uint64_t kMaxStateFileBytes = 64u << 20;

// A bind mount may have the device number of its parent.
bool IsMountPoint(const Node& directory) {
  struct statx status{};
  return ::statx(directory.get(), "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &status) == 0 &&
         (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

Result<Node> OpenNode(int directory, const std::string& name, int flags, mode_t new_mode = 0) {
  flags |= O_CLOEXEC | O_NOCTTY;
  const bool only_reads = (flags & (O_ACCMODE | O_PATH)) == O_RDONLY;
  int opened = ::openat(directory, name.c_str(), flags | (only_reads ? O_NOATIME : 0), new_mode);
  if (opened < 0 && errno == EPERM && only_reads) opened = ::openat(directory, name.c_str(), flags);
  RETURN_IF_ERROR(Check(opened, (flags & O_CREAT) != 0 ? "cannot create" : "cannot open"));
  Node node{Descriptor(opened)};
  RETURN_IF_ERROR(Check(::fstat(opened, &node.status), "cannot stat"));
  return node;
}

}  // namespace

int64_t Nanoseconds(const timespec& time) {
  constexpr int64_t kPerSecond = 1'000'000'000;
  constexpr int64_t kMaxSeconds = INT64_MAX / kPerSecond - 1;
  return std::clamp<int64_t>(time.tv_sec, -kMaxSeconds, kMaxSeconds) * kPerSecond + time.tv_nsec;
}

std::string Node::ProcPath() const {
  return "/proc/self/fd/" + std::to_string(get());
}

Node Node::Duplicate() const {
  return {Descriptor(::fcntl(get(), F_DUPFD_CLOEXEC, 0)), status};
}

Status Check(int64_t result, std::string_view what) {
  if (result >= 0) return OkStatus();
  const int error = errno;
  Status status = Status::FromErrno(error, what);
  if (error == EOPNOTSUPP) return {ErrorCode::kNotSupported, status.message()};
  if (error == EDQUOT) return {ErrorCode::kQuotaExceeded, status.message()};
  return error == ENODATA ? Status(ErrorCode::kNoData, status.message()) : status;
}

Result<Node> OpenRoot(const std::string& path) {
  return OpenNode(AT_FDCWD, path, O_RDONLY | O_DIRECTORY);
}

Result<Node> OpenAt(int directory, const std::string& name, int flags, mode_t new_mode) {
  return OpenNode(directory, name, flags | O_NOFOLLOW, new_mode);
}

Result<Node> Reopen(const Node& node, int flags) {
  return OpenNode(AT_FDCWD, node.ProcPath(), flags);
}

Result<Node> OpenBelow(int root, std::string_view path) {
  ASSIGN_OR_RETURN(Node node, OpenAt(root, ".", O_PATH));
  while (!path.empty()) {
    const std::string name(path.substr(0, path.find('/')));
    path.remove_prefix(std::min(name.size() + 1, path.size()));
    if (name == "..") return Fail(ErrorCode::kInvalidArgument, "the path leaves the directory");
    ASSIGN_OR_RETURN(node, OpenAt(node.get(), name, O_PATH));
  }
  return node;
}

Result<std::optional<Stat>> StatAt(int directory, const std::string& name) {
  Stat status{};
  if (::fstatat(directory, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0) return status;
  if (errno == ENOENT) return std::nullopt;
  return Fail(Status::FromErrno(errno, "cannot stat"));
}

Result<std::string> ReadLink(int directory, const std::string& name) {
  std::array<char, PATH_MAX> text{};
  const ssize_t length = ::readlinkat(directory, name.c_str(), text.data(), text.size());
  RETURN_IF_ERROR(Check(length, "cannot read the symbolic link"));
  return std::string(text.data(), static_cast<size_t>(length));
}

Result<std::vector<std::string>> ListNames(const Node& directory, size_t enough,
                                           const std::function<bool(const std::string&)>& wanted) {
  ASSIGN_OR_RETURN(const Node reader, OpenAt(directory.get(), ".", O_RDONLY | O_DIRECTORY));
  std::vector<std::string> names;
  std::vector<char> buffer(enough == SIZE_MAX ? 64u << 10 : 4u << 10);
  while (names.size() < enough) {
    const ssize_t filled = ::getdents64(reader.get(), buffer.data(), buffer.size());
    RETURN_IF_ERROR(Check(filled, "cannot list"));
    if (filled == 0) break;
    for (ssize_t offset = 0; offset < filled;) {
      const auto* entry = reinterpret_cast<const dirent64*>(buffer.data() + offset);
      std::string name = entry->d_name;
      if (name != "." && name != ".." && (!wanted || wanted(name)))
        names.push_back(std::move(name));
      offset += entry->d_reclen;
    }
  }
  std::ranges::sort(names);
  // A directory that changes meanwhile may list a name twice.
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

void GrantOwner(const Node& node, mode_t permissions) {
  if (::geteuid() == 0 || (node.status.st_mode & permissions) == permissions) return;
  (void)::chmod(node.ProcPath().c_str(), (node.status.st_mode & ALLPERMS) | permissions);
}

void CopyOwner(const Node& directory, const Node& file) {
  Stat owner{};
  Stat now{};
  if (::fstat(directory.get(), &owner) != 0 || ::fstat(file.get(), &now) != 0) return;
  if (now.st_uid != owner.st_uid && (S_ISDIR(now.st_mode) || now.st_nlink == 1))
    (void)::fchown(file.get(), owner.st_uid, owner.st_gid);
}

Status RemoveTree(const Node& directory, const std::string& name) {
  if (::unlinkat(directory.get(), name.c_str(), 0) == 0 || errno == ENOENT) return OkStatus();
  if (errno != EISDIR) return Status::FromErrno(errno, "cannot remove");
  ASSIGN_OR_RETURN(const Node below, OpenAt(directory.get(), name, O_PATH | O_DIRECTORY));
  if (below.status.st_dev != directory.status.st_dev || IsMountPoint(below))
    return {ErrorCode::kInUse, "cannot remove: another file system is mounted there"};
  GrantOwner(below, S_IRWXU);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListNames(below));
  for (const std::string& each : names) RETURN_IF_ERROR(RemoveTree(below, each));
  Status removed = Check(::unlinkat(directory.get(), name.c_str(), AT_REMOVEDIR), "cannot remove");
  if (removed.code() != ErrorCode::kNotEmpty || !IsOnCairn(below)) return removed;
  return {ErrorCode::kNotEmpty,
          "cannot remove: it has snapshots or new files (see 'cairn snapshot ls')"};
}

std::optional<Node> FindAbove(const Node& directory,
                              const std::function<bool(const Node&)>& matches) {
  for (Result<Node> at = OpenAt(directory.get(), ".", O_PATH); at;) {
    if (matches(*at)) return *std::move(at);
    Result<Node> parent = OpenAt(at->get(), "..", O_PATH);
    if (parent && IdOf(parent->status) == IdOf(at->status)) break;
    at = std::move(parent);
  }
  return std::nullopt;
}

bool LiesIn(const Node& directory, FileId ancestor) {
  return FindAbove(directory, [&](const Node& at) { return IdOf(at.status) == ancestor; })
      .has_value();
}

bool IsOnCairn(const Node& node) {
  const std::string device =
      fmt::format("{}:{}", major(node.status.st_dev), minor(node.status.st_dev));
  return std::ranges::any_of(ListMounts(), [&](const MountEntry& mount) {
    return mount.device == device && mount.type == kCairnMountType;
  });
}

uint64_t AvailableBytes(const Node& node) {
  struct statvfs space{};
  if (::fstatvfs(node.get(), &space) != 0 || space.f_blocks == 0) return UINT64_MAX;
  return (::geteuid() == 0 ? space.f_bfree : space.f_bavail) * space.f_frsize;
}

Status CheckResponds(const Node& directory) {
  struct statx status{};
  return Check(
      ::statx(directory.get(), "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_MODE, &status),
      "it is no longer accessible");
}

Status SaveFileAt(const Node& directory, const std::string& name, std::string_view contents,
                  bool is_public) {
  const std::string temporary = name + ".new";
  RETURN_IF_ERROR(RemoveTree(directory, temporary));
  ASSIGN_OR_RETURN(const Node file,
                   OpenAt(directory.get(), temporary, O_WRONLY | O_CREAT | O_EXCL));
  CopyOwner(directory, file);
  if (is_public) (void)::fchmod(file.get(), S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH);
  while (!contents.empty()) {
    const ssize_t written = ::write(file.get(), contents.data(), contents.size());
    RETURN_IF_ERROR(Check(written, "cannot write"));
    contents.remove_prefix(static_cast<size_t>(written));
  }
  RETURN_IF_ERROR(Check(::fsync(file.get()), "cannot sync"));
  RETURN_IF_ERROR(
      Check(::renameat(directory.get(), temporary.c_str(), directory.get(), name.c_str()),
            "cannot rename"));
  return Check(::fsync(directory.get()), "cannot sync");
}

Result<std::optional<std::string>> LoadFileAt(const Node& directory, const std::string& name) {
  const Result<Node> file = OpenAt(directory.get(), name, O_RDONLY | O_NONBLOCK);
  if (!file && file.error().code() == ErrorCode::kNotFound) return std::nullopt;
  RETURN_IF_ERROR(file);
  if (SizeOf(file->status) > kMaxStateFileBytes)
    return Fail(ErrorCode::kTooLarge, "the file is too large");
  std::string contents(SizeOf(file->status), '\0');
  const ssize_t length = ::read(file->get(), contents.data(), contents.size());
  RETURN_IF_ERROR(Check(length, "cannot read"));
  contents.resize(static_cast<size_t>(length));
  return contents;
}

}  // namespace cairn::copying
