#include "cli/files/mount_sync.h"

#include <grp.h>
#include <sys/mman.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <span>
#include <string_view>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/mount_table.h"
#include "common/printable.h"
#include "common/proc_file.h"
#include "common/run_apart.h"

namespace cairn {

namespace {

std::string TextBeforeNul(std::span<const char> field) {
  return {field.data(), ::strnlen(field.data(), field.size())};
}

// Finds `key` among the last words of a line of mountinfo, which the kernel writes by itself.
std::optional<uint32_t> NumberAfter(absl::string_view line, absl::string_view key) {
  const size_t found = line.rfind(key);
  if (found == absl::string_view::npos) return std::nullopt;
  line.remove_prefix(found + key.size());
  uint32_t number = 0;
  if (!absl::SimpleAtoi(line.substr(0, line.find(',')), &number)) return std::nullopt;
  return number;
}

bool IsMountDraining(const MountSyncRequest& request) {
  const auto ask = [&] {
    return BecomeOwner(request.as_owner) &&
                   ::getxattr(request.path.c_str(), kDrainingAttribute, nullptr, 0) == 0
               ? 0
               : 1;
  };
  // A path below the mount point may have to be looked up over the slow link.
  return RunApart(ask, std::chrono::seconds(request.before_unmount ? 1 : 10)) == 0;
}

// Runs in a child process, and returns an errno. Without a buffer it asks only for the size.
int ReadSyncAttribute(const MountSyncRequest& request, void* buffer) {
  if (!BecomeOwner(request.as_owner)) return errno;
  const char* name = request.before_unmount ? kSyncBeforeUnmountAttribute : kSyncAttribute;
  const ssize_t size =
      ::getxattr(request.path.c_str(), name, buffer, buffer == nullptr ? 0 : sizeof(SyncAnswer));
  if (size < 0) return errno;
  return static_cast<size_t>(size) == sizeof(SyncAnswer) ? 0 : EOPNOTSUPP;
}

}  // namespace

bool BecomeOwner(const std::optional<MountOwner>& owner) {
  return !owner ||
         (::setgroups(0, nullptr) == 0 && ::setresgid(owner->gid, owner->gid, owner->gid) == 0 &&
          ::setresuid(owner->uid, owner->uid, owner->uid) == 0);
}

std::optional<MountOwner> OwnerOfMount(const std::string& device) {
  const std::string table = ReadProcFile("/proc/self/mountinfo");
  for (const absl::string_view line : absl::StrSplit(table, '\n')) {
    const std::vector<MountEntry> mounts = ParseMountInfo(std::string(line));
    if (mounts.empty() || mounts.front().device != device) continue;
    const std::optional<uint32_t> uid = NumberAfter(line, ",user_id=");
    const std::optional<uint32_t> gid = NumberAfter(line, ",group_id=");
    if (uid && gid) return MountOwner{*uid, *gid};
  }
  return std::nullopt;
}

bool TakesSyncRequests(const MountSyncRequest& request, Deadline deadline) {
  const auto error = RunApart([&] { return ReadSyncAttribute(request, nullptr); }, deadline.Left());
  return error.has_value() && *error == 0;
}

Result<SyncAnswer> RequestSync(const MountSyncRequest& request, Deadline deadline) {
  const std::string& path = request.path;
  void* shared = ::mmap(nullptr, sizeof(SyncAnswer), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return Fail(Status::FromErrno(errno, "mmap"));
  const absl::Cleanup unmap = [shared] { ::munmap(shared, sizeof(SyncAnswer)); };
  const auto ask = [&] { return ReadSyncAttribute(request, shared); };
  const auto is_draining = [&] { return request.waits_for_backlog && IsMountDraining(request); };
  ASSIGN_OR_RETURN(const int error, RunApart(ask, deadline.Left(), is_draining));
  if (error == EOPNOTSUPP || error == ENODATA) {
    return Fail(ErrorCode::kNotSupported, "{} is not on a Cairn mount of release 0.3 or later",
                Printable(path));
  }
  if (error != 0) return Fail(Status::FromErrno(error, "sync " + Printable(path)));
  SyncAnswer answer;
  std::memcpy(&answer, shared, sizeof(answer));
  return answer;
}

Status SyncAtOrBelow(const std::string& path) {
  for (const char* name : {kSyncBelowAttribute, kSyncAttribute}) {
    SyncAnswer answer;
    if (::getxattr(path.c_str(), name, &answer, sizeof(answer)) >= 0) {
      const Status synced = StatusOfSync(answer);
      return synced.ok()
                 ? synced
                 : Status::Error(synced.code(), "{}: {}", Printable(path), synced.message());
    }
    if (errno == EOPNOTSUPP || errno == ENODATA) continue;
    const bool leads_nowhere = errno == ENOENT || errno == ENOTDIR || errno == ELOOP ||
                               errno == EACCES || errno == ENAMETOOLONG || errno == ESTALE;
    return leads_nowhere ? OkStatus() : Status::FromErrno(errno, "sync " + Printable(path));
  }
  return OkStatus();
}

Result<WriteScope> WriteScope::Begin(int descriptor, std::string mount_point,
                                     const Options& options) {
  WriteScope scope;
  scope.mount_point_ = std::move(mount_point);
  scope.history_ = options.history;
  ScopeRequest argument{/*adopts_orphans=*/1, options.includes_all ? uint16_t{1} : uint16_t{0},
                        options.stores_history ? uint16_t{1} : uint16_t{0}, /*repeats_work=*/1,
                        options.job};
  options.history.copy(argument.history.data(), argument.history.size() - 1);
  if (::ioctl(descriptor, kBeginScopeRequest, &argument) == 0) {
    scope.descriptor_ = descriptor;
  } else if (errno != ENOTTY) {
    return Fail(Status::FromErrno(errno, Printable(scope.mount_point_)));
  }
  return scope;
}

Result<SyncAnswer> WriteScope::Sync() {
  ScopeAnswer answer;
  const bool has_answered = is_recorded() ? ::ioctl(descriptor_, kSyncScopeRequest, &answer) == 0
                                          : ::getxattr(mount_point_.c_str(), kSyncAttribute,
                                                       &answer.sync, sizeof(answer.sync)) >= 0;
  if (!has_answered) return Fail(Status::FromErrno(errno, "sync " + Printable(mount_point_)));
  if (is_recorded()) history_ = TextBeforeNul(answer.history);
  return answer.sync;
}

Status StatusOfSync(const SyncAnswer& answer) {
  const std::string cause = Printable(TextBeforeNul(answer.cause));
  if (answer.unfinished != 0) {
    return Status::Error(ErrorCode::kUnavailable, "not all writes are on disk yet: {}", cause);
  }
  if (answer.lost_files == 0) {
    if (answer.halted == 0) return OkStatus();
    return {ErrorCode::kIoError,
            "the mount is halted because it lost changes when its session ended: check its log, "
            "then run `cairn resume`"};
  }
  std::string text = fmt::format("writes or changes of {} {} were lost: {}", answer.lost_files,
                                 answer.lost_files == 1 ? "file" : "files", cause);
  const std::string paths = TextBeforeNul(answer.paths);
  uint64_t named = 0;
  for (const absl::string_view path : absl::StrSplit(paths, '\n', absl::SkipEmpty())) {
    text += (named++ == 0 ? ". Paths in the cluster: " : ", ") + Printable(std::string(path));
  }
  if (named < answer.lost_files && !cause.ends_with(kIncompleteAdvice))
    text += ". The mount's log lists all affected files";
  return {ErrorCode::kIoError, text};
}

}  // namespace cairn
