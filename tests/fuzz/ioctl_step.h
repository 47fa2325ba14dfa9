// An input of the target mount_ioctl is a sequence of steps, with kIoctlSeparator between them.
#pragma once

#include <cstdint>

#include "common/mount_request.h"

namespace cairn {

// Unlike a length, a separator stays valid when a mutation inserts bytes.
inline constexpr char kIoctlSeparator[] = "\n--\n";

// The start of a step. The name and then the bytes of its MountCall follow.
struct IoctlStep {
  enum Flag : uint8_t {
    kOnFile = 1,
    kOnSecondDirectory = 2,
    kAsRoot = 4,
    kSetsKey = 8,       // It is no ioctl, but sets kChangesAttribute to its bytes.
    kFillsName = 16,    // The name has no terminating NUL.
    kIsTruncated = 32,  // The kernel passes only the bytes, and no whole MountCall.
  };

  uint32_t command = kCallRequest;
  uint32_t method = 0;
  uint32_t extra_size = 0;  // Added to the true size of the bytes.
  uint32_t left = 0;
  uint16_t reply_size = 0;  // Of the leader's response.
  uint8_t name_size = 0;
  uint8_t flags = 0;
};

}  // namespace cairn
