#include "tests/fuzz/fake_fuse_bridge.h"

#include "fuse_client/command_caller.h"
#include "fuse_client/crashed_mount.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/mount_end.h"
#include "fuse_client/open_handle.h"

void* fuse_req_userdata(fuse_req_t request) {
  return &request->mount;
}

const fuse_ctx* fuse_req_ctx(fuse_req_t /*request*/) {
  static const fuse_ctx context{};
  return &context;
}

int fuse_req_interrupted(fuse_req_t /*request*/) {
  return 0;
}

int fuse_reply_err(fuse_req_t request, int error) {
  ++request->replies;
  request->error = error;
  return 0;
}

int fuse_reply_buf(fuse_req_t request, const char* bytes, size_t size) {
  request->output = std::string_view(bytes, size);
  return fuse_reply_err(request, 0);
}

int fuse_reply_ioctl(fuse_req_t request, int /*result*/, const void* bytes, size_t size) {
  return fuse_reply_buf(request, static_cast<const char*>(bytes), size);
}

int fuse_reply_xattr(fuse_req_t request, size_t /*size*/) {
  return fuse_reply_err(request, 0);
}

namespace cairn::fuse {
namespace {

const fuse_req* current_request = nullptr;

}  // namespace

void RecordDirectory(MountContext& /*mount*/, uint64_t /*handle*/, uint64_t /*request*/) {}

void SendIoctl(fuse_req& request, InodeId inode, unsigned command, std::string_view input) {
  fuse_lowlevel_ops operations{};
  AddIoctlOperations(operations);
  // Taking a directory's handle for a file's fails a check.
  fuse_file_info file{};
  if (!request.directory) file.fh = request.mount.open_files.Add(std::make_shared<Handle>());
  current_request = &request;
  operations.ioctl(&request, inode.value, command, nullptr, &file,
                   request.directory ? FUSE_IOCTL_DIR : 0, input.data(), input.size(),
                   _IOC_SIZE(command));
  current_request = nullptr;
  if (!request.directory) request.mount.open_files.Release(file.fh);
}

std::shared_ptr<DescriptorCalls> CallsOf(fuse_req_t /*request*/,
                                         const fuse_file_info* /*directory*/) {
  CAIRN_CHECK(current_request->directory != nullptr);
  return current_request->directory;
}

MountedFileSystem& FileSystemOf(fuse_req_t request) {
  return request->mount.files;
}

WriteScopes& ScopesOf(fuse_req_t request) {
  return request->mount.scopes;
}

Identity CallerOf(fuse_req_t request) {
  return {.uid = request->uid};
}

Result<Identity> IdentifyCommandCaller(fuse_req_t request) {
  return CallerOf(request);
}

Result<CoveredInodes> FindCoveredInodes(fuse_req_t /*request*/, const Identity& /*who*/) {
  return CoveredInodes();
}

void AllowInterrupt(fuse_req_t /*request*/) {}

void AllowRepeat(fuse_req_t /*request*/) {}
void AllowRepeatAfterCrash(fuse_req_t /*request*/) {}

std::vector<uint32_t> ListChildrenOf(uint32_t /*process*/) {
  return {};
}

std::vector<uint32_t> ListContainerClients() {
  return {};
}

std::optional<ProcessIds> ReadProcessIdsAndCgroup(uint32_t thread) {
  return ProcessIds{.process = thread};
}

void ReplyStatus(fuse_req_t request, const Status& status) {
  fuse_reply_err(request, ErrnoFromCode(status.code()));
}

std::optional<ProcessInfo> ReadProcessInfo(uint32_t thread) {
  return ProcessInfo{.ids = {.process = thread}, .name = "cairn"};
}

void AwaitReleases(fuse_req_t) {}

void RevokeFileNames(fuse_req_t /*request*/) {}

uint32_t KernelLink::CallingThread() {
  return kFakeThread;
}

uint32_t KernelLink::CallingUser() {
  return current_request->uid;
}

void MountEnd::OnSyncFailed() {}

}  // namespace cairn::fuse
