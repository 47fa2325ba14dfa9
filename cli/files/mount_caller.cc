#include "cli/files/mount_caller.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "cairn/v1/files.pb.h"
#include "cli/connection/admin_client.h"
#include "common/mount_request.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr size_t kMostMountReplyBytes = 16u << 20;

Status OlderRelease(std::string_view what) {
  return Status::Error(ErrorCode::kUnimplemented,
                       "{} is of an older release, which lacks this call", what);
}

}  // namespace

Result<MountCaller> MountCaller::Open(const std::string& path, const LocalFile& file) {
  MountCaller caller;
  caller.path_ = path;
  std::filesystem::path directory = path;
  if (!S_ISDIR(file.mode)) {
    caller.name_ = directory.filename().string();
    directory = directory.has_parent_path() ? directory.parent_path() : ".";
  }
  caller.directory_ = Descriptor(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!caller.directory_.is_open()) return Fail(Status::FromErrno(errno, directory.string()));
  return caller;
}

Result<MountCaller> MountCaller::OpenDirectory(const std::string& path) {
  // With the slash, this follows a symbolic link.
  const Result<LocalFile> typed = FindLocalFile(path.empty() ? "" : path + "/");
  if (!typed && typed.error().code() == ErrorCode::kUnavailable) return Fail(typed.error());
  std::error_code error;
  const std::string place = std::filesystem::canonical(path, error).string();
  if (error) return Fail(Status::FromErrno(error.value(), Printable(path)));
  ASSIGN_OR_RETURN(const LocalFile directory, FindLocalFile(place));
  RETURN_IF_ERROR(CheckDirectory(Printable(path), directory));
  return Open(place, directory);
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
    return Fail(ErrorCode::kTooLarge, "the request has {} bytes, and a mount takes at most {}",
                request.size(), kLongestCallBytes);
  }
  MountCall call;
  name_.copy(call.name.data(), call.name.size() - 1);
  const auto send = [&] {
    if (::ioctl(directory_.get(), kCallRequest, &call) == 0) return OkStatus();
    return errno == ENOTTY ? OlderRelease("the mount") : Status::FromErrno(errno, "the mount");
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
  if (code == ErrorCode::kUnimplemented) return Fail(OlderRelease("the leading metaserver"));
  if (code != ErrorCode::kOk) return Fail(Status(code, reply));
  return reply;
}

Status MountCaller::Call(v1::Method method, const google::protobuf::MessageLite& request,
                         google::protobuf::MessageLite& response) const {
  ASSIGN_OR_RETURN(const std::string reply,
                   Exchange(static_cast<uint32_t>(method), request.SerializeAsString()));
  if (response.ParseFromString(reply)) return OkStatus();
  return {ErrorCode::kCorruption, "the mount's reply does not parse"};
}

Status MountCaller::Change(v1::Method method, const google::protobuf::MessageLite& request,
                           google::protobuf::MessageLite& response) const {
  RETURN_IF_ERROR(AllowChanges(Printable(path_)));
  return Call(method, request, response);
}

Status MountCaller::AllowChanges(const std::string& shown) const {
  std::string key(kChangesKeyBytes, '\0');
  if (::getentropy(key.data(), key.size()) != 0) return Status::FromErrno(errno, "getentropy");
  if (::fsetxattr(directory_.get(), kChangesAttribute, key.data(), key.size(), 0) != 0) {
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
