#include "cli/coordination/contents.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <random>
#include <tuple>

#include "common/mount_request.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kContentsPieceBytes = 1u << 20;

// The hidden file is no easier to read than the file that it will become.
mode_t ModeOfStaged(int directory, const v1::Step& put) {
  if (put.has_mode()) return put.mode() & 0777;
  struct stat old{};
  const bool replaces = ::fstatat(directory, put.path().c_str(), &old, AT_SYMLINK_NOFOLLOW) == 0 &&
                        S_ISREG(old.st_mode) && !put.is_sequential();
  return replaces ? old.st_mode & 0700 : 0666;
}

}  // namespace

Result<std::string> ReadAtMost(int descriptor, size_t most) {
  std::string bytes;
  while (bytes.size() < most) {
    const size_t had = bytes.size();
    bytes.resize(had + std::min(most - had, size_t{64} << 10));
    const ssize_t got = ::read(descriptor, &bytes[had], bytes.size() - had);
    if (got < 0 && errno != EINTR) return Fail(Status::FromErrno(errno, "read"));
    bytes.resize(had + static_cast<size_t>(std::max<ssize_t>(got, 0)));
    if (got == 0) break;
  }
  return bytes;
}

Status ReadPieces(int descriptor, const std::function<Status(std::string_view)>& take) {
  while (true) {
    ASSIGN_OR_RETURN(const std::string piece, ReadAtMost(descriptor, kContentsPieceBytes));
    RETURN_IF_ERROR(take(piece));
    if (piece.size() < kContentsPieceBytes) return OkStatus();
  }
}

Status WriteWhole(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(descriptor, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return Status::FromErrno(errno, "write");
    if (written > 0) bytes.remove_prefix(static_cast<size_t>(written));
  }
  return OkStatus();
}

Result<Descriptor> OpenSpoolFile() {
  std::error_code error;
  const std::filesystem::path place = std::filesystem::temp_directory_path(error);
  Descriptor file(::open(place.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  // A container may have no directory for such files.
  if (!file.is_open()) file = Descriptor(::memfd_create("cairn", MFD_CLOEXEC));
  if (!file.is_open()) return Fail(Status::FromErrno(errno, "cannot create a temporary file"));
  return file;
}

Status CheckSpoolFile(int descriptor) {
  struct statfs place{};
  const bool is_remote = ::fstatfs(descriptor, &place) != 0 || place.f_type == FUSE_SUPER_MAGIC ||
                         place.f_type == NFS_SUPER_MAGIC;
  if (!is_remote || ::fdatasync(descriptor) == 0) return OkStatus();
  return Status::FromErrno(errno, "cannot sync the temporary file in $TMPDIR");
}

Status CheckInputIsComplete() {
  if (::fgetxattr(STDIN_FILENO, kIncompleteAttribute, nullptr, 0) < 0) return OkStatus();
  return Status::Error(ErrorCode::kIoError, "standard input is a file that has lost writes. {}",
                       kIncompleteAdvice);
}

StagedContents::~StagedContents() {
  if (!staged_.empty()) ::unlinkat(directory_, staged_.c_str(), 0);
}

Status StagedContents::FillFromDescriptor(int source, v1::Step& put) {
  ASSIGN_OR_RETURN(const std::string head, ReadAtMost(source, kMostStepBytes + 1));
  return Fill(head, source, put);
}

Status StagedContents::Fill(std::string_view head, int rest, v1::Step& put) {
  if (head.size() <= kMostStepBytes) {
    put.set_data(std::string(head));
    return OkStatus();
  }
  std::random_device random;
  const std::string prefix =
      put.path().substr(0, put.path().rfind('/') + 1) + std::string(kStagedPrefix);
  std::string path = prefix + tag_;
  if (tag_.empty() || ::faccessat(directory_, path.c_str(), F_OK, AT_SYMLINK_NOFOLLOW) == 0)
    path = fmt::format("{}{:08x}{:08x}", prefix, random(), random());
  const std::string what = "cannot write a temporary file next to " +
                           (put.path().empty() ? "the new file" : Printable(put.path()));
  const Descriptor file(::openat(directory_, path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                                 ModeOfStaged(directory_, put)));
  if (!file.is_open()) return Status::FromErrno(errno, what);
  staged_ = path;
  const auto write = [&](std::string_view piece) { return WriteWhole(file.get(), piece); };
  Status written = write(head);
  if (written.ok() && rest >= 0) written = ReadPieces(rest, write);
  if (written.ok() && ::fsync(file.get()) != 0) written = Status::FromErrno(errno, what);
  // In the trash, the partial copy would displace files that users may want back.
  if (written.code() == ErrorCode::kNoSpace || written.code() == ErrorCode::kQuotaExceeded)
    std::ignore = ::ftruncate(file.get(), 0);
  RETURN_IF_ERROR(written);
  put.set_source(path);
  return OkStatus();
}

}  // namespace cairn
