#include "cli/mounts/mount_sync.h"

#include <sys/mman.h>
#include <sys/xattr.h>

#include <cerrno>
#include <cstring>
#include <span>
#include <string_view>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_split.h"
#include "common/printable.h"
#include "common/run_apart.h"

namespace cairn {

namespace {

std::string TextBeforeNul(std::span<const char> field) {
  return {field.data(), ::strnlen(field.data(), field.size())};
}

}  // namespace

Result<SyncAnswer> RequestSync(const std::string& path, Deadline deadline) {
  void* shared = ::mmap(nullptr, sizeof(SyncAnswer), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return Fail(Status::FromErrno(errno, "mmap"));
  const absl::Cleanup unmap = [shared] { ::munmap(shared, sizeof(SyncAnswer)); };
  const auto ask = [&] {
    const ssize_t size = ::getxattr(path.c_str(), kSyncAttribute, shared, sizeof(SyncAnswer));
    if (size < 0) return errno;
    return static_cast<size_t>(size) == sizeof(SyncAnswer) ? 0 : EOPNOTSUPP;
  };
  ASSIGN_OR_RETURN(const int error, RunApart(ask, deadline.Left()));
  if (error == EOPNOTSUPP || error == ENODATA) {
    return Fail(ErrorCode::kNotSupported, "{} is not on a Cairn mount of release 0.3 or later",
                Printable(path));
  }
  if (error != 0) return Fail(Status::FromErrno(error, "sync " + Printable(path)));
  SyncAnswer answer;
  std::memcpy(&answer, shared, sizeof(answer));
  return answer;
}

Status StatusOfSync(const SyncAnswer& answer) {
  const std::string cause = Printable(TextBeforeNul(answer.cause));
  if (answer.unfinished != 0) {
    return Status::Error(ErrorCode::kUnavailable, "not all writes are on disk yet: {}", cause);
  }
  if (answer.lost_files == 0) return OkStatus();
  std::string text = fmt::format("writes or changes of {} {} were lost: {}", answer.lost_files,
                                 answer.lost_files == 1 ? "file" : "files", cause);
  const std::string paths = TextBeforeNul(answer.paths);
  uint64_t named = 0;
  for (const absl::string_view path : absl::StrSplit(paths, '\n', absl::SkipEmpty())) {
    text += (named++ == 0 ? ". Paths in the cluster: " : ", ") + Printable(std::string(path));
  }
  if (named < answer.lost_files) text += ". The mount's log names them all";
  return {ErrorCode::kIoError, text};
}

}  // namespace cairn
