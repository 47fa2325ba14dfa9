// Replaces libfuse and fuse_client/fuse_bridge.cc, so that the ioctl callback runs without a
// kernel.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "fuse_client/fuse_bridge.h"

// A request and its reply. libfuse leaves this type opaque.
struct fuse_req {
  cairn::fuse::MountContext& mount;
  uint32_t uid = 0;
  std::shared_ptr<cairn::fuse::DescriptorCalls> directory;  // Null if the descriptor is a file's.
  int replies = 0;
  int error = 0;
  std::string output{};
};

namespace cairn::fuse {

inline constexpr uint32_t kFakeThread = 4321;

void SendIoctl(fuse_req& request, InodeId inode, unsigned command, std::string_view input);

}  // namespace cairn::fuse
