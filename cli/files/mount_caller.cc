#include "cli/files/mount_caller.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "cairn/v1/files.pb.h"
#include "cli/connection/admin_client.h"
#include "cli/files/change_text.h"
#include "cli/files/resolved_path.h"
#include "common/mount_request.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kMostMountReplyBytes = 16u << 20;

Status OlderRelease(std::string_view what) {
  return Status::Error(ErrorCode::kUnimplemented,
                       "{} runs an older release that does not support this operation: upgrade it",
                       what);
}

Descriptor OpenReadableAtOrAbove(const std::string& start, dev_t device) {
  std::error_code error;
  for (auto path = std::filesystem::absolute(start, error); !error; path = path.parent_path()) {
    Descriptor directory(::open(ReachablePathOf(path).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (struct stat found{}; ::fstat(directory.get(), &found) == 0 && found.st_dev == device)
      return directory;
    if (!path.has_relative_path()) break;
  }
  return {};
}

bool MentionsInodeNumber(std::string_view message) {
  for (size_t i = 0; i < message.size(); ++i) {
    if (message[i] < '0' || message[i] > '9') continue;
    const std::string_view before = message.substr(0, i);
    if (before.ends_with("inode ") || before.ends_with("directory ")) return true;
  }
  return false;
}

}  // namespace

Status PrefixWithPath(const std::string& path, const Status& status) {
  const std::string prefix = QuotedPath(path) + ": ";
  if (status.ok() || status.message().starts_with(prefix)) return status;
  return {status.code(), prefix + status.message()};
}

Status ExplainLeaderError(v1::Method method, const std::string& path, const Status& error) {
  const std::string& cause = error.message();
  // These concern paths below the directory, which the caller or the failed step names.
  const bool has_own_path = method == v1::FILES_CLONE || method == v1::FILES_RESTORE_TRASH ||
                            cause.starts_with("step ") || cause.starts_with("condition ");
  if (has_own_path || !MentionsInodeNumber(cause)) return error;
  if (!cause.starts_with("inode ")) return PrefixWithPath(path, error);
  // Such a message may leave the cause to its code.
  return Status::Error(error.code(), "{}: {} ({})", QuotedPath(path),
                       std::generic_category().message(ErrnoFromCode(error.code())), cause);
}

Result<MountCaller> MountCaller::Open(const std::string& path, const LocalFile& file,
                                      const std::string& near) {
  MountCaller caller;
  caller.path_ = path;
  std::filesystem::path directory = path;
  if (!S_ISDIR(file.mode)) {
    caller.name_ = directory.filename().string();
    directory = directory.has_parent_path() ? directory.parent_path() : ".";
  }
  caller.directory_ = Descriptor(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (caller.directory_.is_open()) return caller;
  const int error = errno;
  if (error == EACCES && caller.OpenUnreadable(directory.string(), near).ok()) return caller;
  return Fail(Status::FromErrno(error, directory.string()));
}

Status MountCaller::OpenUnreadable(const std::string& directory, const std::string& near) {
  // The dot makes the kernel check the permission to search.
  directory_ = Descriptor(::open((directory + "/.").c_str(), O_PATH | O_CLOEXEC));
  struct stat wanted{};
  std::string key(kChangesKeyBytes, '\0');
  if (::fstat(directory_.get(), &wanted) != 0 ||
      ::getxattr(ProcPath().c_str(), kDirectoryKeyAttribute, key.data(), key.size()) < 0) {
    return Status::FromErrno(errno, directory);
  }
  for (const std::string& start : {directory, near, std::string(".")}) {
    carrier_ = OpenReadableAtOrAbove(start, wanted.st_dev);
    if (carrier_.is_open()) return internal::StatusOf(Exchange(kRedirectMethod, key));
  }
  return Status::FromErrno(EACCES, directory);
}

std::string MountCaller::ProcPath() const {
  return fmt::format("/proc/self/fd/{}", directory_.get());
}

bool AreOwnMountsUnknown(const std::string& path) {
  return ::getxattr(path.c_str(), kMountsUnknownAttribute, nullptr, 0) == 0;
}

Result<MountCaller> MountCaller::OpenDirectory(const std::string& path, const std::string& near) {
  // With the slash, this follows a symbolic link.
  const Result<LocalFile> typed = FindLocalFile(path.empty() ? "" : path + "/");
  if (!typed && typed.error().code() == ErrorCode::kUnavailable) return Fail(typed.error());
  std::error_code error;
  const std::string place = ResolveExistingPath(path, error).string();
  if (error) return Fail(Status::FromErrno(error.value(), Printable(path)));
  ASSIGN_OR_RETURN(const LocalFile directory, FindLocalFile(place));
  RETURN_IF_ERROR(CheckDirectory(Printable(path), directory));
  ASSIGN_OR_RETURN(MountCaller caller, Open(place, directory, near));
  caller.set_shown_path(path);
  return caller;
}

Result<MountCaller> MountCaller::OpenBelow(const std::string& path) const {
  MountCaller caller;
  caller.path_ = (std::filesystem::path(path_) / path).string();
  caller.directory_ =
      Descriptor(::openat(directory_.get(), path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!caller.directory_.is_open()) return Fail(Status::FromErrno(errno, Printable(caller.path_)));
  return caller;
}

Result<std::string> MountCaller::Exchange(uint32_t method, std::string_view request) const {
  if (request.size() > kLongestCallBytes) {
    return Fail(ErrorCode::kTooLarge, "the request is too large: {} bytes, and the limit is {}",
                request.size(), kLongestCallBytes);
  }
  MountCall call;
  name_.copy(call.name.data(), call.name.size() - 1);
  const auto send = [&] {
    // These two may wait long, and can be repeated.
    const bool waits = call.method == v1::FILES_READ_CHANGES || call.method == v1::FILES_GET_QUEUE;
    if (waits) call.code = kInterruptibleCall;
    do {
      if (::ioctl((carrier_.is_open() ? carrier_ : directory_).get(), kCallRequest, &call) == 0)
        return OkStatus();
    } while (waits && errno == EINTR);
    return errno == ENOTTY ? OlderRelease("the mount")
                           : Status::FromErrno(errno, "request to the mount failed");
  };
  do {
    call.method = method;
    call.size = static_cast<uint32_t>(request.copy(call.bytes.data(), call.bytes.size()));
    request.remove_prefix(call.size);
    call.left = static_cast<uint32_t>(request.size());
    const Status sent = send();
    // A mount that dies during the call may have sent the transaction.
    const bool is_cut =
        !sent.ok() && (errno == ECONNABORTED || errno == ENOTCONN || errno == EINTR);
    if (is_cut && method == v1::FILES_TRANSACT && request.empty()) {
      return Fail(ErrorCode::kOutcomeUnknown, "the outcome is unknown: {}", sent.message());
    }
    RETURN_IF_ERROR(sent);
  } while (!request.empty() && call.code == 0);
  std::string reply;
  while (true) {
    if (call.size > call.bytes.size() || reply.size() > kMostMountReplyBytes) {
      return Fail(ErrorCode::kTooLarge, "the mount's reply is too long");
    }
    reply.append(call.bytes.data(), call.size);
    if (call.left == 0 || call.size == 0) break;
    call.method = 0;
    RETURN_IF_ERROR(send());
  }
  const auto code = static_cast<ErrorCode>(call.code);
  if (code == ErrorCode::kUnimplemented) return Fail(OlderRelease("the metaserver leader"));
  if (code != ErrorCode::kOk) return Fail(Status(code, reply));
  return reply;
}

Status MountCaller::Call(v1::Method method, const google::protobuf::MessageLite& request,
                         google::protobuf::MessageLite& response) const {
  const Result<std::string> reply =
      Exchange(static_cast<uint32_t>(method), request.SerializeAsString());
  if (!reply) return ExplainLeaderError(method, path_, reply.error());
  if (response.ParseFromString(*reply)) return OkStatus();
  return {ErrorCode::kCorruption, "cannot parse the mount's reply"};
}

Status MountCaller::Change(v1::Method method, const google::protobuf::MessageLite& request,
                           google::protobuf::MessageLite& response) const {
  RETURN_IF_ERROR(AllowChanges(Printable(path_)));
  return Call(method, request, response);
}

Status MountCaller::AllowChanges(const std::string& shown) const {
  std::string key(kChangesKeyBytes, '\0');
  if (::getentropy(key.data(), key.size()) != 0) return Status::FromErrno(errno, "getentropy");
  const int set = carrier_.is_open()
                      ? ::setxattr(ProcPath().c_str(), kChangesAttribute, key.data(), key.size(), 0)
                      : ::fsetxattr(directory_.get(), kChangesAttribute, key.data(), key.size(), 0);
  if (set != 0) {
    return errno == EOPNOTSUPP ? OlderRelease("the mount") : Status::FromErrno(errno, shown);
  }
  return internal::StatusOf(Exchange(kAllowChangesMethod, key));
}

Result<v1::WhereResponse> LocateFile(const std::string& path, const LocalFile& file,
                                     ClusterOptions options) {
  v1::WhereResponse where;
  if (options.directory.empty() && options.cluster.empty() && options.tls_directory.empty()) {
    const Result<MountCaller> mount = MountCaller::Open(path, file);
    if (mount && mount->Call(v1::FILES_LOCATE, v1::LocateRequest(), where).ok()) return where;
  }
  UseClusterOf(file, options);
  v1::WhereRequest request;
  request.set_inode(file.inode);
  RETURN_IF_ERROR(AskCluster(options, "Where", request, where));
  return where;
}

}  // namespace cairn
