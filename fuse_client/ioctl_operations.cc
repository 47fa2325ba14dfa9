// What `cairn` asks a mount itself.
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <string>

#include "client/file_locks.h"
#include "common/backoff.h"
#include "common/mount_request.h"
#include "fuse_client/command_caller.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/mount_end.h"
#include "fuse_client/mount_requests.h"
#include "fuse_client/open_handle.h"

namespace cairn::fuse {

namespace {

struct SyncResult {
  Status status;
  LostFiles lost;
};

bool IsFromRootOrOwner() {
  return KernelLink::CallingUser() == 0 || KernelLink::CallingUser() == geteuid();
}

bool IsHaltedForCaller(fuse_req_t request) {
  MountedFileSystem& files = FileSystemOf(request);
  return IsFromRootOrOwner() ? files.IsHalted() : files.IsHaltedFor(fuse_req_ctx(request)->uid);
}

// A loss is told once, so it is left for the next caller if this one will not get the answer.
SyncResult SyncMount(fuse_req_t request, InodeId inode, std::string_view attribute) {
  const auto& context = *static_cast<const MountContext*>(fuse_req_userdata(request));
  const Duration timeout = std::min(context.timeout, kLongestWriteBack);
  if (attribute == kSyncBelowAttribute) {
    const Result<LostFiles> lost = context.files.SyncAtOrBelow(CallerOf(request), inode, timeout);
    return {internal::StatusOf(lost), lost.value_or(LostFiles())};
  }
  const Status synced = IsFromRootOrOwner()
                            ? context.files.SyncAll(context.files.AwaitBacklog(timeout))
                            : context.files.SyncAllFor(CallerOf(request), inode, timeout);
  if (!synced.ok() && context.end != nullptr) context.end->OnSyncFailed();
  if (!synced.ok()) return {synced, {}};
  if (fuse_req_interrupted(request) != 0) return {{ErrorCode::kCancelled, "interrupted"}, {}};
  const uint32_t user = KernelLink::CallingUser();
  // A mounted subdirectory stands for all that the mount has written, as it does in MountEnd.
  if (context.link != nullptr && inode == context.link->root()) inode = kRootInode;
  if (attribute == kSyncBeforeUnmountAttribute)
    return {synced, context.files.PeekLosses(user, inode)};
  return {synced, context.files.TakeLosses(user, inode)};
}

Status SyncMountOrLoss(fuse_req_t request, InodeId inode) {
  const SyncResult result = SyncMount(request, inode, kSyncAttribute);
  RETURN_IF_ERROR(result.status);
  RETURN_IF_ERROR(result.lost.error);
  if (!IsHaltedForCaller(request)) return OkStatus();
  return {ErrorCode::kIoError, "the mount has halted"};
}

SyncAnswer MakeAnswer(fuse_req_t request, const SyncResult& result, bool with_paths) {
  const auto& [status, lost] = result;
  SyncAnswer answer;
  answer.unfinished = status.ok() ? 0 : 1;
  answer.lost_files = lost.count;
  answer.halted = IsHaltedForCaller(request) ? 1 : 0;
  (status.ok() ? lost.error : status).message().copy(answer.cause.data(), answer.cause.size() - 1);
  if (!with_paths) return answer;
  std::string lines;
  for (const std::string& path : lost.paths) {
    if (lines.size() + path.size() + 1 < answer.paths.size()) lines += path + '\n';
  }
  lines.copy(answer.paths.data(), lines.size());
  return answer;
}

void BeginScope(fuse_req_t request, InodeId inode, const fuse_file_info* file, bool is_directory,
                const void* input) {
  ScopeRequest scope;
  std::memcpy(&scope, input, sizeof(scope));
  scope.history.back() = '\0';
  JobDescription job{scope.job, scope.repeats_work != 0, scope.history.data(), inode,
                     scope.adopts_orphans != 0};
  // The scope of a Python worker is on a directory.
  if (is_directory) job.subject = InodeId(scope.job);
  if (scope.stores_history != 0) {
    const Result<Identity> who = IdentifyCommandCaller(request);
    if (who && !is_directory) job.history_writer = *who;
  }
  ScopesOf(request).Begin(file->fh, {KernelLink::CallingThread(), KernelLink::CallingUser()},
                          scope.includes_all != 0, job);
  if (ScopesOf(request).has_retries()) RevokeFileNames(request);
  fuse_reply_ioctl(request, 0, nullptr, 0);
}

void SyncScope(fuse_req_t request, const fuse_file_info* file) {
  const auto& context = *static_cast<const MountContext*>(fuse_req_userdata(request));
  AwaitReleases(request);
  const auto outcome =
      ScopesOf(request).Sync(file->fh, std::min(context.timeout, kLongestWriteBack));
  if (!outcome)
    return ReplyStatus(request, {ErrorCode::kInvalidArgument, "no sync scope has been started"});
  const SyncResult result{internal::StatusOf(outcome->lost), outcome->lost.value_or(LostFiles())};
  ScopeAnswer answer{MakeAnswer(request, result, !outcome->includes_all || IsFromRootOrOwner())};
  outcome->history.copy(answer.history.data(), answer.history.size() - 1);
  fuse_reply_ioctl(request, 0, &answer, sizeof(answer));
}

void AnswerLockTokenRequest(fuse_req_t request, const fuse_file_info* file) {
  const Result<uint64_t> token = FileSystemOf(request).locks().FlockToken(FileOf(request, file));
  const ErrorCode code = token ? ErrorCode::kOk : token.error().code();
  if (token && *token != 0) {
    fuse_reply_ioctl(request, 0, &*token, sizeof(*token));
  } else if (token) {
    fuse_reply_err(request, ENOLCK);
  } else {
    fuse_reply_err(request, IsTransient(code) ? ETIMEDOUT : EOPNOTSUPP);
  }
}

void AnswerOriginsRequest(fuse_req_t request, const fuse_file_info* file, const void* input) {
  FileOrigins origins;
  std::memcpy(&origins, input, sizeof(origins));
  const Status found = FileSystemOf(request).FindOrigins(FileOf(request, file), origins);
  if (!found.ok()) return ReplyStatus(request, found);
  fuse_reply_ioctl(request, 0, &origins,
                   offsetof(FileOrigins, runs) + origins.count * sizeof(FileOrigins::Run));
}

void Ioctl(fuse_req_t request, fuse_ino_t inode, unsigned command, void*, fuse_file_info* file,
           unsigned flags, const void* input, size_t input_size, size_t) {
  if (command == kCallRequest && (flags & FUSE_IOCTL_DIR) != 0 && input_size == sizeof(MountCall)) {
    MountCall call;
    std::memcpy(&call, input, sizeof(call));
    return AnswerMountCall(request, InodeOf(inode), file, call);
  }
  if (command == kLockTokenRequest && (flags & FUSE_IOCTL_DIR) == 0) {
    return AnswerLockTokenRequest(request, file);
  }
  if (command == kOriginsRequest && (flags & FUSE_IOCTL_DIR) == 0 &&
      input_size == sizeof(FileOrigins)) {
    return AnswerOriginsRequest(request, file, input);
  }
  if (command == kBeginScopeRequest && input_size == sizeof(ScopeRequest))
    return BeginScope(request, InodeOf(inode), file, (flags & FUSE_IOCTL_DIR) != 0, input);
  if (command == kSyncScopeRequest) return SyncScope(request, file);
  if (command != kWriteBackRequest && command != kDurableNamesRequest &&
      command != kResumeRequest) {
    fuse_reply_err(request, ENOTTY);
    return;
  }
  const auto& context = *static_cast<const MountContext*>(fuse_req_userdata(request));
  if (command == kResumeRequest && !IsFromRootOrOwner() &&
      context.files.ResumeChangesOf(fuse_req_ctx(request)->uid)) {
    fuse_reply_ioctl(request, 1, nullptr, 0);
    return;
  }
  if ((command == kDurableNamesRequest || command == kResumeRequest) && !IsFromRootOrOwner()) {
    fuse_reply_err(request, EPERM);
    return;
  }
  if (command == kResumeRequest) {
    fuse_reply_ioctl(request, context.files.ResumeChanges() ? 1 : 0, nullptr, 0);
    return;
  }
  const Status status = command == kWriteBackRequest ? SyncMountOrLoss(request, InodeOf(inode))
                                                     : context.files.StopQueueingChanges();
  if (!status.ok()) return ReplyStatus(request, status);
  fuse_reply_ioctl(request, 0, nullptr, 0);
}

}  // namespace

void AnswerSyncRequest(fuse_req_t request, InodeId inode, size_t size, std::string_view name) {
  if (name == kClonedAttribute) {
    (void)FileSystemOf(request).AwaitPowerLossChecks().ok();  // The clone fails in such an outage.
    ScopesOf(request).OnCloned({KernelLink::CallingThread(), KernelLink::CallingUser()}, [&] {
      return FileSystemOf(request).SyncAtOrBelow(CallerOf(request), inode, kLongestWriteBack);
    });
    fuse_reply_err(request, ENODATA);
    return;
  }
  if (size < sizeof(SyncAnswer)) {
    size == 0 ? fuse_reply_xattr(request, sizeof(SyncAnswer)) : fuse_reply_err(request, ERANGE);
    return;
  }
  // Other users might learn names in directories that they may not read.
  const SyncAnswer answer =
      MakeAnswer(request, SyncMount(request, inode, name), IsFromRootOrOwner());
  fuse_reply_buf(request, reinterpret_cast<const char*>(&answer), sizeof(answer));
}

void AddIoctlOperations(fuse_lowlevel_ops& operations) {
  operations.ioctl = Ioctl;
}

}  // namespace cairn::fuse
