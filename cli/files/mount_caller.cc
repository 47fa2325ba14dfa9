#include "cli/files/mount_caller.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>

#include "cairn/v1/files.pb.h"
#include "cli/connection/admin_client.h"
#include "common/mount_request.h"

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
  std::filesystem::path directory = path;
  if (!S_ISDIR(file.mode)) {
    caller.name_ = directory.filename().string();
    directory = directory.has_parent_path() ? directory.parent_path() : ".";
  }
  caller.directory_ = Descriptor(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!caller.directory_.is_open()) return Fail(Status::FromErrno(errno, directory.string()));
  return caller;
}

Status MountCaller::Call(v1::Method method, const google::protobuf::MessageLite& request,
                         google::protobuf::MessageLite& response) const {
  MountCall call;
  call.method = static_cast<uint32_t>(method);
  name_.copy(call.name.data(), call.name.size() - 1);
  call.size = static_cast<uint32_t>(request.ByteSizeLong());
  if (!request.SerializeToArray(call.bytes.data(), static_cast<int>(call.bytes.size()))) {
    return Status::Error(ErrorCode::kTooLarge, "a request of {} bytes", call.size);
  }
  std::string reply;
  do {
    if (::ioctl(directory_.get(), kCallRequest, &call) != 0) {
      return errno == ENOTTY ? OlderRelease("the mount") : Status::FromErrno(errno, "the mount");
    }
    if (call.size > call.bytes.size() || reply.size() > kMostMountReplyBytes) {
      return {ErrorCode::kTooLarge, "the mount's reply is too long"};
    }
    reply.append(call.bytes.data(), call.size);
    call.method = 0;
  } while (call.left > 0 && call.size > 0);
  const auto code = static_cast<ErrorCode>(call.code);
  if (code == ErrorCode::kUnimplemented) return OlderRelease("the leading metaserver");
  if (code != ErrorCode::kOk) return {code, reply};
  if (response.ParseFromString(reply)) return OkStatus();
  return {ErrorCode::kCorruption, "the mount's reply does not parse"};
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
