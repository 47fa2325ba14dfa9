// What `cairn` asks a mount itself.
#include <unistd.h>

#include "common/mount_request.h"
#include "fuse_client/fuse_bridge.h"
#include "fuse_client/kernel_link.h"
#include "fuse_client/mount_requests.h"

namespace cairn::fuse {

namespace {

void Ioctl(fuse_req_t request, fuse_ino_t, unsigned command, void*, fuse_file_info*, unsigned,
           const void*, size_t, size_t) {
  if (command != kWriteBackRequest && command != kDurableNamesRequest &&
      command != kResumeRequest) {
    fuse_reply_err(request, ENOTTY);
    return;
  }
  const auto& context = *static_cast<const MountContext*>(fuse_req_userdata(request));
  const uint32_t caller = fuse_req_ctx(request)->uid;
  const Squash& squash = context.link->squash();
  const bool may_remount =
      caller == 0 || caller == geteuid() || (squash.IsOn() && caller == squash.uid);
  if ((command == kDurableNamesRequest || command == kResumeRequest) && !may_remount) {
    fuse_reply_err(request, EPERM);
    return;
  }
  if (command == kResumeRequest) {
    fuse_reply_ioctl(request, context.files.ResumeChanges() ? 1 : 0, nullptr, 0);
    return;
  }
  const Status status = command == kWriteBackRequest
                            ? context.files.FlushAll(Deadline::After(context.timeout))
                            : context.files.StopQueueingChanges();
  if (!status.ok()) return ReplyStatus(request, status);
  fuse_reply_ioctl(request, 0, nullptr, 0);
}

}  // namespace

void AddIoctlOperations(fuse_lowlevel_ops& operations) {
  operations.ioctl = Ioctl;
}

}  // namespace cairn::fuse
